/**
 * Inventories: in a large swarm, a member that may have missed messages gets each of them about once, and not once from
 * every member that holds it.
 *
 * For each tag, the holder names the origins whose announcements it has, as a bitmap in the order of the peer ids, and a
 * digest of their payloads' digests. The receiver answers with the origins that it wants. The holder sends their
 * announcements over a direct stream, and then ends the call.
 *
 *     -> {"roster":"<64 hex digits>","tags":[["7/gradient/update/0","<bitmap in base64>","<digest in base64>"]]}
 *     <- {"wanted":[[0,"<bitmap in base64>"]]}
 *
 * The receiver answers one holder at a time, so it asks the next one only for what it still lacks. Every holder gets its
 * turn, and a turn is short. So attackers can delay the catch-up, but cannot keep a message from the receiver.
 *
 * If the receiver has all listed origins but another digest, an origin has equivocated. The receiver then wants all
 * announcements of the entry, and its inbox keeps the evidence. Proven equivocators get entries of their own. One of them
 * could otherwise make every inventory repeat the messages of all members.
 */
import { createHash } from 'node:crypto'
import type { Connection, Stream } from '@libp2p/interface'
import * as z from 'zod'
import { protocolId } from '../../gossip/wire.ts'
import type { PeerId, Step, Tag } from '../../messaging/mesh.ts'
import { formatTag, maxTagLength, parseTag } from '../../messaging/tag.ts'
import { toHex } from '../../util/digest.ts'
import { IdleTimer, timeoutSignal } from '../base/own-time.ts'
import { sendFrame } from '../base/stream-io.ts'
import { inventoryTurnMs, maxInventoryBytes, maxInventoryTags } from '../limits/gossip.ts'
import { callTimeoutMs } from '../limits/requests.ts'
import { readJson, requestHandler } from '../membership/json-call.ts'
import { digestSchema } from '../membership/swarm-document.ts'
import { RequestLimiter } from '../pull/pull-client.ts'
import type { Publication, PublicationStore } from './publications.ts'

/** Room for a SHA-256 digest, and for a bitmap of 256 members. */
const base64 = z.string().max(44)

export const inventoryProtocol = {
  name: 'inventory',
  request: z.object({
    roster: digestSchema,
    tags: z.array(z.tuple([z.string().max(maxTagLength), base64, base64])).max(maxInventoryTags),
  }),
  answer: z.object({ wanted: z.array(z.tuple([z.int().min(0), base64])).max(maxInventoryTags) }),
  maxBytes: maxInventoryBytes,
} as const

type Inventory = z.infer<typeof inventoryProtocol.request>
type Wanted = z.infer<typeof inventoryProtocol.answer>['wanted']

/** The publications under one tag, by origin. */
type Holdings = ReadonlyMap<PeerId, Publication>

export interface InventoryOptions {
  readonly self: PeerId
  readonly members: readonly PeerId[]
  readonly rosterDigest: Uint8Array
  readonly publications: PublicationStore
  readonly outsideWindow: (step: Step) => 'MESH_STALE' | 'MESH_TOO_FAR_AHEAD' | undefined
  /** Whether this peer has the evidence that a member has equivocated. */
  readonly hasEvidenceAgainst: (peer: PeerId) => boolean
  /** Asks a member to offer its inventory again. */
  readonly askAgain: (peer: PeerId) => void
}

export class Inventories {
  readonly #options: InventoryOptions
  readonly #members: readonly PeerId[]
  readonly #turns = new RequestLimiter(1)
  /** The holders that wait for their turn. Each has one place, however many streams it opens. */
  readonly #waiting = new Set<PeerId>()
  /** For each holder, the first step of its inventory that was beyond this peer's window. */
  readonly #postponed = new Map<PeerId, Step>()

  constructor(options: InventoryOptions) {
    this.#options = options
    this.#members = options.members.toSorted()
  }

