/** Compiles the kernels to WebAssembly, the dashboard to one script, and TypeScript to JavaScript and declarations. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build } from 'esbuild'
import { bundleSources } from './bundle.ts'
import { compileKernels, compileRing } from './compile-kernels.ts'
import { writeCommonJsTypes } from './packaging/commonjs-types.ts'

const root = join(import.meta.dirname, '..')

/** Writes the contents of dist/ to the folder `out`. */
export async function compileAll(out: string): Promise<void> {
  // After a failure, the caller removes the folder, so no part may still be writing.
  const parts = await Promise.allSettled([writeDeclarations(out), writeJavaScript(out), writeKernels(out)])
  for (const part of parts) if (part.status === 'rejected') throw part.reason
}

async function writeDeclarations(out: string): Promise<void> {
  const tsc = join(root, 'node_modules/typescript/bin/tsc')
  // Further threads would each resolve the same types again.
  const flags = ['-p', 'tsconfig.build.json', '--outDir', out, '--singleThreaded']
  const [code] = await once(spawn(process.execPath, [tsc, ...flags], { cwd: root, stdio: 'inherit' }), 'exit')
  if (code !== 0) throw new Error('tsc could not write the declarations. Its errors are above.')
}

async function writeJavaScript(out: string): Promise<void> {
  await bundleSources(out, await bundleDashboard(out))
  await writeCommonJsTypes(out)
}

/** Returns the paths of the bundled files. */
async function bundleDashboard(out: string): Promise<string[]> {
  const sources = join(root, 'src/results/dashboard/browser')
  const outdir = join(out, 'results/dashboard/browser')
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [join(sources, 'page.tsx'), join(sources, 'page.css')],
    outdir,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    metafile: true,
    logLevel: 'warning',
    // uPlot formats numbers in the browser's language, and throws on a tag such as en-US@posix. The page is in English.
    define: { navigator: JSON.stringify({ language: 'en-US' }) },
  })
  copyFileSync(join(sources, 'index.html'), join(outdir, 'index.html'))
  return Object.keys(metafile.inputs)
}

async function writeKernels(out: string): Promise<void> {
  const binaries = {
    'gar/kernels/simd/kernels.wasm': await compileKernels(),
    'protocols/papers/two-server/ring/ring.wasm': await compileRing(),
  }
  for (const [name, binary] of Object.entries(binaries)) {
    mkdirSync(dirname(join(out, name)), { recursive: true })
    writeFileSync(join(out, name), binary)
  }
}
