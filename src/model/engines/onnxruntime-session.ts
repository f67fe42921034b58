/** Runs a session of ONNX Runtime, and converts tensors to and from it. */
import type * as ort from 'onnxruntime-node'
import type { Tensor } from '../graph/graph.ts'
import type { CompiledGraph, NamedTensors } from './engine.ts'
import { attempt } from './errors.ts'
import type { DeviceProgram } from './resident.ts'

export type Runtime = Pick<typeof ort, 'InferenceSession' | 'Tensor'>

export interface Session {
  /** The name of the engine. */
  readonly name: string
  readonly runtime: Runtime
  readonly session: ort.InferenceSession
  /** Makes each call of `session`. */
  readonly call: <T>(action: () => Promise<T>) => Promise<T>
}

export function programOf(session: Session): CompiledGraph {
  const { run, close } = deviceProgramOf(session)
  return { run: async (feeds, into) => (await run(feeds, new Map(), into)).outputs, close }
}

export function deviceProgramOf({ name, runtime, session, call }: Session): DeviceProgram<ort.Tensor> {
  /** Returns the tensor for the runtime; null for an output that the runtime must allocate. */
  const find = (tensors: NamedTensors | undefined, key: string) => {
    const tensor = tensors?.get(key)
    return tensor === undefined ? null : tensorToRuntime(runtime, tensor)
  }
  return {
    run: (feeds, held, into) =>
      attempt(name, async () => {
        const inputs = session.inputNames.flatMap((input) => {
          const tensor = held.get(input) ?? find(feeds, input)
          return tensor === null ? [] : [[input, tensor] as const]
        })
        const places = Object.fromEntries(session.outputNames.map((output) => [output, find(into, output)]))
        const made = await call(() => session.run(Object.fromEntries(inputs), places))
        const outputs = new Map<string, Tensor>()
        const next = new Map<string, ort.Tensor>()
        for (const output of session.outputNames) {
          const tensor = made[output]
          if (tensor?.location === 'gpu-buffer') next.set(output.slice('next/'.length), tensor)
          else outputs.set(output, into?.get(output) ?? fromRuntime(tensor))
        }
        return { outputs, next }
      }),
    close: () => call(() => session.release()),
  }
}

function tensorToRuntime(runtime: Runtime, { type, shape, data }: Tensor): ort.Tensor {
  if (type === 'bfloat16') throw new Error('bfloat16 cannot be fed; cast it within the graph')
  // `new ort.Tensor` would create a Float16Array, which the native part of the runtime cannot read.
  if (type === 'float16') return { type, dims: shape, data, location: 'cpu' } as unknown as ort.Tensor
  return new runtime.Tensor(type, data as Float32Array, shape)
}

function fromRuntime(tensor: ort.Tensor | undefined): Tensor {
  if (tensor === undefined) throw new Error('an output is missing')
  const { type, dims: shape, data } = tensor
  if (type !== 'float16') return { type, shape, data } as Tensor
  const { buffer, byteOffset, length } = data as Uint16Array
  return { type, shape, data: new Uint16Array(buffer, byteOffset, length) }
}
