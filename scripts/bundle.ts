/**
 * Compiles the sources to the JavaScript of dist/, as a few bundles. A daemon would otherwise spend more than a second
 * on loading about 1,500 modules.
 *
 * All entry points share their chunks. So the command line and a user's rule that imports `medoid/protocol` use the
 * same classes.
 */
import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, posix, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type Metafile, type Plugin } from 'esbuild'

const root = fileURLToPath(new URL('..', import.meta.url))
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const slashed = (path: string) => path.replaceAll('\\', '/')

/**
 * The packages that go into the bundles, with their own dependencies. Every daemon loads them, and they need no native
 * code and no files of their own.
 */
const bundled =
  /^(?:libp2p|@libp2p\/.+|@chainsafe\/.+|@multiformats\/.+|it-.+|protons-runtime|uint8arraylist|commander|yaml|zod)$/

export async function bundleSources(): Promise<void> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [...globSync('src/*.ts', { cwd: root }), ...startedModules()],
    outbase: 'src',
    outdir: 'dist',
    chunkNames: 'chunks/[name]-[hash]',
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
    plugins: [otherPackagesStayOutside, modulesKeepTheirUrls],
  })
  writeFileSync(join(root, 'dist/BUNDLED-LICENSES.txt'), licensesOf(metafile))
}

/** Returns the modules that run as threads or processes. Their starters name them by `siblingModule`. */
function startedModules(): string[] {
  const started = globSync('src/**/*.ts', { cwd: root }).flatMap((file) =>
    Array.from(read(file).matchAll(/siblingModule\(\s*import\.meta\.url,\s*'([^']+)'/g), ([, name]) =>
      posix.join(slashed(file), `../${name}.ts`),
    ),
  )
  return [...new Set(started)].filter((file) => posix.dirname(file) !== 'src')
}

const isSource = (path: string) => slashed(relative(root, path)).startsWith('src/')

const otherPackagesStayOutside: Plugin = {
  name: 'other packages stay outside',
  setup: (bundler) =>
    bundler.onResolve({ filter: /^[^.]/ }, ({ path, importer, kind }) =>
      kind !== 'entry-point' && isSource(importer) && !bundled.test(path) ? { external: true } : undefined,
    ),
}

/** Makes `import.meta.url` in src/a/b.ts name dist/a/b.js, whichever chunk holds the code. Modules find files by it. */
const modulesKeepTheirUrls: Plugin = {
  name: 'modules keep their URLs',
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      if (!isSource(path)) return undefined
      const built = slashed(relative(root, path)).replace(/^src(.*)\.ts$/, 'dist$1.js')
      const url = `new URL('${built}', import.meta.resolve('medoid/package.json')).href`
      return { contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url), loader: 'ts' }
    }),
}

/** Returns the name, the version and the license of each package in the bundles. */
function licensesOf({ inputs }: Metafile): string {
  const folders = Object.keys(inputs).flatMap(
    (file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [],
  )
  const notices = [...new Set(folders)].sort().map((folder) => {
    const { name, version, license } = JSON.parse(read(`${folder}/package.json`)) as Record<string, string>
    const files = readdirSync(join(root, folder)).filter((file) =>
      /^(?:licen[cs]e|notice|copying)/i.test(file),
    )
    return [`== ${name} ${version} (${license}) ==`, ...files.map((file) => read(`${folder}/${file}`))].join(
      '\n\n',
    )
  })
  return `The JavaScript in this folder contains these packages.\n\n${notices.join('\n\n')}\n`
}
