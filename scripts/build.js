// Builds dist/ for users: the kernels to WebAssembly, the page to one script, TypeScript to JavaScript and declarations.
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { bundleSources } from './bundle.ts'
import { compileKernels, compileRing } from './compile-kernels.ts'
import { writeCommonJsTypes } from './packaging/commonjs-types.ts'
import { digestFile, sourceDigest } from './source-digest.js'

// The runner of the tests has built dist/, and other tests are using it.
if (process.env.KEEP_BUILD) process.exit()

// Computed first and saved last, so that a failed build or an edit during the build leaves dist/ out of date.
const digest = sourceDigest()
const root = fileURLToPath(new URL('..', import.meta.url))
const dist = new URL('../dist/', import.meta.url)
const binaries = {
  'gar/kernels/simd/kernels.wasm': await compileKernels(),
  'protocols/published/two-server/ring/ring.wasm': await compileRing(),
}
mkdirSync(dist, { recursive: true })
for (const name of readdirSync(dist))
  if (name === 'wheels') console.error('dist/wheels is kept. `npm run wheel` renews it from this build.')
  else rmSync(new URL(name, dist), { recursive: true, force: true })
for (const [name, binary] of Object.entries(binaries)) {
  mkdirSync(new URL('.', new URL(name, dist)), { recursive: true })
  writeFileSync(new URL(name, dist), binary)
}
const page = new URL('../src/page/browser/', import.meta.url)
const { metafile } = await build({
  absWorkingDir: root,
  metafile: true,
  entryPoints: [fileURLToPath(new URL('page.tsx', page)), fileURLToPath(new URL('page.css', page))],
  outdir: fileURLToPath(new URL('page/browser/', dist)),
  ...{ bundle: true, minify: true, format: 'esm', target: 'es2022', logLevel: 'warning' },
  ...{ jsx: 'automatic', jsxImportSource: 'preact' },
  // uPlot formats numbers in the browser's language, and throws on a tag such as en-US@posix. The page is in English.
  define: { navigator: JSON.stringify({ language: 'en-US' }) },
})
copyFileSync(new URL('index.html', page), new URL('page/browser/index.html', dist))
const tsc = fileURLToPath(new URL('../node_modules/typescript/bin/tsc', import.meta.url))
const { status } = spawnSync(process.execPath, [tsc, '-p', 'tsconfig.build.json'], {
  cwd: root,
  stdio: 'inherit',
})
if (status !== 0) process.exit(status ?? 1)
await bundleSources(Object.keys(metafile.inputs))
await writeCommonJsTypes()
writeFileSync(digestFile, digest)
