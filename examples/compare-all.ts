/**
 * Every protocol on one task: MNIST, twenty members that train, f = 1 and f = 4 (20 %), nobody attacking, IPM, ALIE and
 * equivocation. The number of steps is such that averaging without an attack reaches 0.93 in the same run.
 *
 *     npx node examples/compare-all.ts [directory for results]
 *
 * Result: Most robust protocols end near plain averaging without an attack. The default protocol trails because it gets
 * too few rounds, Kardam because of stale gradients, and LiuBei under IPM without its warm start. The run is too short
 * for ALIE to do harm.
 */
import { defineScenario, runComparison } from 'medoid/lab'

const steps = 42

/** Kardam sums eight gradients per update, mostly stale. It takes more steps to use as many gradients as the others. */
const ofSums = {
  steps: (steps * 20) / 8,
  learningRate: { kind: 'step', rate: 0.03, factor: 0.4, everySteps: 85 },
} as const

/** Robust local steps compute six gradients per round, so they need a sixth of the steps. */
const ofRounds = {
  steps: steps / 6,
  learningRate: { kind: 'step', rate: 3, factor: 0.4, everySteps: 6 },
} as const

/** DRACO's repetition code needs groups of 2f+1: 21 members form seven groups of 3, and 18 form two groups of 9. */
const groupsOf3 = 21
const groupsOf9 = 18

const systems = [
  { label: 'parameter server, average', agreement: { protocol: 'ps-average' } },
  { label: 'all-reduce', agreement: { protocol: 'allreduce' } },
  { label: 'gossip, average', agreement: { protocol: 'gossip-average' } },
  { label: 'local SGD', agreement: { protocol: 'local-sgd' } },
  { label: 'AggregaThor, Multi-Krum', agreement: { protocol: 'aggregathor', rule: 'multikrum' } },
  { label: 'AggregaThor, Bulyan', agreement: { protocol: 'aggregathor', rule: 'bulyan-multikrum' } },
  { label: 'Kardam', training: ofSums, agreement: { protocol: 'kardam:batch=8' } },
  { label: 'GuanYu, Multi-Krum', agreement: { protocol: 'guanyu', rule: 'multikrum' } },
  { label: 'ByzSGD, MDA', agreement: { protocol: 'byzsgd', rule: 'mda' } },
  { label: 'LiuBei, Multi-Krum', agreement: { protocol: 'liubei', rule: 'multikrum' } },
  { label: 'LiuBei, warm start', agreement: { protocol: 'liubei:warm=8', rule: 'multikrum' } },
  { label: 'DRACO, cyclic code', agreement: { protocol: 'draco:code=cyclic' } },
  { label: 'two servers, Multi-Krum', agreement: { protocol: 'two-server', rule: 'multikrum' } },
  { label: 'LEARN, MDA', agreement: { protocol: 'learn', rule: 'mda', modelRule: 'mda' } },
  { label: 'LEARN, NNM and trimmed mean', agreement: { protocol: 'learn', rule: 'nnm>trmean' } },
  { label: 'LEARN, ARC and CAF', agreement: { protocol: 'learn' } },
  { label: 'MoNNA', agreement: { protocol: 'monna' } },
  { label: 'RPEL', agreement: { protocol: 'rpel', modelRule: 'nnm>trmean' } },
  { label: 'ClippedGossip', agreement: { protocol: 'clipped-gossip' } },
  { label: 'CS+', agreement: { protocol: 'cs-plus' } },
  { label: 'GTS', agreement: { protocol: 'gts' } },
  { label: 'BTARD', agreement: { protocol: 'btard' } },
  { label: 'robust local steps', training: ofRounds, agreement: { protocol: 'local-steps:local=6' } },
] as const

export const scenario = defineScenario({
  name: 'Every protocol',
  defaults: 'plain',
  n: 20,
  attack: ['none', 'ipm', 'alie', 'equivocate'],
  task: { split: 'iid' },
  training: {
    steps,
    batch: 32,
    momentum: 0.8,
    learningRate: { kind: 'step', rate: 3, factor: 0.4, everySteps: 34 },
  },
  // Realistic timing: 100 Mbit/s per link, and 5 ms per computation. A step of the two-server protocol then takes
  // over a second, so the deadline is long enough that nobody is late.
  network: { latency: 'constant', latencyMs: 20, bytesPerSecond: 12_500_000 },
  workMs: 5,
  synchrony: { deadlineMs: 20_000 },
  evaluation: { everySteps: 20, members: 1 },
  // Plain averages and some other systems run outside their proofs here. The table marks them.
  outsideProof: true,
  backend: 'cpu',
  arms: [
    ...systems.map((system) => ({ ...system, f: [1, 4] })),
    { label: 'DRACO, repetition code', n: groupsOf3, f: 1, agreement: { protocol: 'draco' } },
    { label: 'DRACO, repetition code', n: groupsOf9, f: 4, agreement: { protocol: 'draco' } },
  ],
})

await runComparison(scenario, import.meta.url)
