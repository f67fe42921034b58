/**
 * The messages of the DRACO protocol. The server sends its model to all workers under the tag `model/value`.
 * The workers answer with gradients, protected by one of two error-correcting codes:
 *
 *     code        tag             content
 *     repetition  gradient/vote   the SHA-256 hash of the sum of the worker's gradients
 *     repetition  gradient/sum    the sum itself, sent only on request
 *     cyclic      gradient/row    the encoded gradient, a complex vector: real parts, then imaginary parts
 */

import { f32, f64, fixedBytes } from '../../../messaging/codec.ts'
import type { AdaptiveDeadline } from '../../../messaging/deadlines/adaptive-deadline.ts'
import type {
  DescribeTag,
  Mesh,
  Milliseconds,
  PeerId,
  Step,
  Tag,
  TagDescription,
} from '../../../messaging/mesh.ts'
import { describeRendezvous } from '../../../protocols/rendezvous.ts'
import { onlyPeerWithRole, peersWithRole } from '../../../protocols/roles.ts'
import { sha256Bytes } from '../../../util/digest.ts'
import { abortable, withChildSignal } from '../../../util/signal.ts'
import type { DracoCode } from './assess.ts'

export const voteTag = (step: Step): Tag => ({ step, phase: 'gradient', kind: 'vote', round: 0 })
export const sumTag = (step: Step): Tag => ({ step, phase: 'gradient', kind: 'sum', round: 0 })
export const rowTag = (step: Step): Tag => ({ step, phase: 'gradient', kind: 'row', round: 0 })

export function describeDraco(dimension: number, { code }: { readonly code: DracoCode }): DescribeTag {
  const model: TagDescription = { maxBytes: 4 * dimension, codec: f32(dimension), audience: 'all' }
  const digest: TagDescription = {
    maxBytes: sha256Bytes,
    codec: fixedBytes(sha256Bytes),
    audience: 'recipients',
  }
  const sum: TagDescription = { ...model, audience: 'recipients' }
  const row: TagDescription = { maxBytes: 16 * dimension, codec: f64(2 * dimension), audience: 'recipients' }
  const answers: Readonly<Record<string, TagDescription>> =
    code === 'repetition' ? { vote: digest, sum } : { row }
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    if (round !== 0 || origin !== undefined || part !== undefined) return undefined
    if (phase === 'model' && kind === 'value') return model
    if (phase === 'gradient' && Object.hasOwn(answers, kind)) return answers[kind]
    return describeRendezvous(tag)
  }
}

export interface DracoRoles {
  readonly server: PeerId
  /** The workers, in the order of the member list. A worker's index here decides which batches it trains on. */
  readonly workers: readonly PeerId[]
}

export function readDracoRoles({ members }: Pick<Mesh, 'members'>): DracoRoles {
  return { server: onlyPeerWithRole(members, 'server'), workers: peersWithRole(members, 'worker') }
}

export interface GatherAnswersOptions {
  readonly workers: readonly PeerId[]
  readonly deadlineMs: Milliseconds
  /** If present, it decides when the wait ends, in place of `deadlineMs`. */
  readonly adaptive?: AdaptiveDeadline | undefined
  readonly onAnswer: (worker: number, payload: Uint8Array) => void
  /**
   * Returns whether the server can stop waiting. Called after each answer, whenever a member connects or disconnects,
   * and at the deadline. `silent` lists the indices of connected workers that have not answered.
   */
  readonly isEnough: (silent: readonly number[], isLate: boolean) => boolean
  readonly onWaiting?: ((silent: readonly PeerId[], isLate: boolean) => void) | undefined
  readonly signal: AbortSignal
}

export async function gatherAnswers(mesh: Mesh, tag: Tag, options: GatherAnswersOptions): Promise<void> {
  const { workers, deadlineMs, adaptive, onAnswer, isEnough, onWaiting } = options
  const positions = new Map(workers.map((peer, position) => [peer, position]))
  const answered = new Set<number>()
  let connected: ReadonlySet<PeerId> = new Set(workers)
  let isLate = false

  await withChildSignal(options.signal, async (signal) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    let isOver = false
    const setAwaited = adaptive?.watch(workers, mesh.clock, signal, () => {
      isOver = true
      resolve()
    })
    const check = () => {
      const silent = workers.flatMap((peer, i) => (!answered.has(i) && connected.has(peer) ? [i] : []))
      const awaited = silent.map((i) => workers[i] ?? '')
      const hasQuorum = isEnough(silent, true)
      if (hasQuorum) setAwaited?.(awaited).catch(reject)
      isOver = isEnough(silent, isLate && adaptive === undefined)
      if (isOver) return resolve()
      onWaiting?.(awaited, isLate && !hasQuorum)
    }
    const receiveAnswers = async () => {
      for await (const { from, payload } of mesh.listen(tag, { signal })) {
        if (isOver) return
        const worker = positions.get(from)
        if (worker === undefined) {
          mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_ROLE', tag })
          continue
        }
        answered.add(worker)
        onAnswer(worker, payload)
        check()
      }
    }
    const watchConnections = async () => {
      for await (const members of mesh.presence({ signal })) {
        if (isOver) return
        connected = members
        check()
      }
    }
    const waitForDeadline = async () => {
      await mesh.clock.sleep(adaptive?.stallMs ?? deadlineMs, { signal })
      if (signal.aborted || isOver) return
      isLate = true
      check()
    }
    for (const task of [receiveAnswers(), watchConnections(), waitForDeadline()]) task.catch(reject)
    await abortable(promise, signal)
  })
}
