/**
 * Colluding attackers that play with time. Each runs the honest protocol without any time for training, and the
 * coalition decides what becomes of its messages. It sees every honest message at the moment at which it is signed.
 *
 * For each kind of message and each receiver, it is early, silent, just in time or just too late for a deadline, or
 * sends right after a chosen honest message. Its closings leave out victims, or need a list that only some members get.
 */

import type { Mesh, Milliseconds, PeerId, Tag } from '../../../src/messaging/mesh.ts'
import { formatTag } from '../../../src/messaging/tag.ts'
import { closingFor, encodeList } from '../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { hasFalseReturns, sitesWith } from './consortium.ts'
import { pickFrom } from './draw-consortium.ts'
import { type RunLog, roundTag } from './run-log.ts'

export type Sender = Pick<Mesh, 'publish' | 'offer'>

const timings = ['early', 'early', 'on cue', 'on cue', 'at the deadline', 'silent'] as const
const never = () => new Promise<never>(() => {})

/** Returns the methods with which the protocol code of `site` must send. They record, or attack. */
export function senderFor(log: RunLog, site: number, mesh: Sender): Sender {
  const { consortium } = log
  const playsWithTime = consortium.attackers !== 'framer' && !hasFalseReturns(consortium)
  if (consortium.sites[site]?.role === 'attacker' && playsWithTime) return new TimingAttacker(log, site, mesh)
  return {
    offer: (tag, payload) => mesh.offer(tag, payload),
    publish(tag, payload, options) {
      log.addMessage(site, tag, payload)
      return mesh.publish(tag, payload, options)
    },
  }
}

class TimingAttacker implements Sender {
  readonly #log: RunLog
  readonly #site: number
  readonly #mesh: Sender
  /** All members that train, in the order of the roster. */
  readonly #roster: readonly PeerId[]
  readonly #colluders: readonly number[]
  /** The number of rounds for which the coalition keeps its choices. */
  readonly #period: number
  readonly #isUnanimous: boolean
  readonly #sent = new Set<string>()

  constructor(log: RunLog, site: number, mesh: Sender) {
    const { consortium, peers } = log
    this.#log = log
    this.#site = site
    this.#mesh = mesh
    this.#roster = peers.filter((_, i) => consortium.sites[i]?.role !== 'evaluator').sort()
    this.#colluders = sitesWith(consortium, 'attacker')
    const random = seededRandom(consortium.seed, 'coalition')
    this.#period = pickFrom(random, [1, 1, 3, Number.POSITIVE_INFINITY])
    this.#isUnanimous = random.below(3) > 0
  }

  readonly publish: Sender['publish'] = async (tag, payload, options) => {
    if (tag.phase === 'ready' || tag.phase === 'done') return this.#mesh.publish(tag, payload, options)
    if (tag.kind === 'close') return this.#close(tag)
    if (tag.kind === 'value') return this.#sendModel(tag, payload.slice())
    this.#sendVersions(tag, payload.slice())
    if (options?.commitsTo === undefined) return
    // An attacker need not wait for the moments at which the protocol closes and reveals.
    this.#sendVersions(roundTag(tag.step, 'update'), options.commitsTo.slice())
    if (this.#choices(tag, 'rushes').below(3) === 0) this.#close(roundTag(tag.step, 'close'))
  }

  readonly offer: Sender['offer'] = (tag, offer) => {
    if (tag.kind === 'list') return
    this.#mesh.offer(tag, (asker) => {
      if (this.#choices(tag, 'refuses', this.#log.peers.indexOf(asker)).below(3) === 0) return undefined
      return typeof offer === 'function' ? offer(asker) : offer
    })
  }

  /** Equal arguments give equal choices, also at the other attackers. */
  #choices({ step, phase, kind, round }: Tag, ...names: (string | number)[]): Random {
    const chooser = this.#isUnanimous ? 'all' : this.#site
    const period = Math.floor(step / this.#period)
    return seededRandom(this.#log.consortium.seed, chooser, period, phase, kind, round, ...names)
  }

  /** Whether `receiver` gets another message under `tag` than the colluders. */
  #deceives(tag: Tag, receiver: number): boolean {
    if (this.#log.consortium.attackers !== 'equivocator' || this.#colluders.includes(receiver)) return false
    return this.#choices(tag, 'lies').below(2) === 0 && this.#choices(tag, 'lies', receiver).below(2) === 0
  }

  #splits({ kind }: Tag): boolean {
    return this.#log.consortium.attackers === 'splitter' && (kind === 'update' || kind === 'value')
  }

