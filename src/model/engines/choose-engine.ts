/** Chooses the engine for a model, by timing one gradient on each candidate engine of this machine. */
import type { Graph } from '../graph/graph.ts'
import { type Engine, type EngineName, engineLabels, type GradientTask } from './engine.ts'
import { engineError } from './errors.ts'
import { findGraphicsCards, type GraphicsCard } from './graphics-cards.ts'
import { tensorflowNeeds } from './missing-software.ts'
import { openEngine } from './open-engine.ts'
import { describePlacement, type OperationCounts } from './placement.ts'
import { runTrials, type TrialOptions } from './run-trials.ts'
import type { EngineMeasurement } from './trial.ts'

/** `auto` chooses the fastest engine whose gradient agrees with the CPU's gradient. */
export type EngineChoice = Exclude<EngineName, 'check'> | 'auto'

export interface ComparisonOptions extends TrialOptions {
  /** @default auto */
  readonly choice?: EngineChoice | undefined
  /**
   * Whether to cross-check the CPU engine's gradient against TensorFlow.js. This is slow.
   * @default false
   */
  readonly check?: boolean
  /** The number of threads on the CPU, once an engine is chosen. @default `trainingThreads()` */
  readonly threads?: number | undefined
  /** @default the graphics cards of this machine */
  readonly cards?: readonly GraphicsCard[]
}

/** The result of measuring one engine, as plain data for logs, `medoid status` and JSON. */
export interface EngineResult {
  /** The engine with its device, such as `onnxruntime on cuda`. */
  readonly engine: string
  /** The graphics card that the engine uses. With a `reason`: the card that it would have used. */
  readonly card?: string
  /** The time for one gradient; absent if the engine cannot compute it. */
  readonly milliseconds?: number
  /**
   * Relative difference from the CPU's gradient: ||a - b|| / ||b||, where a is this engine's gradient and b the
   * CPU's.
   */
  readonly difference?: number
  /** For `cuda`: the number of nodes of each operator that its provider leaves to the CPU. */
  readonly cpuOperations?: OperationCounts
  /** A sentence on work that this engine leaves to the CPU. */
  readonly warning?: string
  /** Why the engine is not used; absent for the chosen engine. */
  readonly reason?: string
}

export interface EngineComparison {
  readonly chosen: EngineName
  /** One result for each engine. The CPU's result comes first. */
  readonly engines: readonly EngineResult[]
  /** The result of checking the CPU engine's gradient against TensorFlow.js. Present only with the option `check`. */
  readonly check?: EngineResult
  /** Maps each parameter tensor's name to the Euclidean norm of its gradient. */
  readonly lengths: ReadonlyMap<string, number>
}

/**
 * How far an engine's gradient may differ from the CPU's, relative to its norm. The tolerance is wide because rounding
 * can flip the sign of an activation near 0, which changes a deep network's gradient by several percent.
 */
export const largestDifference = 0.1

/**
 * Compares the engines on the real model and a real batch, and opens the chosen engine in the calling thread.
 *
 * @throws MODEL_ENGINE_FAILED if training fails on the CPU, or on the engine that the user chose
 * @throws MODEL_TRIAL_DIED if the model crashes the CPU engine. Never run such a model in the calling process
 */
export async function chooseEngine(
  task: GradientTask,
  options?: ComparisonOptions,
): Promise<{ readonly engine: Engine; readonly results: readonly EngineResult[] }> {
  const { chosen, engines } = await compareEngines(task, options)
  return { engine: await openEngine(chosen, options?.threads), results: engines }
}

/**
 * Measures the engines and returns the name of the best one, without opening it. Throws the same errors as
 * `chooseEngine`.
 */
export async function compareEngines(
  task: GradientTask,
  { choice = 'auto', check = false, cards = findGraphicsCards(), ...options }: ComparisonOptions = {},
): Promise<EngineComparison> {
  const candidates = candidatesFor(choice, cards)
  const tried = candidates.filter(({ obstacle }) => obstacle === undefined).map(({ name }) => name)
  const trials = await runTrials(task, ['cpu', ...tried, ...(check ? (['check'] as const) : [])], options)
  const trialOf = (engine: EngineName) => trials.find((trial) => trial.engine === engine)
  const results = [{ name: 'cpu' as const }, ...candidates].flatMap(
    ({ name, card, obstacle }: Candidate): Result[] => {
      const trial = trialOf(name) ?? { reason: obstacle ?? 'it was not tried' }
      const [engine, judged] = [engineLabels[name], judge(trial)]
      if (card === undefined) return [{ name, engine, ...judged }]
      const used = 'reason' in trial ? card : usedCard(trial, card, cards)
      if (used !== undefined) return [{ name, engine, card: used, ...judged }]
      // An engine that has fallen back to the CPU trains only if the user chose it.
      const unused = { name, engine, card, reason: `it computes on the CPU; ${remedies[name]}` }
      return choice === name ? [{ name, engine, ...judged }, unused] : [unused]
    },
  )
  const eligible = results.filter(({ name, reason }) =>
    choice === 'auto' ? reason === undefined : name === choice,
  )
  const best = eligible.reduce((a, b) => (Number(b.milliseconds) < Number(a.milliseconds) ? b : a))
  if (best.reason !== undefined) {
    const { engine, reason } = best
    const working = results.filter((result) => result.reason === undefined).map(({ name }) => name)
    throw engineError({ code: 'MODEL_ENGINE_FAILED', engine, reason, working })
  }
  const advantage = choice === 'auto' ? `${best.engine} is faster` : `the user chose ${best.engine}`
  const [reference, checked] = [trialOf('cpu'), trialOf('check')]
  return {
    chosen: best.name,
    engines: results.map(({ name, ...result }, index) =>
      index === results.indexOf(best) ? result : { ...result, reason: result.reason ?? advantage },
    ),
    ...(checked && { check: { engine: engineLabels.check, ...judge(checked) } }),
    lengths: reference && 'lengths' in reference ? reference.lengths : new Map(),
  }
}

