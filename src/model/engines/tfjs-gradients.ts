/** Loads the gradient formulas of TensorFlow.js, which its build for Node.js leaves out. */
import { registerHooks } from 'node:module'

let loading: Promise<void> | undefined

/** Registers the gradients of all kernels of TensorFlow.js in this thread. Later calls do nothing. */
export function registerTfjsGradients(): Promise<void> {
  loading ??= load()
  return loading
}

async function load(): Promise<void> {
  const file = import.meta.resolve('@tensorflow/tfjs-core/dist/register_all_gradients.js')
  const folder = new URL('.', file).href
  // The package has the formulas as modules for bundlers, which import each other without file extensions.
  // Node's own resolver would double the time of loading them.
  const hooks = registerHooks({
    resolve: (specifier, context, next) =>
      context.parentURL?.startsWith(folder) && specifier.startsWith('.')
        ? { url: new URL(`${specifier}.js`, context.parentURL).href, format: 'module', shortCircuit: true }
        : next(specifier, context),
  })
  try {
    await import(file)
  } finally {
    hooks.deregister()
  }
}
