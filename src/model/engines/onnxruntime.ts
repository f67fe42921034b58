/**
 * ONNX Runtime (https://onnxruntime.ai) on the CPU, WebGPU, CUDA or WebAssembly.
 *
 * The runtime blocks the event loop while it compiles or runs a graph, so use it in a worker thread.
 */
import type { InferenceSession } from 'onnxruntime-node'
import { takingTurns } from '../../util/in-turn.ts'
import type { Graph } from '../graph/graph.ts'
import { writeGraph } from '../graph/write.ts'
import { turnTelemetryOff } from '../telemetry.ts'
import { loadPackage } from './added-engines.ts'
import { cudaEngine } from './cuda.ts'
import {
  type CompiledGraph,
  type CompileOptions,
  carriedInput,
  type Engine,
  type NamedTensors,
} from './engine.ts'
import { attempt } from './errors.ts'
import { describeMissingBinaries } from './missing-software.ts'
import { callNative } from './native-calls.ts'
import { programOf, type Runtime, type Session } from './onnxruntime-session.ts'
import { webgpuEngine } from './webgpu.ts'
import { widenConvolutions } from './wide-convolutions.ts'

/**
 * The device on which a graph runs. `wasm` computes the same bits on every machine: it uses one thread, and only
 * instructions that WebAssembly defines exactly. Results of the other devices differ slightly between machines.
 */
export type Device = 'cpu' | 'webgpu' | 'cuda' | 'wasm'

export interface OnnxruntimeOptions {
  readonly device?: Device
  /** Number of CPU threads. `wasm` always uses one. @default 1 */
  readonly threads?: number
  /** Whether the runtime writes its verbose log to stderr, with the device of each node. @default false */
  readonly logsPlacement?: boolean
}

/**
 * The execution provider for each device. WebGPU needs the layout NCHW, because some convolutions are wrong in the
 * default layout (issue 29651 of ONNX Runtime).
 */
const providers = {
  cpu: 'cpu',
  cuda: 'cuda',
  webgpu: { name: 'webgpu', preferredLayout: 'NCHW' },
  wasm: 'wasm',
} as const

/** Loads the native runtime or the WebAssembly runtime. Each thread loads only the runtime that it uses. */
async function loadRuntime(device: Device): Promise<Runtime> {
  if (device !== 'wasm') {
    const missing = describeMissingBinaries()
    if (missing !== undefined) throw new Error(missing)
    await turnTelemetryOff()
    // A process can load only one copy of the runtime. So the copy with CUDA, if it is installed, serves all devices.
    return callNative(() => loadPackage('cuda') as Runtime)
  }
  const runtime = await import('onnxruntime-web')
  runtime.env.wasm.numThreads = 1
  return runtime
}

/** onnxruntime-node has no library for Macs with an Intel processor. */
const hasOnlyWasm = process.platform === 'darwin' && process.arch === 'x64'

export function onnxruntimeEngine({
  device: wanted = 'cpu',
  threads = 1,
  logsPlacement = false,
}: OnnxruntimeOptions = {}): Engine {
  const device = wanted === 'cpu' && hasOnlyWasm ? 'wasm' : wanted
  const name = `onnxruntime on ${device}`
  // A thread can be ended in the middle of WebAssembly code.
  const call: Session['call'] = device === 'wasm' ? (action) => action() : callNative
  const open = (graph: Graph, { once = false }: CompileOptions = {}) =>
    attempt(name, async (): Promise<Session> => {
      const runtime = await loadRuntime(device)
      const bytes = writeGraph(device === 'cpu' ? widenConvolutions(graph) : graph)
      const kept = device === 'webgpu' ? graph.outputs.filter((output) => carriedInput(output.name)) : []
      const options: InferenceSession.SessionOptions = {
        executionProviders: [providers[device]],
        graphOptimizationLevel: once ? 'disabled' : 'all',
        intraOpNumThreads: device === 'cpu' ? threads : 1,
        interOpNumThreads: 1,
        logSeverityLevel: logsPlacement ? 0 : 3,
        // Threads that spin while they wait double the time of a gradient if other programs need the processors.
        extra: { session: { intra_op: { allow_spinning: '0' } } },
        ...(kept.length > 0 && {
          preferredOutputLocation: Object.fromEntries(kept.map((output) => [output.name, 'gpu-buffer'])),
        }),
      }
      const session = await call(() => runtime.InferenceSession.create(bytes, options))
      return { name, runtime, session, call }
    })
  const compile = async (graph: Graph, options?: CompileOptions) => programOf(await open(graph, options))
  switch (device) {
    case 'cpu':
      return { name, compile }
    case 'wasm':
      return { name, compile: (...call) => oneAtATime(async () => copyingProgram(await compile(...call))) }
    case 'cuda':
      return cudaEngine({ name, compile })
    case 'webgpu':
      return webgpuEngine(name, open)
  }
}

/**
 * Runs a call after all earlier calls. All sessions of the WebAssembly runtime share one stack, and calls that overlap
 * corrupt it.
 */
const oneAtATime = takingTurns()

/**
 * Wraps a program of the WebAssembly runtime. This runtime can only write to its own memory, so outputs are copied into
 * the caller's tensors.
 */
const copyingProgram = (program: CompiledGraph): CompiledGraph => {
  const run = async (feeds: NamedTensors, into?: NamedTensors) => {
    const outputs = new Map(await oneAtATime(() => program.run(feeds)))
    for (const [output, place] of into ?? []) {
      const made = outputs.get(output)
      if (place.type !== 'float32' || made?.type !== 'float32') continue
      place.data.set(made.data)
      outputs.set(output, place)
    }
    return outputs
  }
  return { run, close: () => oneAtATime(program.close) }
}
