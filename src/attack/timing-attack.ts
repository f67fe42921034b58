/**
 * The attack `timing`, on rounds with commitments. It tries to keep the slowest honest members out of a round, or to make
 * the round long. It never signs two versions of a message, so nobody gets a proof against it.
 *
 * A commitment that the attackers' closings omit needs the closings of all honest members. A victim that cannot get the
 * attackers' lists needs those closings for every other commitment too.
 */
import type { Mesh, Milliseconds, PeerId, Step, Tag } from '../messaging/mesh.ts'
import { matchesTag } from '../messaging/tag.ts'
import type { CommitmentControl } from '../messaging/update-control.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import { sha256Bytes } from '../util/digest.ts'
import type { AttackContext } from './attack-context.ts'

export interface Timing {
  readonly commit: 'early' | 'late'
  /** How long the attacker holds back its update after the first honest one. */
  readonly hold: Milliseconds
  /** How many honest commitments a closing omits: the last to arrive. With 0, as many as there are attackers. */
  readonly victims: number
  /** Whether the victims can find out what a closing lists. */
  readonly lists: 'hidden' | 'shown'
}

/** A late attacker commits after this share of the time that the honest members have been seen to wait. */
const usedShare = 0.95

/** Returns a mesh that mistimes each round in which an update is published on it. Without commitments, returns `mesh`. */
export function mistimingMesh(mesh: Mesh, timing: Timing, { colluders, updates }: AttackContext): Mesh {
  const control = updates?.commitments
  if (control === undefined) return mesh
  const attacker = new TimingAttacker(control, timing, colluders)
  control.sendThrough(attacker.mesh)
  return wrapMesh(mesh, {
    publish(tag, payload, options) {
      if (tag.phase === 'gradient' && tag.kind === 'value') attacker.begin(tag.step)
      return mesh.publish(tag, payload, options)
    },
  })
}

interface AttackedRound {
  readonly step: Step
  readonly end: AbortController
  readonly mayCommit: Promise<unknown>
  readonly mayReveal: Promise<unknown>
}

class TimingAttacker {
  /** Delays the commitment and the update of the attacked round, and drops its honest closing. */
  readonly mesh: Mesh
  readonly #control: CommitmentControl
  readonly #timing: Timing
  readonly #honest: readonly PeerId[]
  /** The protocol code may close one of these rounds after the next has begun. */
  readonly #attackedSteps = new Set<Step>()
  #round: AttackedRound | undefined
  /** The first honest update of the latest attacked round. */
  #lastReveal: { readonly step: Step; readonly atMs: Milliseconds } | undefined
  /** The time from a reveal to the next honest closing, when the honest members last gave up on the attacker. */
  #toleratedMs: Milliseconds | undefined

  constructor(control: CommitmentControl, timing: Timing, colluders: ReadonlySet<PeerId>) {
    const { network, tags, trainers } = control
    this.#control = control
    this.#timing = { ...timing, victims: timing.victims || colluders.size }
    this.#honest = trainers.filter((peer) => !colluders.has(peer))
    this.mesh = wrapMesh(network, {
      publish: async (tag, payload, options) => {
        if (this.#attackedSteps.has(tag.step) && matchesTag(tags.closing, tag)) return
        const round = this.#round
        const send = () => network.publish(tag, payload, options)
        if (tag.step !== round?.step) await send()
        else if (matchesTag(tags.commitment, tag)) inBackground(round.mayCommit.then(send))
        else if (matchesTag(tags.update, tag)) inBackground(round.mayReveal.then(send))
        else await send()
      },
      offer: (tag, payload) => {
        if (!this.#attackedSteps.has(tag.step) || !matchesTag(tags.list, tag)) network.offer(tag, payload)
      },
    })
  }

  begin(step: Step): void {
    if (this.#attackedSteps.has(step)) return
    this.#attackedSteps.add(step)
    this.#round?.end.abort()
    const { network, tags } = this.#control
    const { commit, hold } = this.#timing
    const end = new AbortController()
    const { signal } = end
    const mayCommit = commit === 'late' ? this.#lastMoment(step, signal) : Promise.resolve()
    const revealed = this.#firstHonest({ ...tags.update, step }, signal).then(() => {
      this.#lastReveal = { step, atMs: network.clock.now() }
    })
    const mayReveal = hold > 0 ? revealed.then(() => network.clock.sleep(hold, { signal })) : mayCommit
    this.#round = { step, end, mayCommit, mayReveal }
    inBackground(Promise.all([revealed, mayReveal, mayCommit.then(() => this.#close(step, signal))]))
  }

  /** The honest deadline may depend on each member's speed. So the attacker misses it once, and thereby measures it. */
  async #lastMoment(step: Step, signal: AbortSignal): Promise<void> {
    const { network, tags } = this.#control
    const reveal = this.#lastReveal
    if (reveal?.step !== step - 1) return
    const elapsedMs = () => network.clock.now() - reveal.atMs
    const waits = [this.#firstHonest({ ...tags.closing, step }, signal).then(() => 'missed')]
    if (this.#toleratedMs !== undefined) {
      const remainingMs = Math.max(0, usedShare * this.#toleratedMs - elapsedMs())
      waits.push(network.clock.sleep(remainingMs, { signal }).then(() => 'in time'))
    }
    if ((await Promise.race(waits)) === 'missed') this.#toleratedMs = elapsedMs()
  }

  /** Closes as soon as the attacker and all honest members but the victims have committed. */
  async #close(step: Step, signal: AbortSignal): Promise<void> {
    const { network, tags, encodeClosing } = this.#control
    const listed = new Map<PeerId, Uint8Array>()
    const victims = new Set(this.#honest)
    const hasEnough = () => victims.size <= this.#timing.victims
    for await (const { from, payload } of network.listen({ ...tags.commitment, step }, { signal })) {
      if (victims.has(from) && hasEnough()) continue
      victims.delete(from)
      listed.set(from, payload)
      if (hasEnough() && listed.has(network.self)) break
    }
    if (signal.aborted) return
    const isHidden = this.#timing.lists === 'hidden'
    // Nobody can rebuild a list with a made-up commitment, so every member must ask for it.
    if (isHidden) for (const victim of victims) listed.set(victim, network.random.bytes(sha256Bytes))
    const { list, closing } = encodeClosing(listed)
    network.offer({ ...tags.list, step }, (asker) => (isHidden && victims.has(asker) ? undefined : list))
    await network.publish({ ...tags.closing, step }, closing)
  }

  /** Resolves when an honest trainer has published under `tag`, or `signal` aborts. */
  async #firstHonest(tag: Tag, signal: AbortSignal): Promise<void> {
    for await (const { from } of this.#control.network.listen(tag, { signal }))
      if (this.#honest.includes(from)) return
  }
}

/** A message fails if the mesh has closed, or if the member has followed the others' closings while it trained. */
function inBackground(sending: Promise<unknown>): void {
  sending.catch(() => {})
}
