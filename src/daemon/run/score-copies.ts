/**
 * Members pass on each other's signed reports, so that one that has missed the end of a run gets all of them from any
 * other. A request lists the missing members, and the answer has the report of the first that the receiver holds.
 */
import type { PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import { type Identity, isSignedBy, signDocumentBytes } from '../../peer/identity.ts'
import { answerOf, call, serveCalls } from '../../peer/membership/json-call.ts'
import type { ScoreChannel, SignedPublication } from './score-channels.ts'

type Connection = Parameters<typeof call>[0]

/** The schema fixes the order of the keys. */
function signedBytesOf<Publication extends SignedPublication>(
  { schema }: ScoreChannel<Publication>,
  run: string,
  publication: Publication,
): Uint8Array {
  const { signature: _, ...content } = schema.parse(publication)
  return Buffer.from(JSON.stringify([run, content]))
}

export async function signPublication<Publication extends SignedPublication>(
  channel: ScoreChannel<Publication>,
  identity: Identity,
  run: string,
  publication: Publication,
): Promise<Publication> {
  const signature = await signDocumentBytes(
    identity,
    channel.exchange.name,
    signedBytesOf(channel, run, publication),
  )
  return { ...publication, signature: Buffer.from(signature).toString('base64') }
}

export class ScoreCopies<Publication extends SignedPublication> {
  readonly #channel: ScoreChannel<Publication>
  readonly #host: Host
  readonly #run: string
  readonly #publications: Map<PeerId, Publication | 'invalid'>
  readonly #onReceived: () => void

  /** @param publications the reports that this member holds. Fetched ones are added */
  constructor(
    channel: ScoreChannel<Publication>,
    host: Host,
    run: string,
    publications: Map<PeerId, Publication | 'invalid'>,
    onReceived: () => void,
  ) {
    this.#channel = channel
    this.#host = host
    this.#run = run
    this.#publications = publications
    this.#onReceived = onReceived
  }

  serve(): Promise<void> {
    // This member's own report leaves only by `ScoreExchange.offer`, which needs the consent of this start.
    const self = this.#host.node.peerId.toString()
    return serveCalls(this.#host, this.#channel.copies, ({ run, wanted }) => {
      for (const peer of run === this.#run ? wanted : []) {
        const publication = this.#publications.get(peer)
        if (peer !== self && publication !== 'invalid' && publication?.signature)
          return { copy: { peer, publication } }
      }
      return {}
    })
  }

  /** Never rejects. Each connection begins with another member, so that few reports arrive twice. */
  async fetch(peers: readonly PeerId[], connections: readonly Connection[]): Promise<void> {
    await Promise.all(
      connections.map((connection, i) => {
        const first = i % Math.max(1, peers.length)
        return this.#fetchFrom(connection, [...peers.slice(first), ...peers.slice(0, first)])
      }),
    )
  }

  async #fetchFrom(connection: Connection, peers: readonly PeerId[]): Promise<void> {
    let wanted = peers.filter((peer) => !this.#publications.has(peer))
    while (wanted.length > 0) {
      const { copy } =
        answerOf(await call(connection, this.#channel.copies, { run: this.#run, wanted })) ?? {}
      if (copy === undefined || !wanted.includes(copy.peer)) return

      const { peer, publication } = copy
      const signature = Buffer.from(publication.signature ?? '', 'base64')
      const signed = signedBytesOf(this.#channel, this.#run, publication)
      const isSigned = await isSignedBy(peer, this.#channel.exchange.name, signed, signature)
      if (isSigned && !this.#publications.has(peer)) {
        this.#publications.set(peer, publication)
        this.#onReceived()
      }
      // A false copy may be its author's fault, so the member is still asked for the others.
      wanted = wanted.filter((one) => one !== peer && !this.#publications.has(one))
    }
  }
}
