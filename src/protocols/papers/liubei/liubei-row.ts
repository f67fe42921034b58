/** Defines the protocol LiuBei for the table of protocols: its parameters, and how many members it needs. */
import type { Guarantee } from '../../../agreement/guard.ts'
import { parseAgreementRule } from '../../../agreement/rule.ts'
import type { Step } from '../../../messaging/mesh.ts'
import { assessBounds, assessIfSynchronous, requireSynchronous } from '../../../protocols/guard.ts'
import { type ProtocolPlan, protocolRow } from '../../../protocols/protocol.ts'
import { oneOf, onlyWith, whole, wordOr } from '../../../util/parameter.ts'
import { largestF, listBounds, type PaperBounds, type ServerGroup } from '../byzsgd/assess.ts'
import { replicatedServer } from '../byzsgd/replicated-server.ts'
import { describeReplicated, readReplicatedRoles, roles, vectorTraffic } from '../byzsgd/replication.ts'
import { gradientWaitMs, liubeiWorker } from './liubei-worker.ts'

const paper: PaperBounds = {
  servers: { slope: 3, offset: 1 },
  workers: { slope: 2, offset: 1 },
  isSynchronous: true,
}

export const liubeiRow = protocolRow(
  "LiuBei: replicated servers, none of which need be trusted. A worker asks one server per round for its model, and filters out forged ones. Servers apply the rule to gradients, and every few rounds take the median of each other's models. The paper uses the rule mda and contract=meamed.",
  {
    servers: whole(1, 100, 4),
    serverF: wordOr('most', ['most'], whole(0, 100, 0)),
    gather: whole(1, 1_000_000, 10),
    window: onlyWith('filters', ['both', 'lipschitz'], whole(10, 100_000, 100)),
    warm: whole(0, 100_000, 0),
    filters: oneOf('both', 'models', 'lipschitz', 'none'),
    contract: oneOf('median', 'trmean', 'meamed'),
  },
  ({ servers, gather, window: coefficients, warm, filters, ...settings }) => {
    const serverF = settings.serverF === 'most' ? largestF(servers, paper.servers) : settings.serverF
    const contract = parseAgreementRule(settings.contract)
    /** Whether servers exchanged models at the end of the previous step. */
    const isAfterExchange = (step: Step) => step > 1 && (step - 1) % gather === 0
    /** Whether workers combine the models of all servers for this step. */
    const isFromAll = (step: Step) => isAfterExchange(step) || (step > 1 && step <= warm + 1)
    return {
      trainer: 'worker',
      servers: Array.from({ length: servers }, () => roles[0]),
      serverF,
      resultRole: roles[0],
      rules: ['rule'],
      data: 'own',
      // The Lipschitz filter compares gradients at two models. Momentum in the gradients would hide how fast they
      // change.
      momentum: 'step',
      assess: (plan) => assessIfSynchronous(plan, (plan) => assess(plan, { servers, serverF, contract })),
      describe: ({ dimension }) => describeReplicated(dimension),
      maxTraffic: ({ dimension }) => vectorTraffic(1, dimension),
      // The traffic of a step in which the filters reject no model.
      cost({ n, dimension }, step) {
        const toWorkers = step === 1 ? 0 : isFromAll(step) ? servers * n : n
        const amongServers = step % gather === 0 ? servers * (servers - 1) : 0
        return vectorTraffic(toWorkers + n * servers + amongServers, dimension)
      },
      run(mesh, learner, runOptions) {
        const { steps, n, f, rule } = runOptions
        const isPublished = (step: Step) => isFromAll(step) || step > steps
        const wait = requireSynchronous(runOptions.wait)
        const options = { ...runOptions, wait, serverF, gather, contract, isPublished }
        if (readReplicatedRoles(mesh).role === 'worker')
          return liubeiWorker(mesh, learner, { ...options, filters, coefficients, warm })
        return replicatedServer(mesh, learner, {
          ...options,
          gradientWait: { ...wait, deadlineMs: gradientWaitMs(servers, wait.deadlineMs) },
          gradientQuorum: Math.max(1, n - f),
          // A worker that misses the deadline counts as one of the f attackers. Otherwise n = 2f + 1 would not suffice.
          attackersAmong: (received) => (received >= rule.minimum(f) ? f : Math.max(0, f - (n - received))),
        })
      },
    }
  },
)

function assess(plan: ProtocolPlan, group: ServerGroup): Guarantee {
  const { n, f, policy } = plan
  // MeaMed averages the values nearest to the median, which can include a forged one just outside the honest range.
  const where = group.contract.text.startsWith('meamed') ? 'near, but not always in,' : 'in'
  const promise = `after every exchange among servers all models are ${where} the range of the honest servers' models; in between nothing is proven of models that pass the filters, because the paper's bound needs T = 1/(3 l eta) for an unknown l`
  return assessBounds({ n, f, policy, bounds: listBounds(plan, group, paper), promise, isProven: false })
}
