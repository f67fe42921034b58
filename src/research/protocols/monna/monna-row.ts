import { effectiveLate } from '../../../agreement/contraction.ts'
import type { Guarantee } from '../../../agreement/guard.ts'
import { parseAgreementRule } from '../../../agreement/rule.ts'
import { assessBounds, assessUnlessReliable, type SizeRequirement } from '../../../protocols/guard.ts'
import { type ProtocolPlan, protocolRow } from '../../../protocols/protocol.ts'
import { describeModels, serverless } from '../../../protocols/serverless.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { oneOf } from '../../../util/parameter.ts'
import { monna } from './monna.ts'

/**
 * The pre-aggregators that MoNNA allows. Bucketing is not among them, because MoNNA needs the peer's own model, which
 * bucketing merges into a group.
 */
const preAggregators = ['none', 'nnm', 'arc'] as const
type PreAggregator = (typeof preAggregators)[number]

export const monnaRow = protocolRow(
  'MoNNA: each peer takes a step with momentum, and continues with the mean of the models nearest to its own.',
  { pre: oneOf(...preAggregators) },
  ({ pre }) => {
    const averaging = parseAgreementRule(pre === 'none' ? 'monna' : `${pre}>monna`)
    return {
      ...serverless,
      recovery: { kind: 'exchange', models: () => (step) => modelTag(step) },
      assess: (plan) => assessUnlessReliable(plan, (allowed) => assessMonna(allowed, pre)),
      describe: ({ dimension }) => describeModels(dimension, 'all'),
      maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
      cost: ({ n, dimension }) => ({ messages: n * (n - 1), bytes: 4 * dimension * n * (n - 1) }),
      run: (mesh, learner, options) => monna(mesh, learner, { ...options, averaging }),
    }
  },
)

function assessMonna(plan: ProtocolPlan, pre: PreAggregator): Guarantee {
  const { n, f, policy } = plan
  const u = effectiveLate(plan)
  const common = { phase: 'model', rule: 'monna', has: n } as const
  // At least n - f models arrive, and at least n - 2f are kept. More than half of the kept models must be honest.
  const toRun: SizeRequirement = { ...common, bound: 'n >= 3f+1', needed: 3 * f + 1, isNeededToRun: true }
  if (pre !== 'none') {
    const promise = `nothing is proven for ${pre} before nearest-neighbour averaging`
    return assessBounds({ n, f, policy, bounds: [toRun], promise, isProven: false })
  }
  const toProve: SizeRequirement = {
    ...common,
    bound: 'a variance factor below 1, n',
    needed: minMembers({ f, u }),
    isNeededToRun: false,
  }
  const alpha = varianceFactor({ n, f, u })
  const promise = `each exchange leaves at most ${alpha.toFixed(3)} of the variance of the honest models, and moves their mean by at most ${Math.sqrt(alpha).toFixed(3)} standard deviations`
  return assessBounds({ n, f, late: u, policy, bounds: [toRun, toProve], promise })
}

export interface MonnaSizes {
  readonly n: number
  readonly f: number
  /** Number of honest models that may arrive too late. Equals f if a peer waits only for the first n - f models. */
  readonly u: number
}

/**
 * Returns the largest fraction of the honest models' variance that can remain after one exchange. With 0.5, the
 * variance is at least halved. With 1 or more, nothing is guaranteed.
 *
 * The factor also limits how far the mean of the honest models moves: |shift|^2 <= factor * old variance.
 *
 * Proven in src/research/protocols/monna/README.md.
 */
export function varianceFactor({ n, f, u }: MonnaSizes): number {
  const h = n - f
  if (h <= f) return Number.POSITIVE_INFINITY
  const w = pairWeight(f, u)
  const factorFor = (b: number) => {
    const missing = Math.min(u, b)
    const kept = h - missing + b - f
    return ((w * b + f - b + missing) * (8 / w + 1) * h) / kept ** 2
  }
  return Math.max(...Array.from({ length: f + 1 }, (_, b) => factorFor(b)))
}

/**
 * Returns the free parameter w of the variance bound in src/research/protocols/monna/README.md. Any w > 0 gives a valid bound, and
 * this choice makes the bound small.
 */
function pairWeight(f: number, u: number): number {
  return f === 0 ? 4 / 3 : Math.max(4 / 3, Math.sqrt((8 * Math.min(u, f)) / f))
}

export function minMembers({ f, u }: Omit<MonnaSizes, 'n'>): number {
  let n = 3 * f + 1
  while (varianceFactor({ n, f, u }) >= 1) n += 1
  return n
}