type Result = EngineResult & { readonly name: EngineName }

/** How to get an engine from the CPU to the graphics card. */
const remedies: Partial<Record<EngineName, string>> = {
  tensorflow: `install ${tensorflowNeeds}`,
  webgpu: "install the GPU's Vulkan driver",
}

/** Returns the name of the card on which a trial ran; undefined if it ran on the CPU. */
function usedCard(
  trial: EngineMeasurement,
  expected: string,
  cards: readonly GraphicsCard[],
): string | undefined {
  if (trial.isOnCpu) return undefined
  if (trial.engine !== 'webgpu') return expected
  // WebGPU does not tell which driver it took, and some drivers compute on the CPU.
  const opened = cards.filter(({ files }) => files?.some((file) => trial.files.includes(file)) ?? true)
  return [...new Set(opened.map(({ name }) => name))].join(' or ') || undefined
}

interface Candidate {
  readonly name: EngineName
  readonly card?: string
  /** Why the engine cannot run on this machine. An engine with an obstacle is not measured. */
  readonly obstacle?: string
}

/**
 * Returns the engines to compare with the CPU. An engine that the user chose is tried even if no graphics card
 * was found.
 */
function candidatesFor(choice: EngineChoice, cards: readonly GraphicsCard[]): Candidate[] {
  if (choice === 'cpu') return []
  const candidates = cards.flatMap(({ name: card, engines, obstacle }) =>
    engines.map((name): Candidate => ({ name, card, ...(obstacle !== undefined && { obstacle }) })),
  )
  // With several graphics cards, an engine uses the first card that is ready.
  const ready = candidates.toSorted(
    (a, b) => Number(a.obstacle !== undefined) - Number(b.obstacle !== undefined),
  )
  if (choice !== 'auto') return [ready.find(({ name }) => name === choice) ?? { name: choice }]
  return ready.filter(({ name }, position) => ready.findIndex((other) => other.name === name) === position)
}

/** Returns the measurements of an engine. If the engine cannot be used, the result also contains the reason. */
function judge(
  trial: EngineMeasurement | { readonly reason: string },
): Omit<EngineResult, 'engine' | 'card'> {
  if ('reason' in trial) return { reason: trial.reason }
  const { engine, milliseconds, difference, cpuOperations } = trial
  const warning = engine === 'cuda' ? describePlacement(cpuOperations) : undefined
  const measured = {
    milliseconds,
    difference,
    ...(cpuOperations && { cpuOperations }),
    ...(warning && { warning }),
  }
  if (difference <= largestDifference) return measured
  const reason = `its gradient differs from that of the CPU by ${(100 * difference).toPrecision(2)} % of its norm`
  return { ...measured, reason }
}

/** Returns the warnings of the engines that work on this machine. Each may explain why the CPU is faster. */
export const engineWarnings = (engines: readonly EngineResult[]): string[] =>
  engines.flatMap(({ warning }) => warning ?? [])

/**
 * Checks that the chosen engine works on this machine. Only engines that depend on a driver or an optional package are
 * tested. The check needs no model, so a peer can run it before joining a swarm. With `auto`, it returns a warning if
 * `cuda` cannot use a card of NVIDIA.
 *
 * @throws MODEL_ENGINE_FAILED
 */
export async function requireEngine(
  choice: EngineChoice,
  options?: ComparisonOptions,
): Promise<string | undefined> {
  if (choice === 'cpu' || choice === 'wasm') return undefined
  if (choice !== 'auto') {
    await compareEngines(smallTask(), { ...options, choice })
    return undefined
  }
  const cards = (options?.cards ?? findGraphicsCards())
    .filter(({ engines, obstacle }) => engines.includes('cuda') && obstacle === undefined)
    .map((card): GraphicsCard => ({ ...card, engines: ['cuda'] }))
  if (cards.length === 0) return undefined
  const [, cuda] = (await compareEngines(smallTask(), { ...options, cards })).engines
  if (cuda === undefined || Number(cuda.difference) <= largestDifference) return undefined
  return `${cuda.engine} cannot use ${cuda.card}: ${cuda.reason}. This member trains on the CPU, unless another backend can use the GPU`
}

function smallTask(): GradientTask {
  const tensor = { type: 'float32', shape: [2] } as const
  const graph: Graph = {
    opset: 18,
    nodes: [
      { layer: 'square', operation: 'Mul', inputs: ['x', 'x'], outputs: ['gradient/x'], attributes: {} },
    ],
    initializers: new Map(),
    inputs: [{ name: 'x', ...tensor }],
    outputs: [{ name: 'gradient/x', ...tensor }],
  }
  const feeds = new Map([['x', { ...tensor, data: Float32Array.of(2, 3) }]])
  return { graph, feeds }
}
