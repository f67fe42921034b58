import { assessIfSynchronous, requireSynchronous } from '../../../protocols/guard.ts'
import { protocolRow, type Traffic } from '../../../protocols/protocol.ts'
import { roleOf } from '../../../protocols/roles.ts'
import { oneOf } from '../../../util/parameter.ts'
import { assessDraco, type DracoPlan, dracoCodes } from './assess.ts'
import { dracoServer, dracoWorker } from './draco.ts'
import { describeDraco } from './messages.ts'

export const dracoRow = protocolRow(
  'DRACO: a trusted server recovers the exact mean gradient; workers hold the same data, and 2f+1 of them compute each batch; no rule.',
  { code: oneOf(...dracoCodes) },
  ({ code }) => ({
    trainer: 'worker',
    servers: ['server'],
    serverF: 0,
    resultRole: 'server',
    recovery: { kind: 'handover' },
    rules: [],
    data: 'shared',
    // Several workers must compute identical gradients, so gradients cannot contain momentum.
    momentum: 'step',
    forgesAtLearner: true,
    assess: (plan) => assessIfSynchronous(plan, ({ n, f }) => assessDraco({ n, f, code })),
    describe: ({ dimension }) => describeDraco(dimension, { code }),
    maxTraffic: ({ dimension }) => maxTraffic(dimension)[code],
    cost: ({ n, f, dimension }) => stepTraffic({ n, f }, dimension)[code],
    run(mesh, learner, options) {
      const { deadlineMs, adaptive, attendance } = requireSynchronous(options.wait)
      return roleOf(mesh.self, mesh.members, ['server', 'worker']) === 'server'
        ? dracoServer(mesh, learner, { ...options, code, deadlineMs, adaptive, attendance })
        : dracoWorker(mesh, learner, { ...options, code })
    },
  }),
)

function maxTraffic(dimension: number): Readonly<Record<DracoPlan['code'], Traffic>> {
  return {
    repetition: { messages: 2, bytes: 32 + 4 * dimension },
    cyclic: { messages: 1, bytes: 16 * dimension },
  }
}

function stepTraffic(
  { n, f }: Pick<DracoPlan, 'n' | 'f'>,
  dimension: number,
): Readonly<Record<DracoPlan['code'], Traffic>> {
  const model = { messages: n, bytes: 4 * dimension * n }
  const sums = n / (2 * f + 1)
  return {
    repetition: {
      messages: model.messages + n + sums,
      bytes: model.bytes + 32 * n + 4 * dimension * sums,
    },
    cyclic: { messages: model.messages + n, bytes: model.bytes + 16 * dimension * n },
  }
}
