/** ONNX Runtime on WebGPU, with tensors that stay in the GPU's memory between runs. */
import type * as ort from 'onnxruntime-node'
import type { ElementType, Graph } from '../graph/graph.ts'
import type { CompileOptions, Engine } from './engine.ts'
import { deviceProgramOf, type Session } from './onnxruntime-session.ts'
import { type DeviceProgram, ResidentTensors } from './resident.ts'

/** @param open creates a session whose outputs `next/NAME` stay on the GPU */
export function webgpuEngine(
  name: string,
  open: (graph: Graph, options?: CompileOptions) => Promise<Session>,
): Engine {
  // The runtime has no call that copies a tensor: its `getData` aborts the process. So a graph of one Identity copies.
  const copiers = new Map<string, Promise<DeviceProgram<ort.Tensor>>>()
  const copier = (type: ElementType, output: 'x/copy' | 'next/x') => {
    const key = `${type} ${output}`
    const program = copiers.get(key) ?? open(copyGraph(type, output)).then(deviceProgramOf)
    copiers.set(key, program)
    return program
  }
  const resident = new ResidentTensors<ort.Tensor>({
    async upload(tensor) {
      if (tensor.type !== 'float32' && tensor.type !== 'float16') return undefined
      const { next } = await (await copier(tensor.type, 'next/x')).run(new Map([['x', tensor]]), new Map())
      return next.get('x')
    },
    async download(held, into) {
      await (await copier(into.type, 'x/copy')).run(
        new Map(),
        new Map([['x', held]]),
        new Map([['x/copy', into]]),
      )
    },
    free: (held) => held.dispose(),
  })
  return {
    name,
    keepsTensors: true,
    compile: async (graph, options) =>
      resident.attach(deviceProgramOf(await open(graph, options)), options?.frozen),
  }
}

const copyGraph = (type: ElementType, output: string): Graph => ({
  opset: 18,
  nodes: [{ operation: 'Identity', layer: '', inputs: ['x'], outputs: [output], attributes: {} }],
  initializers: new Map(),
  inputs: [{ name: 'x', type }],
  outputs: [{ name: output, type }],
})
