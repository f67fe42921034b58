/**
 * The interface of an engine. An engine runs a graph: it computes outputs from inputs. The backward pass of a
 * model is an ordinary part of the graph.
 *
 * ```ts
 * const program = await engine.compile(graph)
 * const outputs = await program.run(new Map([['x', { type: 'float32', shape: [8, 4], data }]]))
 * await program.close()
 * ```
 */
import type { Graph, Tensor } from '../graph/graph.ts'

/**
 * The engines (backends that compute gradients) by name, with their labels in logs and reports.
 * - `cuda` and `tensorflow` need `medoid install`. The second is the package `@tensorflow/tfjs-node-gpu`.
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

/** Tensors by the names of the graph's inputs or outputs. */
export type NamedTensors = ReadonlyMap<string, Tensor>

export interface Engine {
  /** The name of the engine with its device, such as `onnxruntime on cpu`. */
  readonly name: string
  /** Whether the engine's programs have `runSeries`. Engines for a GPU do. */
  readonly keepsTensors?: boolean
  /** Whether an engine for a GPU knows that it has fallen back to the CPU. */
  readonly isOnCpu?: boolean
  /**
   * Prepares a graph for running. This is slow for large graphs, so reuse the returned program.
   *
   * @throws MODEL_ENGINE_FAILED
   */
  compile(graph: Graph, options?: CompileOptions): Promise<CompiledGraph>
}

export interface CompileOptions {
  /**
   * Whether the program runs only once. If so, the engine skips optimisations that would take longer than they
   * save.
   */
  readonly once?: boolean
  /** Inputs that are the same in every run. The engine may keep them on its device. Runs must still pass them. */
  readonly frozen?: NamedTensors
}

/** A graph that is ready to run. Wait for each run to end before you start the next one. */
export interface CompiledGraph {
  /**
   * Runs the graph and returns its outputs.
   *
   * @param feeds a tensor for every input of the graph. The engine does not change them, and ignores other names
   * @param into float32 tensors that the engine overwrites with outputs and returns, instead of allocating new
   *   tensors. The keys are names of outputs, and the shapes must match
   * @throws MODEL_ENGINE_FAILED
   */
  run(feeds: NamedTensors, into?: NamedTensors): Promise<NamedTensors>
  /**
   * Runs the graph once for each batch, and keeps the shared inputs on the device meanwhile. All series of a program
   * must share the same inputs.
   *
   * @throws MODEL_ENGINE_FAILED
   */
  runSeries?(series: RunSeries): Promise<void>
  /** Frees the memory of the program. */
  close(): Promise<void>
}

/** Several runs of one graph. */
export interface RunSeries {
  /**
   * The inputs that all runs share. If the graph has an output `next/NAME`, the input NAME is carried: each run gets
   * that output of the run before, and the engine overwrites the tensor here with the last one.
   */
  readonly shared: NamedTensors
  /** The other inputs of each run. The engine may read several batches before it runs the first. */
  readonly batches: AsyncIterable<NamedTensors> | Iterable<NamedTensors>
  /** Gets the outputs of each run in order, without those that are carried. */
  readonly onOutputs: (outputs: NamedTensors) => void
}

/** Returns NAME for the output `next/NAME`, and undefined for other outputs. */
export const carriedInput = (output: string): string | undefined =>
  output.startsWith('next/') ? output.slice('next/'.length) : undefined

/** The graph and the inputs for one gradient. Engines are compared on this task. */
export interface GradientTask {
  /** A graph that computes gradients (see `trainingGraph`). For a parameter `w`, it has the output `gradient/w`. */
  readonly graph: Graph
  /** A tensor for every input of the graph. */
  readonly feeds: NamedTensors
  /** The names of the inputs that never change in training. */
  readonly frozen?: ReadonlySet<string> | undefined
}
