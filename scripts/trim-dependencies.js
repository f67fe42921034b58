// Removes from node_modules what medoid never loads on this platform. `npm pack` bundles the dependencies as they are
// afterwards, so an installation gets the versions of package-lock.json, and downloads nothing.
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

const modules = fileURLToPath(new URL('../node_modules', import.meta.url))

/** The files to remove, and those among them to keep. */
const unneeded = [
  { files: 'onnxruntime-node/bin/napi-v6/*/*', keep: new RegExp(`/${process.platform}/${process.arch}$`) },
  {
    files: 'onnxruntime-web/dist/*',
    keep: /\/(?:ort\.node\.min\.m?js|ort-wasm-simd-threaded\.(?:mjs|wasm))$/,
  },
  // Bundles for browsers, and source maps.
  { files: '@tensorflow/tfjs-{core,backend-cpu}/dist/{tf-*.js*,miniprogram}', keep: /\.node\.js$/ },
  { files: '{vega,vega-*}/build/*.{map,min.js}' },
]

for (const { files, keep } of unneeded)
  for (const file of globSync(files, { cwd: modules }))
    if (!keep?.test(file.replaceAll(sep, '/'))) rmSync(join(modules, file), { recursive: true })

// onnxruntime-node's script downloads CUDA's provider, and fails the whole installation if it cannot. `medoid install
// cuda` runs it on demand. The script of protobufjs only prints a hint.
for (const name of ['onnxruntime-node', 'protobufjs']) {
  const path = join(modules, name, 'package.json')
  // pnpm puts only direct dependencies here.
  if (!existsSync(path)) continue
  const { scripts, ...manifest } = JSON.parse(readFileSync(path, 'utf8'))
  if (scripts === undefined) continue
  // A new file, because some package managers link the old one to their store.
  rmSync(path)
  writeFileSync(path, JSON.stringify(manifest, undefined, 2))
}
