/**
 * The attacks `ascent` and `margin`, by an attacker who knows the model. In each round, the attacker:
 *
 * 1. takes the honest updates, or predicts them if members commit first (update-forecast.ts, twins.ts);
 * 2. differentiates its objective on its samples, at the model to which the honest updates lead;
 * 3. adds that gradient to a running mean, the direction;
 * 4. sends the vector that moves the rule's result furthest in that direction (mix-search.ts);
 * 5. pushes the running statistics of BatchNorm, which bypass the rule (push-statistics.ts);
 * 6. under LEARN at one bit, chooses how the vector is rounded (knowing-rounding.ts).
 */
import type { ProbeOptions } from '../../model/learner.ts'
import { between, oneOf } from '../../util/parameter.ts'
import type { AttackContext } from '../attack-context.ts'
import type { AttackRow } from '../attack-row.ts'
import { forgingMesh } from '../forging.ts'
import type { AsyncVectorAttack, AttackView } from '../vector-attack.ts'
import { needsTwins, type ProbedSamples } from './attack-team.ts'
import { combine32, mean32, norm32, withNorm } from './float32-vectors.ts'
import type { Differentiate } from './hidden-units.ts'
import { bestRounded } from './knowing-rounding.ts'
import { type MixProblem, MixSearch } from './mix-search.ts'
import {
  pushStatistics,
  resetNegativeVariances,
  type StatisticsPush,
  statisticsPushes,
} from './push-statistics.ts'
import type { TwinTraining } from './twins.ts'
import { type Forecast, UpdateForecast } from './update-forecast.ts'

/** Finds the vector that moves the rule's result furthest in a direction. */
export interface Search {
  find(problem: MixProblem): Float32Array
}

/** Returns the direction in which the attacker wants `model` to move, or undefined to raise the objective instead. */
export type Aim = (
  view: Pick<AttackView, 'layout' | 'round' | 'rounds'>,
  model: Float32Array,
  differentiate: Differentiate,
) => Promise<Float32Array | undefined>

export interface GradientAttackOptions
  extends Pick<ProbeOptions, 'objective' | 'mode'>,
    Pick<AttackContext, 'rounding'> {
  /** How many rounds the attacker looks ahead. */
  readonly ahead: number
  /** The weight of the old direction in the running mean. */
  readonly steady: number
  /** Whether the vectors are differences of models. Gradients lack the learning rate. @default false */
  readonly areDifferences?: boolean
  /** Predicts the honest updates, in place of the forecast from earlier rounds. */
  readonly trainTwins?: TwinTraining | undefined
  /** How many of the model's last coordinates are buffers. @default 0 */
  readonly buffers?: number | undefined
  /** @default gradient */
  readonly push?: StatisticsPush
  /** @default the gradient of the objective */
  readonly aim?: Aim | undefined
  /** @default a `MixSearch` */
  readonly createSearch?: (() => Search) | undefined
}

