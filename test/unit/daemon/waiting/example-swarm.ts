/** The view of member a in a swarm of a to d, with f = 1. */
import { WaitWarnings } from '../../../../src/daemon/waiting/wait-warnings.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { Patience, type WorkClaim } from '../../../../src/messaging/deadlines/patience.ts'
import type { Wait } from '../../../../src/messaging/waiting/round-wait.ts'
import { type LogFields, silentLog } from '../../../../src/util/log.ts'
import { L, X } from '../../messaging/waiting/example-times.ts'

export const members = [...'abcd']
export const usualSize = 100

export type Claims = Readonly<Record<string, Partial<WorkClaim>>>

export function patienceWith(claims: Claims): Patience {
  const claimOf = (peer: string) => ({ size: usualSize, isWorking: true, voteMs: null, ...claims[peer] })
  const patience = new Patience({
    self: 'a',
    clock: new VirtualClock().forMember(0),
    roster: () => ({ members, f: 1 }),
    ownClaim: () => claimOf('a'),
  })
  for (const peer of 'bcd') patience.hear(peer, claimOf(peer))
  return patience
}

/** A wait for the commitment of d, after a reveal at 0. */
export const waitForD: Wait = {
  is: 'wait',
  why: 'commitments',
  peers: ['d'],
  until: X + L,
  lateSince: X,
  dueAt: X + L,
  endsBy: X + L,
  quorum: 3,
  hasQuorum: true,
  isStalled: false,
}

export function recordedWarnings(sizes: Patience) {
  /** The code of each line, or `info`. */
  const logged: string[] = []
  const messages: string[] = []
  const kept: string[] = []
  const record = (message: string, fields?: LogFields) => {
    logged.push(fields?.code ?? 'info')
    messages.push(message)
  }
  const log = { ...silentLog, info: record, warn: record }
  const warnings = new WaitWarnings({ sizes, votes: () => 3, keep: ({ code }) => kept.push(code), log })
  return { warnings, logged, messages, kept }
}
