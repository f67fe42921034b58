/** Tells which software an engine lacks on this machine, and how to install it. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { binariesOf, cudaProviderOf, findPackage } from './added-engines.ts'
import type { EngineName } from './engine.ts'

const isLinux = process.platform === 'linux'

/** What the prebuilt library of @tensorflow/tfjs-node-gpu needs. Without them it computes on the CPU. */
export const tensorflowNeeds = 'CUDA 11.2 and cuDNN 8.1'

/** Why an engine cannot be added unless `canHaveCuda`. */
export const otherPlatform = {
  cuda: 'onnxruntime supports CUDA only on Linux with an x64 processor',
  tensorflow: 'medoid installs TensorFlow only on Linux with an x64 processor',
} as const

export const canHaveCuda = isLinux && process.arch === 'x64'

/** Returns the remedy if the engine's own files are not installed. */
export function describeMissingEngine(engine: EngineName): string | undefined {
  if (engine === 'tensorflow') {
    if (findPackage(engine)) return undefined
    if (!canHaveCuda) return otherPlatform.tensorflow
    return `it is not installed; run: medoid install tensorflow. It needs ${tensorflowNeeds}`
  }
  if (engine !== 'cuda') return undefined
  if (!canHaveCuda) return otherPlatform.cuda
  return existsSync(cudaProviderOf(`${findPackage(engine)}`))
    ? undefined
    : 'it is not installed; run: medoid install cuda'
}

/** Returns the remedy if medoid was installed without onnxruntime's libraries for this platform. */
export const describeMissingBinaries = (): string | undefined =>
  existsSync(binariesOf(`${findPackage('cuda')}`))
    ? undefined
    : `this installation has no library for ${process.platform} on ${process.arch}; run npm ci and npm pack on such a machine, and install that file`

/**
 * Returns what `engine` is missing on this machine and how to install it; undefined if nothing is known to be missing.
 *
 * @param failure the message with which the engine failed
 */
export function describeMissingSoftware(engine: EngineName, failure = ''): string | undefined {
  if (engine === 'cuda') return describeMissingEngine(engine) ?? findMissingCuda(failure)
  if (engine !== 'webgpu') return describeMissingEngine(engine)
  if (process.platform === 'darwin') return describeMissingMetal(failure)
  if (isLinux && process.arch !== 'x64')
    return 'onnxruntime supports WebGPU on Linux only with an x64 processor'
  if (isLinux && loadingError('libvulkan.so.1') !== undefined)
    return 'libvulkan.so.1 is not installed; on Debian and Ubuntu, run: apt install libvulkan1'
  return noAdapter.test(failure)
    ? "WebGPU finds no GPU; install the GPU's Vulkan driver, and check it with vulkaninfo"
    : undefined
}

const noAdapter = /Failed to get a WebGPU adapter/

/** On a Mac, WebGPU uses Metal, which is part of the system. */
function describeMissingMetal(failure: string): string | undefined {
  if (process.arch === 'x64') return 'onnxruntime supports WebGPU on a Mac only with Apple Silicon'
  return noAdapter.test(failure)
    ? 'WebGPU finds no GPU with Metal, as in some virtual machines; use --backend cpu'
    : undefined
}

/** The provider does not link cuDNN, so `ldd` does not list it. The provider opens it under either of these names. */
const cudnn = 'libcudnn.so.9'
const anyCudnn = 'libcudnn.so'

function findMissingCuda(failure: string): string | undefined {
  const { stdout } = spawnSync('ldd', [cudaProviderOf(`${findPackage('cuda')}`)], { encoding: 'utf8' })
  const text = `${stdout}\n${failure.replaceAll(`${anyCudnn}:`, `${cudnn}:`)}`
  // A missing cuDNN must not hide a failure that has another cause.
  if (failure !== '' && describeMissingCuda(text) === undefined) return undefined
  return describeMissingCuda(`${text}\n${(loadingError(anyCudnn) && loadingError(cudnn)) ?? ''}`)
}

/**
 * Returns the advice for the libraries that CUDA's provider lacks. The versions are those in the libraries' names.
 *
 * @param text the output of `ldd` for the provider, and the loader's errors for libraries that it opens later
 */
export function describeMissingCuda(text: string): string | undefined {
  const found = text.matchAll(
    /\b(lib(?!onnxruntime)[\w-]+\.so[.\d]*)(?: => not found|: cannot open shared object)/g,
  )
  const missing = [...new Set(Array.from(found, ([, name = '']) => name))]
  if (missing.length === 0) return undefined
  // Other libraries count differently: CUDA 13 has libcufft.so.12 and libcurand.so.10.
  const cuda = /\blib(?:cudart|cublas|cublasLt)\.so\.(\d+)/.exec(text)?.[1]
  const toolkit = cuda === undefined ? 'CUDA' : `CUDA ${cuda}`
  const packages = missing.map((name) => {
    if (name.startsWith('libcudnn'))
      return `cuDNN${name.replace(/.*\.so\.?(\d*).*/, ' $1').trimEnd()} for ${toolkit}`
    if (name.startsWith('libcuda.')) return "NVIDIA's driver"
    return /^lib(?:cu|nv)/.test(name) ? toolkit : name
  })
  const list = new Intl.ListFormat('en-GB')
  return `${list.format(missing)} cannot be found; install ${list.format(new Set(packages))}, or add the folder with them to LD_LIBRARY_PATH (PyTorch keeps its copies under site-packages/nvidia)`
}

/**
 * Returns the loader's message if a library, or one that it needs, is missing. `process.dlopen` always throws, because
 * the library is no addon of Node.js.
 */
function loadingError(library: string): string | undefined {
  try {
    process.dlopen({ exports: {} }, library)
  } catch (error) {
    if (/cannot open shared object file/.test(String(error))) return String(error)
  }
  return undefined
}