/** Returns the attack for one phase. Without a gradient, it takes the attackers' honest vectors as the way down. */
export function gradientAttack(options: GradientAttackOptions): AsyncVectorAttack {
  const {
    objective,
    mode = 'eval',
    ahead,
    steady,
    areDifferences = false,
    trainTwins,
    buffers = 0,
    push = 'gradient',
    rounding,
  } = options
  const forecast = new UpdateForecast()
  const search = options.createSearch?.() ?? new MixSearch()
  let direction: Float32Array | undefined
  let last: { readonly round: number; readonly model: Float32Array | undefined } | undefined

  const honestIn = async (view: AttackView): Promise<Forecast> => {
    const { honest, own, isHonestOld, round = 0, model, rank, random } = view
    if (!isHonestOld || model === undefined) return { expected: honest, plausible: honest }
    const revealed = honest[0] === own ? [] : honest
    const simulated = await trainTwins?.(model, round, revealed)
    // The attack cannot tell which member was absent.
    if (simulated && (revealed.length === 0 || revealed.length === simulated.length))
      return { expected: simulated, plausible: simulated }
    const predicted = forecast.next({ round, revealed, model, own, rank, random })
    return revealed.length > 0 ? predicted : { expected: honest, plausible: honest }
  }
  const modelAhead = ({ phase, model, layout = [] }: AttackView, honest: readonly Float32Array[]) => {
    if (phase === 'model') return mean32(honest)
    if (model === undefined || ahead === 0) return model

    const later = areDifferences
      ? combine32([model, mean32(honest)], [1, -ahead])
      : combine32([model, last?.model ?? model], [1 + ahead, -ahead])
    resetNegativeVariances(later, { layout, buffers, model })
    return later
  }
  /** Returns the direction in which the rule's result does harm. Members subtract an update from their model. */
  const harmfulWay = async (view: AttackView, honest: readonly Float32Array[]) => {
    const model = modelAhead(view, honest)
    const gradientOf = async (of: ProbeOptions['objective'], at: Float32Array) =>
      (await view.probe?.({ model: at, objective: of, mode, draw: view.round ?? 0 }))?.gradient
    const aimed = model && (await options.aim?.(view, model, (at) => gradientOf('loss', at)))
    const way = aimed ?? (model && (await gradientOf(objective, model)))
    const own = () => mean32(view.colluding)
    if (view.phase !== 'model') return withNorm(way ?? own(), -1)
    return withNorm(way ?? combine32([mean32(honest), own()], [1, -1]), 1)
  }

  return async (view) => {
    const honest = await honestIn(view)
    const { round = 0, model, phase, layout } = view
    // An agreement has several exchanges in one round, and one gradient serves them all.
    const isFirstExchange = last?.round !== round
    if (direction === undefined || isFirstExchange) {
      const way = await harmfulWay(view, honest.expected)
      const usable = Number.isFinite(norm32(way)) ? way : new Float32Array(way.length)
      direction = combine32([direction ?? usable, usable], [steady, 1 - steady])
      last = { round, model }
    }
    const revealed = view.isHonestOld ? view.honest : undefined
    const problem = { ...view, ...honest, revealed, direction, areModels: phase === 'model' }
    const forged = search.find(problem)
    if (phase !== 'model' && model && layout)
      pushStatistics(forged, { push, layout, buffers, model, direction })
    return rounding && isFirstExchange && phase === 'gradient'
      ? bestRounded(forged, problem, { rounding, round, buffers })
      : forged
  }
}

export const gradientParameters = {
  ahead: between(0, 10, 2),
  steady: between(0, 0.99, 0.6),
  samples: oneOf('own', 'all', 'twins', 'batch'),
  buffers: oneOf(...statisticsPushes),
  mode: oneOf('eval', 'train'),
}

/** Reads the values of `gradientParameters`. */
export function configureGradientAttack(
  values: Readonly<Record<string, unknown>>,
  objective: ProbeOptions['objective'],
) {
  const push = values.buffers as StatisticsPush
  const mode = values.mode as 'eval' | 'train'
  const options = { objective, mode, ahead: Number(values.ahead), steady: Number(values.steady), push }
  const samples = values.samples as ProbedSamples
  /** Returns one attacker's attack for one phase. Simulated attackers with the same `variant` forge one vector together. */
  const joinTeam = (
    { team, updates, buffers, rounding }: AttackContext,
    variant: readonly unknown[] = [],
    strategy: Pick<GradientAttackOptions, 'aim' | 'createSearch'> = {},
  ): AsyncVectorAttack => {
    const trainTwins = needsTwins(samples) ? team?.trainTwins : undefined
    const create = () =>
      gradientAttack({
        ...options,
        areDifferences: updates !== undefined,
        trainTwins,
        buffers,
        rounding,
        ...strategy,
      })
    return team?.join(JSON.stringify([options, samples, ...variant]), create) ?? create()
  }
  return { samples, options, joinTeam }
}

export function gradientAttackRow(about: string, objective: ProbeOptions['objective']): AttackRow {
  return {
    about,
    parameters: gradientParameters,
    printedIfGiven: ['buffers', 'mode'],
    changesMessages: true,
    isForgedOnce: false,
    sharesView: 'always',
    make(values) {
      const { samples, options, joinTeam } = configureGradientAttack(values, objective)
      return {
        samples,
        forgeAtLearner: () => gradientAttack(options),
        wrapMesh: (mesh, context) => forgingMesh(mesh, () => joinTeam(context), context),
      }
    },
  }
}
