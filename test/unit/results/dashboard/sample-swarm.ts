/** A made-up swarm for tests of the page: seven peers, of which the last two attack. */

import type { WatchedPeer } from '../../../../src/results/status/run-content.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'

const ids = Array.from({ length: 7 }, (_, i) => `12D3KooWSample${i + 1}`)
const attacks = new Map([
  [5, 'ipm:tau=10'],
  [6, 'equivocate'],
])

/** Returns the status of all seven peers after `step` steps of 180. */
export function sampleSwarm(step: number, change: Partial<DaemonStatus> = {}): WatchedPeer[] {
  return ids.map((_, i) => ({ name: `peer ${i + 1}`, status: { ...statusOf(i, step), ...change } }))
}

/** Returns the status of the peer at `position`, counted from 0. */
export function statusOf(position: number, step: number): DaemonStatus {
  const attack = attacks.get(position)
  const progress = 1 - Math.exp(-step / (30 + 2 * position))
  return {
    pid: 1000 + position,
    peer: ids[position] ?? '',
    role: 'peer',
    addresses: [],
    phase: step === 180 ? 'done' : 'learning',
    swarm: {
      ...{ id: 'sample', name: 'demo', n: 7, f: 2, servers: [], steps: 180, model: 'mlp' },
      ...{ protocol: 'learn', profile: 'practical', rule: 'nnm>trmean', modelRule: 'trmean' },
      combines: [
        { phase: 'gradient', rule: 'nnm>trmean' },
        { phase: 'model', rule: 'trmean' },
      ],
    },
    standing: 'proven for n = 7 and f = 2',
    outsideProof: false,
    ...(attack === undefined ? {} : { attack }),
    backend: 'cpu',
    step,
    doing: 'exchanging gradients',
    waitingFor: [],
    stalled: false,
    members: ids.map((peer, i) => ({
      ...{ peer, role: 'peer', self: i === position, connected: true, lastHeardStep: step, missed: 0 },
      influence: { distance: attacks.has(i) ? 4 + 9 * (i - 5) : 0.8 + 0.1 * i },
      history: {
        ...(attacks.has(i)
          ? { recent: 'iiiiciii', counted: 1, ignored: 7 }
          : { recent: 'ccccccci', counted: 7, ignored: 1 }),
        ...{ returns: 0, returnStep: 0 },
      },
    })),
    times: { compute: 5200, network: 1900, rule: 400, waiting: 2500 },
    unprovenRounds: 0,
    fallbackRounds: 0,
    refusedSteps: 0,
    measuredAgreements: 0,
    unshrunkAgreements: 0,
    faults:
      attacks.has(position) || step === 0
        ? []
        : [
            {
              peer: ids[6] ?? '',
              code: 'MESH_EQUIVOCATION',
              message: 'sent two different messages under one tag',
              count: step,
              evidence: 'first in round 1, in its message 1/gradient/value/0',
            },
          ],
    evaluation: { step, accuracy: 0.1 + 0.85 * progress, loss: 2.3 * (1 - progress) + 0.15, samples: 10_000 },
    bytesIn: step * 4e6,
    bytesOut: step * 4e6,
    rssBytes: 3.1e8,
  }
}
