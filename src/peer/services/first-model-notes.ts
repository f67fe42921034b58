/**
 * Members with a program's own learner tell each other which initial model they have. Its digest is not among the signed
 * settings, because that would change the id of a swarm whose settings are unchanged.
 *
 *     {}                                    the sender has not chosen yet
 *     {"source":"founder","digest":"..."}   it has the founder's initial model
 *     {"source":"own","digest":"..."}       it keeps its own weights. The digest is absent once its run has begun
 */
import * as z from 'zod'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import type { Host } from '../host/host.ts'
import { firstPauseMs, lastPauseMs } from '../limits/requests.ts'
import { call } from '../membership/json-call.ts'
import { digestSchema } from '../membership/swarm-document.ts'
import { type Sharing, shareWithMembers } from './share-with-members.ts'

export const firstModelNoteSchema = z.object({
  source: z.enum(['founder', 'own']).optional(),
  digest: digestSchema.optional(),
})
export type FirstModelNote = z.infer<typeof firstModelNoteSchema>

const protocol = {
  name: 'first-model',
  request: firstModelNoteSchema,
  answer: firstModelNoteSchema,
  maxBytes: 256,
} as const

export interface FirstModelQuery {
  readonly founder: PeerId
  /** The other members. */
  readonly others: readonly PeerId[]
  readonly maxAttackers: number
  readonly timeoutMs: Milliseconds
  readonly signal: AbortSignal
}

export class FirstModelNotes {
  readonly #host: Host
  readonly #sharing: Sharing
  readonly #heard = new Map<PeerId, FirstModelNote>()
  readonly #onDifference: (member: PeerId) => void
  #own: FirstModelNote = {}

  /** @param onDifference called with a member that starts from other weights than this one */
  constructor(host: Host, onDifference: (member: PeerId) => void) {
    this.#host = host
    this.#onDifference = onDifference
    this.#sharing = shareWithMembers(host, protocol, {
      valueFor: () => this.#own,
      onValue: (peer, note) => this.#hear(peer, note),
    })
  }

  /** A founder must call this before it admits anybody. So a founder that lacks the protocol will never have it. */
  serve(): Promise<void> {
    return this.#sharing.serve()
  }

  get own(): FirstModelNote {
    return this.#own
  }

  /** Answers with `note` from now on. */
  choose(note: FirstModelNote): void {
    this.#own = note
    for (const [peer, theirs] of this.#heard) this.#hear(peer, theirs)
  }

  /** Tells all members this one's choice, and learns theirs. */
  compare(): void {
    this.#sharing.changed()
  }

  /**
   * Returns the digest of the founder's initial model, as the founder or f + 1 other members state it. Returns undefined
   * if they have none, or do not answer in time.
   */
  async askForDigest(query: FirstModelQuery): Promise<string | undefined> {
    const { founder, others, timeoutMs } = query
    if (others.length === 0) return undefined
    return withChildSignal(query.signal, async (signal) => {
      const { promise, resolve } = Promise.withResolvers<FirstModelNote>()
      const keepAsking = async (peer: PeerId) => {
        for (let pauseMs = firstPauseMs; !signal.aborted; pauseMs = Math.min(2 * pauseMs, lastPauseMs)) {
          // The founder's answer is usually enough, so the others are not asked at first.
          if (peer === founder || pauseMs > firstPauseMs) await this.#ask(peer, founder)
          const trusted = this.#trustedNote(query)
          if (trusted !== undefined) return resolve(trusted)
          await systemClock.sleep(pauseMs, { signal })
        }
      }
      for (const peer of others) void keepAsking(peer)
      const isLate = systemClock.sleep(timeoutMs, { signal }).then(() => undefined)
      const note = await abortable(Promise.race([promise, isLate]), signal)
      return note?.source === 'founder' ? note.digest : undefined
    })
  }

  async #ask(peer: PeerId, founder: PeerId): Promise<void> {
    const result = await call(this.#host.links.connection(peer), protocol, this.#own)
    if (result.kind === 'answered') return this.#hear(peer, result.answer)
    // A member without a learner of its own has no notes. Such members must not outvote a founder that is yet to answer.
    const counts = peer === founder || this.#host.self === founder
    if (counts && result.kind === 'unsupported') this.#hear(peer, { source: 'own' })
  }

  #trustedNote({ founder, others, maxAttackers }: FirstModelQuery): FirstModelNote | undefined {
    const ofFounder = this.#heard.get(founder)
    if (ofFounder?.source !== undefined) return ofFounder
    const chosen = others.flatMap((peer) => this.#heard.get(peer) ?? []).filter(({ source }) => source)
    const alike = Map.groupBy(chosen, ({ source, digest }) => (source === 'founder' ? digest : source))
    return [...alike.values()].find((notes) => notes.length > maxAttackers)?.[0]
  }

  #hear(peer: PeerId, note: FirstModelNote): void {
    this.#heard.set(peer, note)
    const { digest } = this.#own
    if (digest !== undefined && note.digest !== undefined && note.digest !== digest) this.#onDifference(peer)
  }
}
