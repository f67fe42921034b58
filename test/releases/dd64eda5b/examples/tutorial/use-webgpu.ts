/** Makes TensorFlow.js compute on WebGPU. Load it before a script, with `node --import ./use-webgpu.ts`. */
import { create, globals } from 'webgpu'

Object.assign(globalThis, globals)
Object.assign(navigator, { gpu: create([]) })

// The backend looks for navigator.gpu while it loads.
const tf = await import('@tensorflow/tfjs')
await import('@tensorflow/tfjs-backend-webgpu')
if (!(await tf.setBackend('webgpu'))) throw new Error('WebGPU found no GPU. Install its driver.')
