/**
 * Members tell each other that they have the roster, and later whom they missed when they started. A start note needs no
 * signature, because connections are authenticated and nobody forwards it.
 *
 *     {"swarmId":"...","run":"..."}                               the sender waits
 *     {"swarmId":"...","run":"...","startedWithout":["12D3..."]}  the sender has started
 */
import { EventEmitter, once } from 'node:events'
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxStartNoteBytes } from '../../peer/limits/notes.ts'
import { digestSchema } from '../../peer/membership/swarm-document.ts'
import { type Sharing, shareWithMembers } from '../../peer/services/share-with-members.ts'
import { absentMembersSchema } from '../../results/record/attendance.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

export const startNoteSchema = z.object({
  swarmId: digestSchema,
  run: z.string().max(32),
  startedWithout: absentMembersSchema.optional(),
})
type StartNote = z.infer<typeof startNoteSchema>

export const startNoteProtocol = {
  name: 'start',
  request: startNoteSchema,
  answer: startNoteSchema,
  maxBytes: maxStartNoteBytes,
} as const

export class StartNotes {
  readonly #host: Host
  readonly #sharing: Sharing
  readonly #heard = new Map<PeerId, StartNote>()
  readonly #events = new EventEmitter<{ change: [] }>()

  constructor(host: Host, own: () => StartNote, log: Log) {
    this.#host = host
    const reported = new Set<PeerId>()
    const onChange = () => this.#events.emit('change')
    this.#sharing = shareWithMembers(host, startNoteProtocol, {
      valueFor: own,
      onValue: (peer, note) => {
        const { swarmId, run } = own()
        if (note.swarmId !== swarmId) return
        if (note.run === run) this.#heard.set(peer, note)
        else if (!reported.has(peer)) {
          reported.add(peer)
          log.warn(...logLineOf(daemonError({ code: 'DAEMON_TWO_ROSTERS', member: peer })))
        }
        onChange()
      },
    })
    host.node.addEventListener('connection:open', onChange)
    host.node.addEventListener('connection:close', onChange)
  }

  async open(): Promise<void> {
    await this.#sharing.serve()
    this.send()
  }

  /** Call this when this member's own note has changed. */
  send(): void {
    this.#sharing.changed()
  }

  /** Whether `peer` is this member, or is connected and has the same roster. */
  isHere(peer: PeerId): boolean {
    const { self, links } = this.#host
    return peer === self || (this.#heard.has(peer) && links.connection(peer) !== undefined)
  }

  /** For each of `peers` that has started: the members that it missed then. This member's own list is not included. */
  listsOf(peers: readonly PeerId[]): (readonly PeerId[])[] {
    return peers.map((peer) => this.#heard.get(peer)?.startedWithout).filter((list) => list !== undefined)
  }

  /** Resolves when a note arrives, a connection opens or closes, or `signal` aborts. */
  async nextChange(signal: AbortSignal): Promise<void> {
    await once(this.#events, 'change', { signal }).catch(() => {})
  }

  close(): void {
    this.#sharing.close()
  }
}
