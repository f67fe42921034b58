/**
 * Measures how fast each engine (a backend such as ONNX Runtime) computes a model's gradient. This code runs in a
 * separate process, because some models crash an engine's native code.
 */
import { Worker } from 'node:worker_threads'
import { isCodedError } from '../../util/coded-error.ts'
import { siblingModule } from '../../util/module-file.ts'
import type { Graph, Tensor } from '../graph/graph.ts'
import type { Engine, EngineName, GradientTask, NamedTensors } from './engine.ts'
import { openDeviceFiles } from './graphics-cards.ts'
import { describeMissingSoftware } from './missing-software.ts'
import { type OperationCounts, watchPlacement } from './placement.ts'

/**
 * An input tensor for the process that benchmarks engines. To save memory, each tensor is sent in a separate message,
 * before the `TrialRequest`.
 */
export type TrialFeed = readonly [name: string, tensor: Tensor]

export interface TrialRequest {
  readonly graph: Graph
  readonly frozen: GradientTask['frozen']
  /** The engines to measure. The gradients of all engines are compared with the gradient of the first engine. */
  readonly engines: readonly EngineName[]
  /** Memory limit, in bytes. A process that exceeds it is ended. */
  readonly maxBytes: number
}

/** The result of measuring one engine. The trial process sends these results in the order of `TrialRequest.engines`. */
export type Trial = EngineMeasurement | TrialFailure

export interface EngineMeasurement {
  readonly engine: EngineName
  /** The shortest measured time for one gradient. */
  readonly milliseconds: number
  /**
   * Relative difference from the first engine's gradient: ||a - b|| / ||b||, where a is this engine's gradient
   * and b the first engine's.
   */
  readonly difference: number
  /** The Euclidean norm of the gradient of each parameter, by the parameter's name. */
  readonly lengths: ReadonlyMap<string, number>
  /** See `Engine.isOnCpu`. */
  readonly isOnCpu: boolean
  /** The device files that the engine opened. */
  readonly files: readonly string[]
  /** For `cuda`: the nodes that its provider leaves to the CPU. Absent if the runtime did not tell. */
  readonly cpuOperations?: OperationCounts
}

export interface TrialFailure {
  readonly engine: EngineName
  readonly reason: string
}

/**
 * Runs in a child process, and times one gradient on each requested engine. The parent sends the input tensors and then
 * one `TrialRequest`, and receives one result per engine.
 */
export function serveTrials(open: (name: EngineName) => Promise<Engine>): void {
  const feeds = new Map<string, Tensor>()
  process.on('message', async (message: TrialFeed | TrialRequest) => {
    if (!('graph' in message)) {
      feeds.set(...message)
      return
    }
    const { graph, frozen, engines, maxBytes } = message
    new Worker(siblingModule(import.meta.url, 'trial-guard'), {
      workerData: { parent: process.ppid, maxBytes },
    }).unref()
    let expected: NamedTensors | undefined
    for (const name of engines) {
      const { trial, gradients } = await tryEngine(name, open, { graph, feeds, frozen }, expected)
      expected ??= gradients
      // Wait until the result is sent, because the next engine blocks this thread.
      await new Promise((resolve) => process.send?.(trial, resolve))
    }
    process.exit()
  })
  process.once('disconnect', () => process.exit())
}

async function tryEngine(
  engine: EngineName,
  open: (name: EngineName) => Promise<Engine>,
  task: GradientTask,
  expected: NamedTensors | undefined,
): Promise<{ readonly trial: Trial; readonly gradients?: NamedTensors }> {
  try {
    const before = openDeviceFiles()
    const opened = await open(engine)
    const readPlacement = engine === 'cuda' ? watchPlacement() : undefined
    const { gradients, ofSeries, milliseconds, files: after } = await timeGradient(opened, task)
    const lengths = new Map(Array.from(gradients, ([name, gradient]) => [name, lengthOf(gradient)]))
    const difference = expected
      ? Math.max(...[gradients, ...ofSeries].map((one) => differenceOf(one, expected)))
      : 0
    const files = [...after].flatMap(([fd, path]) => (before.get(fd) === path ? [] : path))
    const [isOnCpu, cpuOperations] = [opened.isOnCpu ?? false, readPlacement?.()]
    return {
      trial: {
        engine,
        milliseconds,
        difference,
        lengths,
        isOnCpu,
        files,
        ...(cpuOperations && { cpuOperations }),
      },
      gradients,
    }
  } catch (error) {
    const reason = reasonOf(error)
    return { trial: { engine, reason: describeMissingSoftware(engine, reason) ?? reason } }
  }
}

const maxRuns = 5
/** Measuring stops once the runs together have taken this many milliseconds. */
const enoughMs = 1000

async function timeGradient(engine: Engine, { graph, feeds, frozen }: GradientTask) {
  const kept = new Map([...feeds].filter(([name]) => frozen?.has(name)))
  const program = await engine.compile(graph, { frozen: kept })
  // The first run is not measured, because it also allocates memory and, on some engines, compiles.
  const gradients = gradientsIn(await program.run(feeds))
  const times: number[] = []
  for (let total = 0; times.length < maxRuns && total < enoughMs; total += times.at(-1) ?? 0) {
    const start = performance.now()
    await program.run(feeds)
    times.push(performance.now() - start)
  }
  const files = openDeviceFiles()
  await program.close()
  const ofSeries: NamedTensors[] = []
  if (engine.keepsTensors) {
    // Local steps run as a series, which the engine may compute in another way.
    const series = await engine.compile(graph, { frozen: kept })
    await series.runSeries?.({
      shared: new Map([...feeds].filter(([name]) => name.startsWith('parameter/'))),
      batches: [feeds],
      onOutputs: (outputs) => ofSeries.push(gradientsIn(outputs)),
    })
    await series.close()
  }
  return { gradients, ofSeries, milliseconds: Math.min(...times), files }
}

const gradientsIn = (outputs: NamedTensors): NamedTensors =>
  new Map(
    Array.from(outputs).flatMap(([name, tensor]) =>
      name.startsWith('gradient/') ? [[name.slice('gradient/'.length), tensor] as const] : [],
    ),
  )

function differenceOf(found: NamedTensors, expected: NamedTensors): number {
  let [distance, length] = [0, 0]
  for (const [name, { data }] of expected) {
    const other: Tensor['data'] | undefined = found.get(name)?.data
    for (let i = 0; i < data.length; i++) {
      distance += (Number(other?.[i]) - Number(data[i])) ** 2
      length += Number(data[i]) ** 2
    }
  }
  return distance === 0 ? 0 : Math.sqrt(distance / length)
}

function lengthOf({ data }: Tensor): number {
  let sum = 0
  for (let i = 0; i < data.length; i++) sum += Number(data[i]) ** 2
  return Math.sqrt(sum)
}

function reasonOf(error: unknown): string {
  if (isCodedError(error, 'MODEL_ENGINE_FAILED') && 'reason' in error.problem)
    return `${error.problem.reason}`
  return error instanceof Error ? error.message : String(error)
}
