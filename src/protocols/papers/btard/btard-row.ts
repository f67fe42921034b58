import type { Guarantee } from '../../../agreement/guard.ts'
import { memberSetBytes } from '../../../agreement/member-set.ts'
import { assessBounds, assessIfSynchronous, type SizeRequirement } from '../../../protocols/guard.ts'
import { type ProtocolPlan, protocolRow, type Traffic } from '../../../protocols/protocol.ts'
import { sha256Bytes } from '../../../util/digest.ts'
import { number, type Parameter, whole } from '../../../util/parameter.ts'
import { btard } from './btard.ts'
import { broadcastPhases, describeBtard } from './messages.ts'
import { nonceBytes } from './public-randomness.ts'

export const btardRow = protocolRow(
  'BTARD: members with the same data average gradients by verified all-reduce, check each other at random and ban attackers; no server.',
  {
    tau: positiveNumber(1),
    validators: whole(1, 1000, 1),
    tolerance: positiveNumber(1e-5),
    delta: positiveNumber(10),
  },
  (parameters) => ({
    trainer: 'peer',
    servers: [],
    serverF: 0,
    resultRole: 'peer',
    rules: [],
    data: 'shared',
    // Gradients must be reproducible by other peers, so they cannot contain momentum.
    momentum: 'step',
    forgesAtLearner: true,
    assess: (plan) => assessIfSynchronous(plan, (synchronous) => assessBtard(synchronous, parameters)),
    describe: (plan, members) =>
      describeBtard(
        plan,
        members.map(({ peer }) => peer),
      ),
    maxTraffic: (plan) => maxTraffic({ ...plan, ...parameters }),
    cost: (plan) => stepTraffic({ ...plan, ...parameters }),
    run: (mesh, learner, options) => btard(mesh, learner, { ...options, ...parameters }),
  }),
)

function positiveNumber(byDefault: number): Parameter<number> {
  const { read } = number(byDefault)
  return {
    default: `${byDefault}`,
    allowed: 'a number above 0',
    read: (text) => {
      const value = read(text)
      return value !== undefined && value > 0 ? value : undefined
    },
  }
}

function assessBtard(
  { n, f, late, policy }: ProtocolPlan,
  { validators: m }: { readonly validators: number },
): Guarantee {
  const common = { phase: 'gradient', has: n } as const
  const clipping = { ...common, rule: 'CenteredClip' }
  const bounds: SizeRequirement[] = [
    { ...clipping, bound: 'n >= m+1', needed: m + 1, isNeededToRun: true },
    { ...clipping, bound: 'n >= 2f+1+m', needed: 2 * f + 1 + m, isNeededToRun: false },
    {
      ...common,
      rule: 'the agreed broadcast',
      bound: 'n >= 4f+1',
      needed: 4 * f + 1,
      isNeededToRun: false,
    },
    {
      phase: 'gradient',
      rule: 'banning silent members',
      bound: 'u = 0: an honest member that is late is banned',
      needed: 0,
      has: -late,
      isNeededToRun: false,
    },
  ]
  const promise =
    'honest models stay bit-identical, no honest member is banned, and each wrong gradient may get its sender banned'
  return assessBounds({ n, f, late, policy, bounds, promise })
}

interface Sizes extends Pick<ProtocolPlan, 'n' | 'f' | 'dimension'> {
  readonly validators: number
}

function stepTraffic({ n, dimension, validators: m }: Sizes): Traffic {
  const c = n - m
  const allToAll = n * (n - 1)
  const payloads =
    (c * sha256Bytes * (c + 1) + m * sha256Bytes) * (n - 1) +
    4 * dimension * (n - 1) +
    nonceBytes * allToAll +
    16 * c * c * (n - 1) +
    (memberSetBytes(c) + memberSetBytes(n)) * allToAll
  const views = sha256Bytes * (3 * n + 2 * c) * allToAll
  return {
    messages: (3 * n + 2 * c) * (n - 1) + 2 * broadcastPhases.length * allToAll + c * (c - 1),
    bytes: payloads + views + broadcastPhases.length * sha256Bytes * allToAll + 4 * dimension * (c - 1),
  }
}

function maxTraffic({ n, f, dimension, validators: m }: Sizes): Traffic {
  const column = 4 * Math.ceil(dimension / Math.max(1, n - f - m))
  const payloads = [sha256Bytes * (n + 1), column, nonceBytes, 16 * n, 2 * memberSetBytes(n)]
  const view = sha256Bytes * n
  const messages = broadcastPhases.length * (1 + f + (f + 2) + 1 + 1) + 1
  const broadcastBytes = (payload: number) => (1 + f) * payload + (f + 3) * view + sha256Bytes
  return { messages, bytes: payloads.map(broadcastBytes).reduce((sum, bytes) => sum + bytes, column) }
}
