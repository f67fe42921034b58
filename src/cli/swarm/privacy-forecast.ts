/** Says before a run what its privacy will cost, for `check` and `doctor`. */
import { completeDataSettings } from '../../daemon/learner/data-facts.ts'
import { taskOf } from '../../daemon/learner/first-model.ts'
import { type DataSettings, mnistSettings } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { emptyTableDataset, tableLayout } from '../../data/kinds/table-dataset.ts'
import type { ModelTask } from '../../model/built-in/define-model.ts'
import { sizeOf } from '../../model/graph/graph.ts'
import { parametersOf } from '../../model/graph/parameters.ts'
import { isModelFile, openModel } from '../../model/training/open-model.ts'
import {
  calibrateNoise,
  maxSafeNoiseRatio,
  noiseRatio,
  type PrivacyTarget,
} from '../../privacy/accountant.ts'
import type { Ledger } from '../../privacy/ledger.ts'
import { budgetForRuns, noiseWarning, planRun } from '../../privacy/spending.ts'
import { roomText } from '../../results/dashboard/privacy-text.ts'
import { privacyTarget, protectedUnit } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { printable } from '../../util/coded-error.ts'
import { formatEpsilon } from '../../util/format.ts'

export interface PrivacyForecast {
  readonly epsilon: number
  readonly delta: number
  /** What counts as one record. */
  readonly unit: string
  /** The gradient steps of the run. */
  readonly steps: number
  /** sigma. */
  readonly noise: number
  /** The model whose parameters are counted. */
  readonly model: string
  /** The number of trained parameters. Null if only the data tell it. */
  readonly parameters: number | null
  /** The training records of a member. Null if they are unknown. */
  readonly records: number | null
  readonly noiseRatio: number | null
  /** The number of records from which the noise ratio gives no warning. */
  readonly enoughRecords: number | null
  /** The least `--budget` for some numbers of such runs. */
  readonly budgets: readonly { readonly runs: number; readonly budget: number }[]
  readonly warnings: readonly string[]
}

export interface KnownSizes {
  /** The member's own limit. */
  readonly epsilon?: number | undefined
  /** @default the swarm file's model */
  readonly model?: string
  readonly parameters: number | undefined
  readonly records: number | undefined
}

/** Returns undefined if the swarm is not private. */
export function forecastPrivacy(swarm: ResolvedSwarm, sizes: KnownSizes): PrivacyForecast | undefined {
  const target = privacyTarget(swarm, sizes.epsilon)
  if (target === undefined) return undefined
  const { settings, protocol } = swarm
  const { epsilon, delta, sampling, steps } = target
  const { parameters = null, records = null, model = modelOf(swarm) } = sizes
  const { noise, countNoise } = calibrateNoise(target)
  const local = protocol.localSteps ?? 1
  const ofOne = parameters && noiseRatio({ noise, sampling, dimension: parameters, records: 1, local })
  const ratio = ofOne && records && ofOne / records
  const warnings = [
    ratio !== null && ratio > maxSafeNoiseRatio && noiseWarning(ratio),
    records !== null &&
      delta > 1 / records &&
      `privacy.delta is above 1 / ${records} records, so the guarantee allows a few whole records to leak. Lower it.`,
    settings.f > 0 &&
      !swarm.plan.rule.suitsNoise &&
      `Under noise, rules such as ${settings.agreement.rule} prefer the noise-free vectors of attackers. Set agreement.rule to history.`,
  ]
  return {
    epsilon,
    delta,
    unit: protectedUnit(settings),
    steps,
    noise,
    model,
    parameters,
    records,
    noiseRatio: ratio,
    enoughRecords: ofOne && Math.ceil(ofOne / maxSafeNoiseRatio),
    budgets: [1, 2, 3, 5, 10].map((runs) => ({
      runs,
      budget: budgetForRuns({ ...target, noise, countNoise }, runs),
    })),
    warnings: warnings.filter((warning) => warning !== false),
  }
}

function modelOf({ settings: { model, task } }: ResolvedSwarm): string {
  if (typeof model === 'number') return "the swarm file's model"
  return `the model ${model}${task.data === 'mnist' ? ' on MNIST' : ''}`
}

const counted = (count: number) => count.toLocaleString('en')

export function budgetLine({ budgets }: PrivacyForecast): string {
  const all = budgets.map(({ runs, budget }) => `${budget} for ${runs}`).join(', ')
  return `the first run fixes --budget; it must be at least ${all} such runs`
}

/** Returns what the data have spent, and how many new runs at `target` fit. */
export function ledgerBalance(ledger: Ledger, target: PrivacyTarget) {
  const { path, budget, total } = ledger
  const runsLeft = ledger.countFitting(planRun({ ...target, swarm: 'a new run', unit: '' }))
  const spent = `${formatEpsilon(total.epsilon)} of the budget of ${budget} is spent${total.delta > 0 ? ` at delta ${total.delta}` : ''}`
  const sentence = `${spent}, according to ${path}: ${roomText(runsLeft)} at epsilon ${target.epsilon}`
  return { path, budget, ...total, runsLeft, sentence }
}

export function forecastLines(forecast: PrivacyForecast): string[] {
  const {
    epsilon,
    delta,
    unit,
    steps,
    noise,
    model,
    parameters,
    records,
    noiseRatio: ratio,
    enoughRecords,
  } = forecast
  const promise = `epsilon ${epsilon}, delta ${delta} for each ${printable(unit)}: ${steps} steps with noise ${noise.toPrecision(3)}`
  if (parameters === null || enoughRecords === null)
    return [promise, 'the noise ratio depends on the data; medoid doctor --dataset PATH prints it']
  const enough = `at most ${maxSafeNoiseRatio} from ${counted(enoughRecords)} records per member`
  return [
    promise,
    `${printable(model)} trains ${counted(parameters)} parameters`,
    records === null || ratio === null
      ? `noise ratio for ${counted(parameters)} parameters: ${enough}; --records N prints it`
      : `noise ratio ${ratio.toFixed(2)} for ${counted(parameters)} parameters and ${counted(records)} records; ${enough}`,
  ]
}

/**
 * Counts the parameters that a private swarm trains, without any data. Returns undefined for a built-in model of
 * arrays, whose shapes only the data tell.
 *
 * @throws MODEL_*, DATA_BAD_FACTS
 */
export async function countParameters({
  settings,
  modelKind,
  plan,
}: ResolvedSwarm): Promise<number | undefined> {
  const { task, data, seed, training, modelFile } = settings
  if (modelKind !== 'file' || modelFile.parameters > 0) return plan.dimension
  const model = `${settings.model}`
  const shapes = await declaredTask(task.data === 'mnist' ? mnistSettings : data)
  if (shapes === undefined && !isModelFile(model)) return undefined
  const graph = await openModel(model, { seed, ...(shapes && { task: shapes }) })
  return parametersOf(graph, training).reduce((sum, one) => sum + (one.trained ? sizeOf(one.shape) : 0), 0)
}

async function declaredTask(data: DataSettings): Promise<ModelTask | undefined> {
  const { kind, channels, height, width, window, classes } = data
  if (kind === 'images')
    return {
      inputs: [{ name: 'image', type: 'float32', shape: [channels, height, width] }],
      outputs: classes.length,
    }
  if (kind === 'text') return taskOf(data, { inputs: [{ name: 'tokens', type: 'int32', shape: [window] }] })
  const facts = declaredFacts(data)
  if (facts === undefined) return undefined
  return taskOf(data, emptyTableDataset(tableLayout(completeDataSettings(data, facts), facts)))
}
