/** Recognises a stall that no waiting can end, so that a rehearsal does not hang. */
import { isViolation, spoilsMessage } from '../../messaging/fault.ts'
import type { DaemonStatus } from '../../results/status/status.ts'

type Stall = Pick<DaemonStatus, 'stalled' | 'waitingFor' | 'faults'> & {
  readonly swarm: { readonly f: number }
}

/** With f = 0 a round needs every update, and an invalid one is never replaced. A slow member may still answer. */
export const isStalledForGood = ({ swarm, stalled, waitingFor, faults }: Stall, by: string): boolean =>
  swarm.f === 0 &&
  stalled &&
  waitingFor.includes(by) &&
  faults.some(({ peer, code }) => peer === by && isViolation(code) && spoilsMessage(code))

export const endlessStallReason =
  'Its update was invalid, and a swarm with f = 0 waits for a valid one for ever. To survive this attack, use a swarm with f = 1 or more.'
