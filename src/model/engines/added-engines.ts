/** The engines that `medoid install` adds, and where they are. They are large, and useful only with a card of NVIDIA. */
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The npm package of each engine. */
export const addedEngines = { cuda: 'onnxruntime-node', tensorflow: '@tensorflow/tfjs-node-gpu' } as const

export type AddedEngine = keyof typeof addedEngines

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** Returns the version of the engine's package that medoid needs. TensorFlow's binding must match medoid's tfjs-core. */
export function versionOf(engine: AddedEngine): string {
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  return dependencies[engine === 'tensorflow' ? '@tensorflow/tfjs-core' : addedEngines[engine]]
}

/** Returns the directory of an added engine. It is outside medoid's node_modules, which `npm ci` deletes. */
export const engineDirectory = (engine: AddedEngine): string =>
  resolve(process.env.MEDOID_ENGINES || join(root, 'engines'), `${engine}-${versionOf(engine)}`)

const addedPackage = (engine: AddedEngine): string =>
  join(engineDirectory(engine), 'node_modules', addedEngines[engine])

/** Returns the directory of the engine's package: the added one, or else one that npm installed beside medoid. */
export function findPackage(engine: AddedEngine): string | undefined {
  const added = addedPackage(engine)
  if (existsSync(added)) return added
  const copies = copiesOf(addedEngines[engine])
  const hasVersion = (path: string) =>
    JSON.parse(readFileSync(join(path, 'package.json'), 'utf8')).version === versionOf(engine)
  if (engine === 'tensorflow') return copies.find(hasVersion)
  // The bundled runtime has no provider for CUDA, and hides a copy with one that the user has installed.
  const hasCuda = (path: string) => existsSync(cudaProviderOf(path)) && hasVersion(path)
  return copies.find(hasCuda) ?? copies[0]
}

/** Returns the directory of a package that medoid, or the file `importer`, can import; undefined if it is not installed. */
export function ownPackage(name: string, importer: string = import.meta.url): string | undefined {
  return copiesOf(name, importer)[0]
}

function copiesOf(name: string, importer: string = import.meta.url): string[] {
  const folders = createRequire(importer).resolve.paths(name) ?? []
  return folders.map((folder) => join(folder, name)).filter((path) => existsSync(join(path, 'package.json')))
}

/** Loads the package that `findPackage` finds. */
export const loadPackage = (engine: AddedEngine): unknown =>
  createRequire(import.meta.url)(findPackage(engine) ?? addedPackage(engine))

/** Returns the directory with the native libraries for this platform, within a copy of onnxruntime-node. */
export const binariesOf = (onnxruntime: string): string =>
  join(onnxruntime, 'bin/napi-v6', process.platform, process.arch)

export const cudaProviderOf = (onnxruntime: string): string =>
  join(binariesOf(onnxruntime), 'libonnxruntime_providers_cuda.so')
