/**
 * Compiles the sources to the JavaScript of dist/, as a few bundles. A daemon would otherwise spend more than a second
 * on loading about 1,500 modules.
 *
 * The libraries and the command line share their chunks. So the command line and a user's rule that imports
 * `medoid/protocol` use the same classes. A thread has bundles of its own, which are fewer and hold only what it needs.
 */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, posix, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type Plugin } from 'esbuild'
import { licenseFile, readPackage } from './packaging/licenses.ts'

const root = fileURLToPath(new URL('..', import.meta.url))
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const slashed = (path: string) => path.replaceAll('\\', '/')

/**
 * The packages that go into the bundles, with their own dependencies. Every daemon loads them, and they need no native
 * code and no files of their own.
 */
export const bundled =
  /^(?:libp2p|@libp2p\/.+|@chainsafe\/.+|@multiformats\/.+|it-.+|protons-runtime|uint8arraylist|commander|pino|yaml|zod)$/

const libraries = ['src/index.ts', 'src/lab.ts', 'src/protocol.ts']

/** A training script loads this bundle, which shares no chunk with the daemon. */
const client = 'src/client.ts'

/** These programs load modules of users, which may import the libraries. */
const hostsOfUserCode = ['src/cli.ts', 'src/lab/sweeps/run-process.ts']

/**
 * @param out the folder that becomes dist/
 * @param pageInputs the files in the dashboard's bundle, whose packages are listed with the others
 */
export async function bundleSources(out: string, pageInputs: readonly string[]): Promise<void> {
  const started = startedModules().filter((file) => !hostsOfUserCode.includes(file))
  const groups = [[...libraries, ...hostsOfUserCode], [client], ...started.map((file) => [file])]
  const inputs = await Promise.all(groups.map((group) => bundleGroup(out, group)))
  listPackages(out, [...inputs.flat(), ...pageInputs])

  for (const chunk of globSync('chunks/*.mjs', { cwd: out })) escapeToAscii(join(out, chunk))
}

/**
 * One character beyond ASCII makes Node.js convert a whole chunk to UTF-16 and back at each start. esbuild leaves such
 * characters in comments and regular expressions, where an escape means the same. It also leaves them in `String.raw`,
 * so use them there only for a regular expression.
 */
function escapeToAscii(path: string): void {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/[\u0080-\uffff]/g, escaped))
}

/** Writes the bundles of entry points that share their chunks. Returns the paths of the bundled files. */
async function bundleGroup(out: string, entryPoints: string[]): Promise<string[]> {
  const plugins = [otherPackagesStayOutside, modulesKeepTheirUrls]
  if (entryPoints.includes('src/cli.ts')) plugins.push(daemonStaysWhole)
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    outdir: join(out, 'chunks'),
    entryNames: '[name]',
    // For each import of a `.js` file, Node.js consults package.json to learn whether it is a module.
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node22.18',
    sourcemap: 'linked',
    sourcesContent: false,
    metafile: true,
    logLevel: 'warning',
    // CommonJS packages call `require` for the modules of Node.js.
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    plugins,
  })
  for (const source of entryPoints) writeEntryPoint(out, source)
  return Object.keys(metafile.inputs)
}

/**
 * Writes dist/a/b.js for src/a/b.ts, which loads the bundle. A program first turns on Node's cache of compiled code.
 * The cache is in dist/, because other users can write to its default place. If dist/ is read-only, there is no cache.
 */
function writeEntryPoint(out: string, source: string): void {
  const path = builtPath(source)
  const dist = posix.relative(posix.dirname(source), 'src') || '.'
  const bundle = `'${dist}/chunks/${posix.basename(source, '.ts')}.mjs'`
  const program = [
    "const { enableCompileCache, flushCompileCache } = process.getBuiltinModule('node:module')",
    `enableCompileCache(import.meta.dirname + '/${dist}/compile-cache')`,
    `await import(${bundle})`,
    'flushCompileCache()',
  ]
  mkdirSync(join(out, path, '..'), { recursive: true })
  writeFileSync(
    join(out, path),
    `${[...libraries, client].includes(source) ? `export * from ${bundle}` : program.join('\n')}\n`,
  )
}

/** Returns a module's path within dist/. */
const builtPath = (source: string) => source.replace(/^src\/(.*)\.ts$/, '$1.js')

/** Returns the modules that run as threads or processes. Their starters name them by `siblingModule`. */
function startedModules(): string[] {
  const started = globSync('src/**/*.ts', { cwd: root }).flatMap((file) =>
    Array.from(read(file).matchAll(/siblingModule\(\s*import\.meta\.url,\s*'([^']+)'/g), ([, name]) =>
      posix.join(slashed(file), `../${name}.ts`),
    ),
  )
  return [...new Set(started)]
}

const isSource = (path: string) => slashed(relative(root, path)).startsWith('src/')

const otherPackagesStayOutside: Plugin = {
  name: 'other packages stay outside',
  setup: (bundler) =>
    bundler.onResolve({ filter: /^[^.]/ }, ({ path, importer, kind }) =>
      kind !== 'entry-point' && isSource(importer) && !bundled.test(path) ? { external: true } : undefined,
    ),
}

/**
 * esbuild puts two files into one chunk only if the same dynamic imports reach them. That would cut the daemon into
 * almost 200 chunks, and Node.js loads each with a fixed cost. So every dynamic import is made to reach `up` too.
 */
const daemonStaysWhole: Plugin = {
  name: 'the daemon stays whole',
  setup(bundler) {
    const namespace = 'with-daemon'
    bundler.onResolve({ filter: /^\..*\.ts$/, namespace: 'file' }, ({ path, resolveDir, kind }) => {
      if (kind !== 'dynamic-import') return undefined
      return { namespace, path: slashed(relative(root, join(resolveDir, path))) }
    })
    bundler.onLoad({ filter: /\.ts$/, namespace }, ({ path }) => ({
      contents: `import './src/cli/swarm/up.ts'\nexport * from './${path}'`,
      resolveDir: root,
    }))
  },
}

/** Makes `import.meta.url` in src/a/b.ts name dist/a/b.js, whichever chunk holds the code. Modules find files by it. */
const modulesKeepTheirUrls: Plugin = {
  name: 'modules keep their URLs',
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/, namespace: 'file' }, ({ path }) => {
      if (!isSource(path)) return undefined
      const url = `new URL('../${builtPath(slashed(relative(root, path)))}', import.meta.url).href`
      return { contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url), loader: 'ts' }
    }),
}

/** Writes the licences of the bundled packages, and their folders for the SBOM. */
function listPackages(out: string, inputs: readonly string[]): void {
  const found = inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [])
  const folders = [...new Set(found)].sort()
  const licenses = licenseFile(folders.map((folder) => readPackage(join(root, folder))))
  writeFileSync(
    join(out, 'BUNDLED-LICENSES.txt'),
    `The JavaScript in this folder contains these packages.\n\n${licenses}`,
  )
  writeFileSync(join(out, 'bundled-packages.json'), JSON.stringify(folders, undefined, 2))
}
