/**
 * Members pass on each other's signed reports, so that one that has missed the end of a run gets all of them from any
 * other. A request lists the missing members, and the answer has the report of the first that the receiver holds.
 */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import { type Identity, isSignedBy, signDocumentBytes } from '../../peer/identity.ts'
import { maxScoresBytes } from '../../peer/limits/notes.ts'
import { answerOf, call, serveCalls } from '../../peer/membership/json-call.ts'
import { scoreReportSchema } from '../../scores/score-report.ts'
import { publicationSchema, type ScorePublication } from '../../state/stored-scores.ts'

type Connection = Parameters<typeof call>[0]

const isListOfTexts = (list: unknown) => Array.isArray(list) && list.every((peer) => typeof peer === 'string')

export const scoreCopiesProtocol = {
  name: 'score-copies',
  request: z.object({ run: z.string().max(128), wanted: z.custom<PeerId[]>(isListOfTexts) }),
  answer: z.object({ copy: z.object({ peer: z.string(), publication: publicationSchema }).optional() }),
  maxBytes: maxScoresBytes,
} as const

/** The schema fixes the order of the report's keys. */
function signedBytesOf(run: string, { step, report }: ScorePublication): Uint8Array {
  return Buffer.from(JSON.stringify([run, step, scoreReportSchema.parse(report)]))
}

export async function signPublication(
  identity: Identity,
  run: string,
  publication: ScorePublication,
): Promise<ScorePublication> {
  const signature = await signDocumentBytes(identity, 'scores', signedBytesOf(run, publication))
  return { ...publication, signature: Buffer.from(signature).toString('base64') }
}

export class ScoreCopies {
  readonly #host: Host
  readonly #run: string
  readonly #publications: Map<PeerId, ScorePublication | 'invalid'>
  readonly #onReceived: () => void

  /** @param publications the reports that this member holds. Fetched ones are added */
  constructor(
    host: Host,
    run: string,
    publications: Map<PeerId, ScorePublication | 'invalid'>,
    onReceived: () => void,
  ) {
    this.#host = host
    this.#run = run
    this.#publications = publications
    this.#onReceived = onReceived
  }

  serve(): Promise<void> {
    // This member's own report leaves only by `ScoreExchange.offer`, which needs the consent of this start.
    const self = this.#host.node.peerId.toString()
    return serveCalls(this.#host, scoreCopiesProtocol, ({ run, wanted }) => {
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
      const { copy } = answerOf(await call(connection, scoreCopiesProtocol, { run: this.#run, wanted })) ?? {}
      if (copy === undefined || !wanted.includes(copy.peer)) return

      const { peer, publication } = copy
      const signature = Buffer.from(publication.signature ?? '', 'base64')
      const isSigned = await isSignedBy(peer, 'scores', signedBytesOf(this.#run, publication), signature)
      if (isSigned && !this.#publications.has(peer)) {
        this.#publications.set(peer, publication)
        this.#onReceived()
      }
      // A false copy may be its author's fault, so the member is still asked for the others.
      wanted = wanted.filter((one) => one !== peer && !this.#publications.has(one))
    }
  }
}
