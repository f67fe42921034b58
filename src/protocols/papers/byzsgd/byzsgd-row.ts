import { type Guarantee, minVectors } from '../../../agreement/guard.ts'
import { parseAgreementRule } from '../../../agreement/rule.ts'
import { proofsOf } from '../../../gar/pipeline.ts'
import { assessBounds, assessUnlessReliable, requireNotReliable } from '../../../protocols/guard.ts'
import { type Protocol, type ProtocolPlan, protocolRow } from '../../../protocols/protocol.ts'
import { oneOf, whole, wordOr } from '../../../util/parameter.ts'
import { largestF, listBounds, type PaperBounds, type ServerGroup, serverContraction } from './assess.ts'
import { byzsgdWorker } from './byzsgd-worker.ts'
import { replicatedServer } from './replicated-server.ts'
import { describeReplicated, readReplicatedRoles, roles, vectorTraffic } from './replication.ts'

export const byzsgdRow = protocolRow(
  "ByzSGD: replicated servers, none of which need be trusted. Workers take the median of the servers' models. Servers apply the rule to gradients, and every few rounds take the median of each other's models. The paper's rule is mda.",
  {
    servers: whole(1, 100, 5),
    serverF: wordOr('most', ['most'], whole(0, 100, 0)),
    gather: whole(1, 1_000_000, 1),
    contract: oneOf('median', 'trmean'),
  },
  (settings) =>
    byzsgdProtocol({
      ...settings,
      paper: { servers: { slope: 3, offset: 2 }, workers: { slope: 3, offset: 1 } },
    }),
)

export const guanyuRow = protocolRow(
  "GuanYu, the first version of ByzSGD: servers exchange models in every round, and tolerating as many attackers takes more servers and workers. The paper's rule is multikrum.",
  {
    servers: whole(1, 100, 6),
    serverF: wordOr('most', ['most'], whole(0, 100, 0)),
    contract: oneOf('median', 'trmean'),
  },
  (settings) =>
    byzsgdProtocol({
      ...settings,
      gather: 1,
      paper: { servers: { slope: 3, offset: 3 }, workers: { slope: 3, offset: 3 } },
    }),
  { page: 'byzsgd' },
)

interface ByzsgdSettings {
  readonly servers: number
  /** The bound on Byzantine servers. `most` stands for the largest number that the paper allows. */
  readonly serverF: number | 'most'
  /** The servers exchange their models once in this many steps (T in the paper). */
  readonly gather: number
  readonly contract: 'median' | 'trmean'
  readonly paper: Omit<PaperBounds, 'isSynchronous'>
}

function byzsgdProtocol({ servers, gather, paper, ...settings }: ByzsgdSettings): Omit<Protocol, 'text'> {
  const serverF = settings.serverF === 'most' ? largestF(servers, paper.servers) : settings.serverF
  const contract = parseAgreementRule(settings.contract)
  return {
    trainer: 'worker',
    servers: Array.from({ length: servers }, () => roles[0]),
    serverF,
    resultRole: roles[0],
    recovery: { kind: 'handover' },
    rules: ['rule'],
    data: 'own',
    assess: (plan) =>
      assessUnlessReliable(plan, (plan) => assess(plan, { servers, serverF, contract }, paper)),
    describe: ({ dimension }) => describeReplicated(dimension),
    maxTraffic: ({ dimension }) => vectorTraffic(1, dimension),
    cost({ n, dimension }, step) {
      const amongServers = step % gather === 0 ? servers * (servers - 1) : 0
      return vectorTraffic(servers * n + n * servers + amongServers, dimension)
    },
    run(mesh, learner, runOptions) {
      const wait = requireNotReliable(runOptions.wait)
      const options = { ...runOptions, wait, serverF, gather, contract }
      if (readReplicatedRoles(mesh).role === 'worker') return byzsgdWorker(mesh, learner, options)
      return replicatedServer(mesh, learner, {
        ...options,
        gradientWait: wait,
        gradientQuorum: minVectors(options),
        attackersAmong: () => options.f,
        isPublished: () => true,
      })
    },
  }
}

function assess(plan: ProtocolPlan, group: ServerGroup, paper: ByzsgdSettings['paper']): Guarantee {
  const { n, f, policy } = plan
  const contraction = serverContraction(group)
  const bounds = listBounds(plan, group, { ...paper, isSynchronous: false })
  if (contraction !== undefined) bounds.push(contraction.bound)
  const isBounded = proofsOf(plan.rule, f).boundedInfluence === true
  const promise = [
    contraction === undefined
      ? "by the paper's theorem, which was not derived here, servers that take medians come together if deliveries are random; an adversary that schedules them can keep servers apart (contract=trmean prevents this, from 5 f_s+1 servers on)"
      : `each exchange among servers leaves at most ${contraction.factor.toFixed(3)} of the range of a coordinate of their models, in any order of delivery (src/agreement/PROOFS.md 2)`,
    ...(isBounded
      ? []
      : [`no bound is known here on how far f attackers move ${plan.rule.text} on gradients`]),
  ].join('; ')
  return assessBounds({ n, f, policy, bounds, promise, isProven: contraction !== undefined && isBounded })
}
