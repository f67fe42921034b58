/** Opens an engine (a backend that computes gradients) by its name, such as `cpu` or `cuda`. */
import util from 'node:util'
import type { Engine } from './engine.ts'
import { onnxruntimeEngine } from './onnxruntime.ts'

/**
 * The engines (backends that compute gradients) by name, with their labels in logs and reports.
 * - `tensorflow` needs the package `@tensorflow/tfjs-node-gpu`.
 * - `tfjs` runs TensorFlow.js in plain JavaScript. Too slow for training.
 * - `check` lets TensorFlow.js differentiate the model, to verify the other engines' gradients. Too slow for training.
 */
export const engineLabels = {
  cpu: 'onnxruntime on cpu',
  cuda: 'onnxruntime on cuda',
  webgpu: 'onnxruntime on webgpu',
  wasm: 'onnxruntime on wasm',
  tensorflow: 'tfjs on tensorflow',
  tfjs: 'tfjs on cpu',
  check: 'the gradient of tfjs',
} as const

export type EngineName = keyof typeof engineLabels

/** @throws MODEL_ENGINE_FAILED, or the error of a package that cannot be loaded */
export async function openEngine(name: EngineName): Promise<Engine> {
  switch (name) {
    case 'cpu':
    case 'cuda':
    case 'webgpu':
    case 'wasm':
      return onnxruntimeEngine({ device: name })
    case 'tensorflow': {
      restoreIsNullOrUndefined()
      // A variable hides the package name from the compiler, because the package is optional.
      const packageName: string = '@tensorflow/tfjs-node-gpu'
      await import(packageName)
      const { openTfjs, tfjsEngine } = await import('./tfjs.ts')
      await openTfjs('tensorflow')
      return tfjsEngine()
    }
    case 'tfjs':
    case 'check': {
      await import('@tensorflow/tfjs-backend-cpu')
      const { openTfjs, tfjsDifferentiator, tfjsEngine } = await import('./tfjs.ts')
      await openTfjs('cpu')
      return name === 'tfjs' ? tfjsEngine() : tfjsDifferentiator()
    }
    default:
      return name satisfies never
  }
}

/** Restores a function of `node:util` that tfjs-node 4.22 needs. Node.js 23 removed this function. */
function restoreIsNullOrUndefined(): void {
  if ('isNullOrUndefined' in util) return
  const value = (candidate: unknown) => candidate === null || candidate === undefined
  Object.defineProperty(util, 'isNullOrUndefined', { value, configurable: true })
}