  /**
   * Offers a member the messages that third members have sent to everyone.
   *
   * @param send sends the wanted announcements, and returns whether it succeeded
   */
  async offer(
    connection: Connection,
    send: (wanted: readonly Publication[]) => Promise<boolean>,
  ): Promise<boolean> {
    const all = this.#entriesFor(connection.remotePeer.toString())
    try {
      for (let start = 0; start < all.length; start += maxInventoryTags) {
        const part = all.slice(start, start + maxInventoryTags)
        // The receiver can compare a tag's digest only once it has all the listed origins.
        if (await this.#offerOnce(connection, part, send)) await this.#offerOnce(connection, part, send)
      }
      return true
    } catch {
      return false
    }
  }

  /** Handles an incoming stream with an inventory. */
  readonly serve = requestHandler(inventoryProtocol, async (inventory, holder, stream) => {
    const answer = (wanted: Wanted) => sendFrame(stream, Buffer.from(JSON.stringify({ wanted })))
    if (this.#wanted(inventory, holder).length === 0) return answer([])
    if (this.#waiting.has(holder)) throw new Error('the member already waits for its turn')
    this.#waiting.add(holder)
    await this.#turns.run('', async () => {
      this.#waiting.delete(holder)
      const wanted = this.#wanted(inventory, holder)
      answer(wanted)
      if (wanted.length > 0) await endOfTurn(stream)
    })
  })

  /** Asks again for the inventories that have listed a step which the window now covers. Call it when the window moves. */
  askForPostponed(): void {
    const { outsideWindow, askAgain } = this.#options
    for (const [holder, step] of this.#postponed) {
      if (outsideWindow(step) === 'MESH_TOO_FAR_AHEAD') continue
      this.#postponed.delete(holder)
      askAgain(holder)
    }
  }

  /** Returns whether the receiver wanted anything. Rejects if the call fails. */
  async #offerOnce(
    connection: Connection,
    part: readonly (readonly [string, Holdings])[],
    send: (wanted: readonly Publication[]) => Promise<boolean>,
  ): Promise<boolean> {
    const inventory: Inventory = {
      roster: toHex(this.#options.rosterDigest),
      tags: part.map(([tag, held]) => {
        const origins = this.#members.filter((peer) => held.has(peer))
        return [tag, this.#encodeBitmap(origins), digestOfHoldings(held, origins)]
      }),
    }
    const stream = await connection.newStream(protocolId('inventory'), {
      signal: timeoutSignal(callTimeoutMs),
    })
    try {
      sendFrame(stream, Buffer.from(JSON.stringify(inventory)))
      const answer = await readJson(stream, inventoryProtocol.answer, maxInventoryBytes)
      const wanted = [...new Map(answer.wanted)].flatMap(([index, bitmap]) =>
        this.#decodeBitmap(bitmap).flatMap((origin) => part[index]?.[1].get(origin) ?? []),
      )
      if (wanted.length > 0 && !(await send(wanted))) throw new Error('the announcements were not sent')
      return wanted.length > 0
    } finally {
      stream.abort(new Error('no longer needed'))
    }
  }

  #wanted({ roster, tags }: Inventory, holder: PeerId): Wanted {
    // The holder offers its inventory again when this peer subscribes to the topic of its roster.
    if (roster !== toHex(this.#options.rosterDigest)) return []
    const holdings = this.#holdings(holder)
    return tags.flatMap(([text, bitmap, digest], index): Wanted => {
      const tag = parseTag(text)
      if (tag === undefined || !this.#acceptsNow(tag, holder)) return []
      const held: Holdings = holdings.get(text) ?? new Map()
      const origins = this.#decodeBitmap(bitmap)
      const lacking = origins.filter((origin) => !held.has(origin))
      if (lacking.length > 0) return [[index, this.#encodeBitmap(lacking)]]
      const isSettled =
        origins.every(this.#options.hasEvidenceAgainst) || digestOfHoldings(held, origins) === digest
      return isSettled ? [] : [[index, bitmap]]
    })
  }

  /** Whether `tag` is within the window. A later tag is remembered for `askForPostponed`. */
  #acceptsNow({ step }: Tag, holder: PeerId): boolean {
    const outside = this.#options.outsideWindow(step)
    if (outside === 'MESH_TOO_FAR_AHEAD')
      this.#postponed.set(holder, Math.min(step, this.#postponed.get(holder) ?? step))
    return outside === undefined
  }

  #entriesFor(receiver: PeerId): (readonly [string, Holdings])[] {
    return [...this.#holdings(receiver)].flatMap(([tag, held]) => {
      const groups = Map.groupBy(held, ([origin]) => this.#options.hasEvidenceAgainst(origin))
      return Array.from(groups.values(), (group) => [tag, new Map(group)] as const)
    })
  }

  /** The stored messages for all members, by tag. Those of this peer and of `other` need no inventory. */
  #holdings(other: PeerId): ReadonlyMap<string, Holdings> {
    const { self, publications } = this.#options
    const byTag = new Map<string, Map<PeerId, Publication>>()
    for (const publication of publications.forAll()) {
      const { from, tag } = publication.envelope
      if (from === self || from === other) continue
      const text = formatTag(tag)
      byTag.set(text, (byTag.get(text) ?? new Map()).set(from, publication))
    }
    return byTag
  }

  #encodeBitmap(origins: readonly PeerId[]): string {
    const listed = new Set(origins)
    const bitmap = Buffer.alloc(Math.ceil(this.#members.length / 8))
    for (const [i, peer] of this.#members.entries())
      if (listed.has(peer)) bitmap[i >> 3] = (bitmap[i >> 3] ?? 0) | (1 << (i & 7))
    return bitmap.toString('base64')
  }

  #decodeBitmap(text: string): readonly PeerId[] {
    const bitmap = Buffer.from(text, 'base64')
    return this.#members.filter((_, i) => (bitmap[i >> 3] ?? 0) & (1 << (i & 7)))
  }
}

function digestOfHoldings(held: Holdings, origins: readonly PeerId[]): string {
  const digests = origins.flatMap((origin) => held.get(origin)?.envelope.digest ?? [])
  return createHash('sha256').update(Buffer.concat(digests)).digest('base64')
}

/** Resolves when the holder ends its call, or after `inventoryTurnMs`. A slow holder may still send afterwards. */
async function endOfTurn(stream: Stream): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = new IdleTimer(inventoryTurnMs, resolve).unref()
  stream.addEventListener('close', () => resolve(), { once: true })
  await promise
  timer.stop()
}
