/** Asks members the same question again and again, until their answers settle it. */
import type { Clock, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import { firstPauseMs } from '../limits/requests.ts'
import { answerOf, type CallResult } from '../membership/json-call.ts'

export interface Poll<Answer, Result> {
  readonly peers: readonly PeerId[]
  /** A failed or refused call is repeated, and leaves the member's last answer as it is. */
  readonly ask: (peer: PeerId) => Promise<CallResult<Answer>>
  /** Whether a member with this answer need not be asked again. */
  readonly isFinal: (answer: Answer) => boolean
  /**
   * Gets the latest answer of each member, after each answer and at intervals. Returns undefined to go on. It must not
   * wait for ever for the last f members, whose calls may always fail.
   */
  readonly decide: (answers: ReadonlyMap<PeerId, Answer>, waitedMs: Milliseconds) => Result | undefined
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** A pause is this share of the wait so far, so polling adds little to a wait of any length. */
const pauseShare = 1 / 8
const longestPauseMs: Milliseconds = 5_000

export function pollMembers<Answer, Result>(poll: Poll<Answer, Result>): Promise<Result> {
  const { peers, ask, isFinal, decide, clock } = poll
  const startedAt = clock.now()
  const answers = new Map<PeerId, Answer>()
  const due = new Set(peers)
  const waitedMs = () => clock.now() - startedAt
  return withChildSignal(poll.signal, async (signal) => {
    let decided = Promise.withResolvers<void>()
    let result = decide(answers, 0)
    const askOnce = async (peer: PeerId) => {
      due.delete(peer)
      const answer = answerOf(await ask(peer))
      if (answer === undefined || !isFinal(answer)) due.add(peer)
      if (answer === undefined || signal.aborted) return
      answers.set(peer, answer)
      result ??= decide(answers, waitedMs())
      if (result !== undefined) decided.resolve()
    }
    while (result === undefined) {
      decided = Promise.withResolvers()
      for (const peer of [...due]) void askOnce(peer)
      const pauseMs = Math.min(firstPauseMs + pauseShare * waitedMs(), longestPauseMs)
      await Promise.race([decided.promise, clock.sleep(pauseMs, { signal })])
      signal.throwIfAborted()
      result ??= decide(answers, waitedMs())
    }
    return result
  })
}
