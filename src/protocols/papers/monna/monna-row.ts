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
  'MoNNA: each member takes a step with momentum, and continues with the mean of the models nearest to its own.',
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
 * V is the variance of the honest models before the exchange, and V' after it. u of them may be late.
 *
 * Proof. Let h = n - f and consider h honest peers; further honest peers count as attackers. Peer i misses v <= min(u,
 * b) of the honest models and receives b attackers' models. Here v <= b, because an exchange ends with n - f models. The
 * peer keeps the s = h - v + b - f models nearest to its own x_i, and c <= b of them are attackers'. So v + f - b + c
 * honest models are missing from its mean. Of these, c were received but not kept. Pair them with the c attackers' models
 * that were kept instead, which are no farther from x_i. With xbar the mean of the h models, sum_l (x_l - xbar) = 0 gives
 *
 *     y_i - xbar = (1/s) [ sum over c pairs (b_k - x_l)  -  sum over v + f - b others (x_l - xbar) ],     |b_k - x_l| <= 2 |x_l - x_i|.
 *
 * By the Cauchy-Schwarz inequality, with weight w for a pair and 1 for each of the others,
 *
 *     |y_i - xbar|^2 <= (w c + v + f - b)/s^2 [ (4/w) sum_l |x_l - x_i|^2 + sum_l |x_l - xbar|^2 ].
 *
 * The mean of the bracket over i is at most (8/w + 1) h V. The mean of |y_i - xbar|^2 is V' plus the squared shift of the
 * mean. It is therefore at most V times the maximum over b of (w b + v + f - b)(8/w + 1) h/s^2. For u = 0 and w = 4/3 the
 * maximum is at b = f if n >= 9f. For v = b, as under a quorum, w = sqrt 8 is best. If there are fewer than f attackers,
 * average this bound over all choices of h honest peers: V and V' shrink by the same factor, and the shift does not grow.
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
 * Returns the free parameter w of the proof at `varianceFactor`. Any w > 0 gives a valid bound, and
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
