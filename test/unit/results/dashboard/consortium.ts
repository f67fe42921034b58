/**
 * A made-up consortium for tests of the terminal and the page: 71 named members with f = 14, of which 66 only dial out.
 * Five were absent at the start, five attack, and three are late.
 */
import { daemonError } from '../../../../src/daemon/errors.ts'
import { withNames } from '../../../../src/daemon/membership/member-names.ts'
import { findingError } from '../../../../src/daemon/status/errors.ts'
import type { MemberStatus } from '../../../../src/results/dashboard/member-view.ts'
import type { DaemonReport, DaemonStatus } from '../../../../src/results/status/status.ts'
import { statusOf } from './sample-swarm.ts'

const cities = [
  ...[
    'Aachen',
    'Barcelona',
    'Cork',
    'Dresden',
    'Edinburgh',
    'Florence',
    'Gothenburg',
    'Heidelberg',
    'Innsbruck',
  ],
  ...['Jena', 'Krakow', 'Lisbon', 'Montpellier', 'Nijmegen', 'Oslo', 'Philadelphia', 'Quebec', 'Rotterdam'],
]
const kinds = ['General', 'University', 'Cancer Centre', 'Clinic']

export const siteNames = Array.from(
  { length: 71 },
  (_, i) => `${cities[i % cities.length]} ${kinds[Math.floor(i / cities.length)]}`,
)
const ids = siteNames.map((_, i) => `12D3KooW${`${i}`.padStart(44, 'x')}`)
const idOf = (position: number) => ids[position] ?? ''
const names = new Map(siteNames.map((name, i) => [idOf(i), name]))

/** The positions of the members that need attention. */
export const troubled = {
  attackers: [66, 67, 68, 69, 70],
  equivocators: [69, 70],
  absentAtStart: [10, 21, 32, 43, 54],
  absentThroughout: [10, 21, 32],
  late: [7, 29, 50],
}
export const lastRound = 60

function resultOf(position: number, step: number) {
  const progress = 1 - Math.exp(-step / (9 + (position % 5)))
  const best = position === 40 ? 0.55 : 0.78 + 0.06 * Math.sin(7 * position)
  return {
    step,
    accuracy: 0.1 + best * progress,
    loss: 2.4 - 2.5 * best * progress,
    samples: 80 + 9 * position,
  }
}

function memberOf(position: number, step: number): MemberStatus {
  const peer = idOf(position)
  const own = { peer, name: names.get(peer), role: 'peer', self: position === 0 }
  const history = (recent: string, ignored: number, missed: number) => ({
    ...{ recent: recent.slice(-Math.min(step, 30)), counted: step - ignored - missed, ignored },
    ...{ returns: 0, returnStep: 0 },
  })
  if (troubled.absentThroughout.includes(position))
    return {
      ...{ ...own, connected: false, lastHeardStep: 0, missed: step, missedBy: { away: step } },
      history: history('m'.repeat(30), 0, step),
    }
  const [attacks, isLate] = [troubled.attackers.includes(position), troubled.late.includes(position)]
  const missed = Math.min(step, isLate || troubled.absentAtStart.includes(position) ? 8 : 0)
  const relay = idOf(1 + (position % 4))
  const address = `/ip4/192.0.2.${1 + (position % 4)}/tcp/4001/p2p/${relay}`
  const link: Partial<MemberStatus> =
    position < 5
      ? {
          route: 'direct',
          addresses: [`/ip4/192.0.2.${position}/tcp/4001/p2p/${peer}`],
          bytesIn: step * 9e5,
          bytesOut: step * 4e5,
        }
      : { route: 'relayed', relay, addresses: [`${address}/p2p-circuit/p2p/${peer}`] }
  return {
    ...{
      ...own,
      connected: true,
      lastHeardStep: isLate ? step - 1 : step,
      missed,
      size: 400 + 37 * position,
    },
    ...(position > 0 && { ...link, transport: 'tcp', roundTripMs: 12 + position, loss: 0 }),
    ...(missed > 0 && { missedBy: isLate ? { slow: missed } : { away: missed } }),
    ...(!isLate && {
      influence: attacks
        ? { distance: 9.5, length: 10, weight: 0 }
        : { distance: 1 + 0.4 * Math.sin(3 * position), length: 1, weight: 1 / 60 },
    }),
    history: attacks
      ? history('i'.repeat(30), step, 0)
      : history(isLate ? 'ccccm'.repeat(6) : 'c'.repeat(30), 0, missed),
    ...(position > 0 && !attacks && { published: resultOf(position, step) }),
  }
}

function warningsAt(step: number): NonNullable<DaemonStatus['warnings']> {
  const findings = [
    ...troubled.attackers.map(idOf).map((member) => ({
      about: member,
      error: findingError({ code: 'FINDING_LEFT_OUT', member, ignored: step, steps: step }),
    })),
    ...troubled.equivocators.map(idOf).map((member) => ({
      about: member,
      error: findingError({ code: 'FINDING_ATTACKER', member, command: `medoid members remove ${member}` }),
    })),
  ]
  const misses = (step < lastRound ? [] : troubled.late).map(idOf).map((member) =>
    daemonError({
      code: 'DAEMON_MISSED_STEPS',
      member,
      missed: 8,
      steps: step,
      missedBy: { slow: 8 },
      advice: undefined,
    }),
  )
  return [
    ...findings.map(({ about, error: { code, message } }) => ({
      code,
      message: withNames(message, names),
      about,
    })),
    ...misses.map(({ code, message }) => ({ code, message: withNames(message, names) })),
  ]
}

/** Returns the founder's status after `step` rounds. After the last one, it has a record with 65 signers. */
export function consortiumAt(step: number, swarm: Partial<DaemonStatus['swarm']> = {}): DaemonReport {
  const sample = statusOf(0, step)
  const isDone = step === lastRound
  const unsigned = [...troubled.absentThroughout, ...troubled.equivocators, 68]
  return {
    ...sample,
    ...{ peer: idOf(0), names: Object.fromEntries(names), phase: isDone ? 'done' : 'learning' },
    swarm: { ...sample.swarm, name: 'glioma', n: 71, f: 14, steps: lastRound, ...swarm },
    standing: 'proven for n = 71 and f = 14',
    addresses: [`/ip4/192.0.2.0/tcp/4001/p2p/${idOf(0)}`],
    waitingFor: isDone ? [] : [...troubled.late, 11, 12].map(idOf),
    members: ids.map((_, position) => memberOf(position, step)),
    roster: {
      ...{ digest: 'f'.repeat(64), needed: 43, changes: [], proposals: [] },
      shares: Object.fromEntries(ids.map((peer, i) => [peer, i])),
      equivocators: troubled.equivocators.map(idOf),
    },
    faults: sample.faults.flatMap((fault) => troubled.equivocators.map((i) => ({ ...fault, peer: idOf(i) }))),
    warnings: warningsAt(step),
    evaluation: resultOf(0, step),
    attendance: {
      absentAtStart: troubled.absentAtStart.map(idOf),
      absentThroughout: troubled.absentThroughout.map(idOf),
      toleratedAttackers: 9,
    },
    ...(isDone && {
      modelPath: 'state/model.safetensors',
      record: {
        ...{ path: 'state/record.json', digest: 'a'.repeat(64), needed: 15 },
        signers: ids.filter((_, i) => !unsigned.includes(i)),
      },
    }),
    ...{ stepMs: [], seconds: 30 * step },
  }
}
