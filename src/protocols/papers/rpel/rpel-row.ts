import type { Guarantee } from '../../../agreement/guard.ts'
import { assessBounds, assessIfSynchronous, type SizeRequirement } from '../../../protocols/guard.ts'
import { type ProtocolPlan, protocolRow } from '../../../protocols/protocol.ts'
import { describeModels, serverless } from '../../../protocols/serverless.ts'
import { between, whole, wordOr } from '../../../util/parameter.ts'
import { rpel } from './rpel.ts'
import { choosePulls, effectiveAttackers } from './sampling.ts'

/**
 * A peer keeps its models for this many steps, so that slower peers can pull them. In simulations of 20 and 40 peers,
 * fast peers were at most four steps ahead.
 */
const window = 8

interface RpelParameters {
  readonly pulls: 'auto' | number
  readonly delta: number
  readonly horizon: number
}

export const rpelRow = protocolRow(
  'RPEL: each member takes a step, pulls the models of a few randomly drawn members, and applies the model rule. The paper uses nnm>trmean.',
  {
    pulls: wordOr('auto', ['auto'], whole(1, 4095, 15)),
    delta: between(1e-9, 1, 0.1),
    horizon: whole(1, 100_000_000, 200),
  },
  (parameters) => ({
    ...serverless,
    recovery: { kind: 'handover' },
    rules: ['modelRule'],
    assess: (plan) => assessIfSynchronous(plan, (synchronous) => assessRpel(synchronous, parameters)),
    describe: ({ dimension }) => describeModels(dimension, 'recipients'),
    maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
    window: () => window,
    cost(plan) {
      const messages = plan.n * resolveSampling(plan, parameters).pulls
      return { messages, bytes: 4 * plan.dimension * messages }
    },
    run: (mesh, learner, options) =>
      rpel(mesh, learner, { ...options, ...resolveSampling(options, parameters) }),
  }),
)

function resolveSampling(
  { n, f }: Pick<ProtocolPlan, 'n' | 'f'>,
  { pulls: wanted, delta, horizon }: RpelParameters,
) {
  const plan = { n, attackers: f, horizon, delta }
  const pulls = wanted === 'auto' ? choosePulls(plan) : Math.min(wanted, n - 1)
  return { pulls, effectiveF: effectiveAttackers({ ...plan, pulls }) }
}

function assessRpel(plan: ProtocolPlan, parameters: RpelParameters): Guarantee {
  const { n, f, policy, modelRule } = plan
  const { delta, horizon } = parameters
  const { pulls, effectiveF } = resolveSampling(plan, parameters)
  const common = { phase: 'model', has: pulls + 1 } as const
  const sample = `${pulls} pulls with ${effectiveF} attackers`
  const bounds: SizeRequirement[] = [
    {
      ...common,
      rule: sample,
      bound: 's + 1 >= 2 b_hat + 1',
      needed: 2 * effectiveF + 1,
      isNeededToRun: true,
    },
    {
      ...common,
      rule: `${modelRule.text} after ${sample}`,
      bound: modelRule.bound,
      needed: modelRule.minimum(effectiveF),
      isNeededToRun: true,
    },
    {
      ...common,
      rule: `${sample} and as many silent members`,
      bound: 's + 1 >= 3 b_hat + 1',
      needed: 3 * effectiveF + 1,
      isNeededToRun: false,
    },
  ]
  const promise = `with probability ${1 - delta} no honest member pulls from more than ${effectiveF} attackers among ${pulls} members in ${horizon} rounds; it is not proven that ${modelRule.text} then keeps the models together`
  return assessBounds({ n, f, policy, bounds, promise, isProven: false })
}
