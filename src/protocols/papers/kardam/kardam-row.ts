/** Kardam's row in the table of protocols, and its guard. */
import type { Guarantee } from '../../../agreement/guard.ts'
import { defaultWindow } from '../../../messaging/mesh.ts'
import { assessBounds } from '../../../protocols/guard.ts'
import { type ProtocolPlan, protocolRow } from '../../../protocols/protocol.ts'
import { roleOf } from '../../../protocols/roles.ts'
import { between, oneOf, onlyWith, whole } from '../../../util/parameter.ts'
import { describeOneServer, gradientWorker } from '../one-server.ts'
import { dampenings, kardamServer } from './kardam-server.ts'

/** The largest window that a daemon's mesh allows (`limits.window`). */
const maxWindow = 64

export const kardamRow = protocolRow(
  'Kardam: a trusted server uses gradients as they arrive, with less weight for stale ones. Two filters limit how fast gradients change, and how often a worker may contribute. The paper uses coefficient=latest.',
  {
    dampening: oneOf(...dampenings),
    alpha: onlyWith('dampening', ['exponential'], between(0, 10, 0.2)),
    batch: whole(1, 1000, 1),
    coefficient: oneOf('largest', 'latest'),
  },
  ({ dampening, alpha, batch: perUpdate, coefficient }) => ({
    trainer: 'worker',
    servers: ['server'],
    serverF: 0,
    resultRole: 'server',
    recovery: { kind: 'handover' },
    rules: [],
    data: 'own',
    // The Lipschitz filter compares gradients at two models. Momentum in the gradients would hide how fast they change.
    momentum: 'step',
    // While a slow worker computes one gradient, each other worker may send several. Each of these can complete an
    // update.
    window: ({ n }) => Math.min(maxWindow, Math.max(defaultWindow, 4 * n)),
    assess: (plan) => assessKardam(plan, perUpdate),
    describe: ({ dimension }) => describeOneServer(dimension),
    maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
    cost: ({ n, dimension }) => ({ messages: 2 * n, bytes: 8 * dimension * n }),
    run: (mesh, learner, options) =>
      roleOf(mesh.self, mesh.members, ['server', 'worker']) === 'server'
        ? kardamServer(mesh, learner, { ...options, dampening, alpha, perUpdate, coefficient })
        : gradientWorker(mesh, learner, options),
  }),
  { printedIfGiven: ['coefficient'] },
)

function assessKardam({ n, f, policy }: ProtocolPlan, perUpdate: number): Guarantee {
  const honestShare = `${f + 1} of any ${2 * f + 1} consecutive gradients are from honest workers, and ${f} silent workers stop nothing`
  return assessBounds({
    n,
    f,
    policy,
    bounds: [
      {
        phase: 'gradient',
        rule: "Kardam's filters",
        bound: `n >= 3f+${perUpdate}`,
        needed: 3 * f + perUpdate,
        has: n,
        isNeededToRun: true,
      },
    ],
    promise:
      f === 0
        ? 'every gradient that passes the filters moves the model when it arrives'
        : `${honestShare}, but gradients with a flipped sign pass if their norm is not much larger than that of honest ones`,
    isProven: f === 0,
  })
}