  #sendVersions(tag: Tag, payload: Uint8Array): void {
    const changed = payload.with(0, Number(payload[0]) ^ 1)
    this.#send(tag, (receiver) => (this.#deceives(tag, receiver) ? changed : payload))
  }

  /** An extreme model moves the trimmed mean of the members that get it in time. */
  #sendModel(tag: Tag, honest: Uint8Array): void {
    const filled = (value: number) => bytesOf(new Float32Array(this.#log.consortium.dimension).fill(value))
    const payload = pickFrom(this.#choices(tag, 'model'), [honest, filled(100)])
    this.#send(tag, (receiver) => (this.#deceives(tag, receiver) ? filled(0) : payload))
  }

  #close(tag: Tag): void {
    if (this.#sent.has(formatTag(tag))) return
    const { peers } = this.#log
    const [usual, other] = [this.#forgeList(tag, 'usual'), this.#forgeList(tag, 'other')]
    const listFor = (receiver: number) => (this.#deceives(tag, receiver) ? other : usual)
    this.#send(tag, (receiver) => closingFor(this.#roster, listFor(receiver)))
    const listTag = roundTag(tag.step, 'list')
    const shown = new Map<PeerId, Uint8Array>()
    for (const [receiver, peer] of peers.entries())
      void this.#moment(listTag, receiver).then(() => {
        shown.set(peer, listFor(receiver))
        this.#mesh.offer(listTag, (asker) => shown.get(asker))
      })
  }

  /** Nobody can rebuild a list with an invented commitment, so members must ask for it. */
  #forgeList(tag: Tag, version: string): Uint8Array {
    const random = this.#choices(tag, version)
    const forgery = pickFrom(random, ['none', 'omit', 'invent', 'invent'])
    const commitments = new Map<PeerId, Uint8Array>()
    for (const [site, peer] of this.#log.peers.entries()) {
      const isVictim = forgery !== 'none' && !this.#colluders.includes(site) && random.below(2) === 0
      const commitment = this.#log.message(site, roundTag(tag.step, 'commit'))?.payload
      if (isVictim && forgery === 'invent') commitments.set(peer, new Uint8Array(32).fill(1))
      else if (!isVictim && commitment !== undefined) commitments.set(peer, commitment)
    }
    return encodeList(this.#roster, commitments)
  }

  #send(tag: Tag, payloadFor: (receiver: number) => Uint8Array): void {
    if (this.#sent.has(formatTag(tag))) return
    this.#sent.add(formatTag(tag))
    this.#log.addMessage(this.#site, tag, payloadFor(this.#site))
    // Members relay a direct message at once, and gossip only after seconds.
    const prefersGossip = this.#choices(tag, 'route').below(3) > 0 || this.#splits(tag)
    for (const [receiver, peer] of this.#log.peers.entries())
      void this.#moment(tag, receiver).then(async () => {
        const isHonest = !this.#colluders.includes(receiver)
        if (isHonest) this.#log.note(`m${this.#site} sends ${formatTag(tag)} to m${receiver}`)
        const options = { to: [peer], byGossip: prefersGossip && isHonest }
        // The attacker's mesh may have closed by now.
        await this.#mesh.publish(tag, payloadFor(receiver), options).catch(() => {})
      })
  }

  /** Resolves when `receiver` must get the message with this tag. */
  async #moment(tag: Tag, receiver: number): Promise<void> {
    const { clock, consortium, timetable } = this.#log
    if (this.#colluders.includes(receiver)) return
    const { messageMs } = timetable.times
    // The earliest receiver relays to all. So with independent choices alone, hardly any message would be late.
    const spread = pickFrom(this.#choices(tag, 'spread'), ['same', 'same', 'one', 'one', 'each'])
    const random = this.#choices(tag, 'timing', spread === 'each' ? receiver : 'all')
    if (consortium.attackers === 'staller') return this.#nearDeadline(tag, receiver, random, -messageMs / 8)
    if (consortium.attackers === 'splitter' && tag.kind === 'commit') return
    const favourite = pickFrom(this.#choices(tag, 'favourite'), this.#log.trainers)
    if ((spread === 'one' || this.#splits(tag)) && receiver !== favourite) return never()
    if (this.#splits(tag)) return this.#nearDeadline(tag, receiver, random, -messageMs / 12)
    const offsetMs = messageMs * pickFrom(random, [0, 0.005, 0.05, 0.5, 1]) * (0.5 + random.uniform())
    const timing = pickFrom(random, timings)
    if (timing === 'silent') return never()
    if (timing === 'on cue') return this.#cue(tag, random).then(() => clock.sleep(offsetMs))
    if (timing === 'at the deadline')
      return this.#nearDeadline(tag, receiver, random, pickFrom(random, [-1, -1, -1, 1]) * offsetMs)
  }

  /** Resolves when some number of honest members have signed a message of this round, or of the next. */
  #cue(tag: Tag, random: Random): Promise<void> {
    const log = this.#log
    const ofRound = ['commit', 'close', 'close', 'update'].map((kind) => roundTag(tag.step, kind))
    const cue = tag.kind === 'value' ? tag : pickFrom(random, [...ofRound, roundTag(tag.step + 1, 'commit')])
    const count = 1 + random.below(log.trainers.length)
    return log.until(() => log.trainers.filter((site) => log.message(site, cue)).length >= count)
  }

  async #nearDeadline(tag: Tag, receiver: number, random: Random, offsetMs: Milliseconds): Promise<void> {
    const log = this.#log
    const [round, afterMs] = this.#deadlineOf(tag, random)
    const startOf = () => (round === 0 ? log.beginnings.get(1) : log.revealedAt(receiver, round))
    await log.until(() => startOf() !== undefined)
    await log.clock.sleep(Math.max(0, Number(startOf()) + afterMs + offsetMs - log.clock.now()))
  }

  /** Returns the round from whose reveal the deadline for a message counts, and the time from then. */
  #deadlineOf(tag: Tag, random: Random): [round: number, afterMs: Milliseconds] {
    const { timetable } = this.#log
    const { step, kind } = tag
    if (kind === 'value') return [step - 1, timetable.exchangeDueMs(tag)]
    if (kind !== 'commit') return [step, timetable.times.updatesMs]
    return [step - 1, timetable.transfersMs(step - 1) + pickFrom(random, timetable.limitsMs)]
  }
}
