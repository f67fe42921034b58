/**
 * The test cases of each protocol: its texts and the sizes at which its costs are checked. The first case is the
 * one recorded in test/fixtures/traces.
 *
 * After you add a protocol's case:
 * 1. Record its first step with `WRITE_TRACES=1 npx node --test test/unit/protocols/protocols.test.ts`, and read the
 *    new trace. If its row has `momentum: 'step'`, add its name to the list in that test.
 * 2. If its members can return after a restart, set `recovery` in its row, and add a small swarm to `returningSwarms`
 *    in test/virtual/schedule.ts. Otherwise name it in the description of `deadlineMs` in src/settings/agreement.ts.
 */
import { maxExactParameters } from '../../../src/gar/kernels/quantisation.ts'
import { constant } from '../../../src/lab/simulator/links.ts'
import type { ProtocolSwarm } from './protocol-swarm.ts'

export interface ProtocolCase {
  /** At least one text. The first is the protocol with its defaults. */
  readonly texts: readonly [string, ...string[]]
  /** At least three different n. The first is the smallest, and is used for the trace. */
  readonly sizes: readonly [
    Pick<ProtocolSwarm, 'n' | 'f'>,
    Pick<ProtocolSwarm, 'n' | 'f'>,
    Pick<ProtocolSwarm, 'n' | 'f'>,
  ]
  readonly settings?: Partial<ProtocolSwarm>
  readonly steps?: number
}

/** Only a large model is quantised, so a protocol that names its `bits` gets one. */
export const modelFor = (text: string): Partial<ProtocolSwarm> =>
  text.includes('bits=') ? { dimension: maxExactParameters + 1 } : {}

/** In the first size each peer has four neighbours among the five others. */
const gossipSizes = [
  { n: 6, f: 1 },
  { n: 9, f: 1 },
  { n: 12, f: 2 },
] as const

export const protocolCases: Readonly<Record<string, ProtocolCase>> = {
  learn: {
    texts: ['learn'],
    sizes: [
      { n: 4, f: 1 },
      { n: 7, f: 2 },
      { n: 10, f: 3 },
    ],
  },
  'local-steps': {
    texts: ['local-steps', 'local-steps:local=3,bits=1', 'local-steps:local=1,bits=8,every=2'],
    sizes: [
      { n: 4, f: 1 },
      { n: 7, f: 2 },
      { n: 10, f: 3 },
    ],
    settings: { rule: 'arc>caf' },
  },
  aggregathor: {
    // Six coordinates in chunks of two make three chunks. Without losses all fill policies send the same messages.
    texts: ['aggregathor', 'aggregathor:lossy=yes,chunk=8', 'aggregathor:lossy=yes,fill=stale,chunk=16'],
    sizes: [
      { n: 5, f: 1 },
      { n: 7, f: 1 },
      { n: 9, f: 3 },
    ],
    settings: { rule: 'multikrum' },
  },
  draco: {
    texts: ['draco', 'draco:code=cyclic'],
    // Multiples of 2f+1, as the repetition code requires.
    sizes: [
      { n: 3, f: 1 },
      { n: 9, f: 1 },
      { n: 15, f: 2 },
    ],
  },
  'two-server': {
    texts: ['two-server', 'two-server:checksRange=false'],
    sizes: [
      { n: 5, f: 1 },
      { n: 7, f: 2 },
      { n: 12, f: 4 },
    ],
    settings: { rule: 'multikrum' },
  },
  byzsgd: {
    texts: ['byzsgd', 'byzsgd:gather=3', 'byzsgd:servers=6,contract=trmean'],
    sizes: [
      { n: 4, f: 1 },
      { n: 7, f: 2 },
      { n: 10, f: 3 },
    ],
  },
  guanyu: {
    texts: ['guanyu'],
    sizes: [
      { n: 6, f: 1 },
      { n: 9, f: 2 },
      { n: 12, f: 3 },
    ],
  },
  liubei: {
    texts: ['liubei', 'liubei:gather=3', 'liubei:gather=1'],
    sizes: [
      { n: 3, f: 1 },
      { n: 5, f: 2 },
      { n: 8, f: 2 },
    ],
    // In these first steps a worker has fewer coefficients than there are servers, so its Lipschitz filter rejects
    // nothing.
    steps: 5,
  },
  monna: {
    texts: ['monna', 'monna:pre=nnm'],
    sizes: [
      { n: 4, f: 1 },
      { n: 7, f: 2 },
      { n: 11, f: 1 },
    ],
  },
  rpel: {
    texts: ['rpel', 'rpel:pulls=5,horizon=10'],
    sizes: [
      { n: 4, f: 1 },
      { n: 9, f: 2 },
      { n: 14, f: 1 },
    ],
    settings: { modelRule: 'nnm>trmean' },
  },
  btard: {
    texts: ['btard', 'btard:validators=2,tau=0.5'],
    sizes: [
      { n: 5, f: 1 },
      { n: 7, f: 1 },
      { n: 10, f: 2 },
    ],
    settings: { noise: 0.1 },
  },
  'ps-average': {
    texts: ['ps-average'],
    sizes: [
      { n: 3, f: 0 },
      { n: 5, f: 0 },
      { n: 8, f: 0 },
    ],
  },
  'gossip-average': {
    texts: ['gossip-average', 'gossip-average:graph=ring', 'gossip-average:graph=random,degree=3,seed=2'],
    sizes: [
      { n: 4, f: 0 },
      { n: 6, f: 0 },
      { n: 9, f: 0 },
    ],
  },
  allreduce: {
    texts: ['allreduce', 'allreduce:shape=butterfly'],
    // Six coordinates in parts of two, in uneven parts, and in parts of which some are empty.
    sizes: [
      { n: 3, f: 0 },
      { n: 4, f: 0 },
      { n: 8, f: 0 },
    ],
  },
  'local-sgd': {
    texts: ['local-sgd', 'local-sgd:local=2'],
    // Members always average after the last step, so it must be a multiple of both periods.
    sizes: [
      { n: 3, f: 0 },
      { n: 5, f: 0 },
      { n: 8, f: 0 },
    ],
    steps: 8,
  },
  'clipped-gossip': {
    texts: ['clipped-gossip', 'clipped-gossip:graph=ring'],
    sizes: gossipSizes,
  },
  'cs-plus': {
    texts: ['cs-plus', 'cs-plus:graph=torus,liars=1', 'cs-plus:graph=complete'],
    sizes: gossipSizes,
  },
  gts: {
    texts: ['gts', 'gts:degree=5,seed=3'],
    sizes: gossipSizes,
  },
  kardam: {
    texts: ['kardam', 'kardam:dampening=inverse'],
    sizes: [
      { n: 4, f: 1 },
      { n: 7, f: 2 },
      { n: 10, f: 3 },
    ],
    // The server is slower than a message to a worker and back, so all workers answer every model.
    settings: { workMs: (member) => constant(member === 0 ? 50 : 0) },
  },
}
