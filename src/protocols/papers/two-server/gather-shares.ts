/**
 * Decides which workers take part in a step. Each worker splits its vector into two secret shares, one for each server,
 * and takes part only if both arrive. The second server tells the first which shares it has received. The first server
 * alone decides when to stop waiting, so the servers cannot disagree.
 */
import type { Attendance } from '../../../messaging/deadlines/attendance.ts'
import type { Milliseconds, PeerId } from '../../../messaging/mesh.ts'
import { merge } from '../../../util/channel.ts'
import { abortable, withChildSignal } from '../../../util/signal.ts'
import type { StepChannel } from './step-channel.ts'

export interface TwoServerWait {
  /** How long to wait for the workers. Must cover a worker's computation and two message delays. */
  readonly deadlineMs: Milliseconds
  readonly attendance: Attendance
}

export interface GatherSharesOptions extends TwoServerWait {
  readonly from: readonly PeerId[]
  /** The number of workers that a step needs. If fewer have delivered by the deadline, the wait continues. */
  readonly quorum: number
  readonly onWaiting?: (waitingFor: readonly PeerId[], stalled: boolean) => void
}

export async function gatherShares(
  channel: StepChannel,
  phase: 'share' | 'check',
  { from: candidates, quorum, deadlineMs, attendance, onWaiting }: GatherSharesOptions,
): Promise<ReadonlyMap<PeerId, Uint8Array>> {
  const { mesh, roles, signal: parent } = channel.context
  const seeds = new Map<PeerId, Uint8Array>()
  const confirmed = new Set<PeerId>()
  let connected: ReadonlySet<PeerId> = new Set(candidates)
  let isLate = false
  const isComplete = (peer: PeerId) => seeds.has(peer) && confirmed.has(peer)
  const waitingFor = () =>
    candidates.filter((peer) => !isComplete(peer) && connected.has(peer) && attendance.isWaitedFor(peer))

  await withChildSignal(parent, async (signal) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const check = () => {
      const count = candidates.filter(isComplete).length
      if (count >= quorum && (isLate || waitingFor().length === 0)) resolve()
      else onWaiting?.(waitingFor(), isLate)
    }
    const receive = async () => {
      const deliveries = ['seed', 'have'].map((kind) =>
        mesh.listen({ step: channel.step, phase, kind, round: 0 }, { signal }),
      )
      for await (const { from, tag, payload } of merge(deliveries, signal)) {
        const isSeed = tag.kind === 'seed'
        const worker = isSeed ? from : roles.workers[tag.part ?? 0]
        const isAllowed = isSeed ? roles.workers.includes(from) : from === roles.second
        if (!isAllowed || worker === undefined) {
          mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_ROLE', tag })
          continue
        }
        if (isSeed) seeds.set(worker, payload)
        else confirmed.add(worker)
        check()
      }
    }
    const watchConnections = async () => {
      for await (const members of mesh.presence({ signal })) {
        connected = members
        check()
      }
    }
    const waitForDeadline = async () => {
      await mesh.clock.sleep(deadlineMs, { signal })
      if (signal.aborted) return
      isLate = true
      check()
    }
    for (const task of [receive(), watchConnections(), waitForDeadline()]) task.catch(reject)
    await abortable(promise, signal)
  })
  for (const peer of candidates)
    isComplete(peer) ? attendance.recordReceived(peer) : attendance.recordMissed(peer)
  return new Map(candidates.filter(isComplete).map((peer) => [peer, seeds.get(peer) as Uint8Array]))
}

/**
 * Runs at the second server until `signal` aborts. Puts each worker's secret share into `stored`, and tells the first
 * server that the share has arrived.
 */
export async function storeShares(
  channel: StepChannel,
  phase: 'share' | 'check',
  stored: Map<PeerId, Uint8Array>,
  signal: AbortSignal,
): Promise<never> {
  const { mesh, roles } = channel.context
  const tag = channel.tag(phase, 'rest')
  for await (const { from, payload } of mesh.listen(tag, { signal })) {
    const worker = roles.workers.indexOf(from)
    if (worker < 0) mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_ROLE', tag })
    else {
      stored.set(from, payload)
      await channel.send(channel.tag(phase, 'have', worker), Uint8Array.of(1), roles.first)
    }
  }
  throw signal.reason
}
