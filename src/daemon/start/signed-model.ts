/**
 * Spreads the complete document of a swarm that began with an outline (settings/swarm-file/outline.ts).
 *
 * The swarm id does not cover the model, so a founder could sign two. Each member keeps the first, and stops if more than
 * f members have another. So with n > 3f, all honest members that go on have the same.
 */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { maxAdmissionAnswerBytes } from '../../peer/limits/membership.ts'
import type { RosterHistory } from '../../peer/membership/roster-history.ts'
import {
  documentSchema,
  hasLateModel,
  type SwarmDocument,
  verifyDocument,
} from '../../peer/membership/swarm-document.ts'
import { type Sharing, shareWithMembers } from '../../peer/services/share-with-members.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import { parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { abortable } from '../../util/signal.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { PeerContext } from './open-peer.ts'

export const signedModelSchema = z.strictObject({ document: documentSchema.optional() })

const protocol = {
  name: 'signed-model',
  request: signedModelSchema,
  answer: signedModelSchema,
  maxBytes: maxAdmissionAnswerBytes,
} as const

type Member = Pick<PeerContext, 'identity' | 'openHost' | 'cleanup' | 'fail'>

/** Returns undefined if the swarm's id covers its model. */
export async function openSignedModel(
  peer: Member,
  swarm: KnownSwarm,
  history: RosterHistory,
): Promise<SignedModel | undefined> {
  if (!hasLateModel(swarm.settings)) return undefined
  const signedModel = new SignedModel(peer, swarm, history)
  await signedModel.open()
  return signedModel
}

export class SignedModel {
  readonly #peer: Member
  readonly #swarm: KnownSwarm
  readonly #history: RosterHistory
  /** The valid complete document of each member that has answered, if it has one. */
  readonly #heard = new Map<PeerId, SwarmDocument | undefined>()
  #change = Promise.withResolvers<void>()
  #own: SwarmDocument | undefined
  #sharing: Sharing | undefined

  constructor(peer: Member, swarm: KnownSwarm, history: RosterHistory) {
    this.#peer = peer
    this.#swarm = swarm
    this.#history = history
    this.#own = isOutline(swarm.settings) ? undefined : swarm.document
  }

  async open(): Promise<void> {
    const sharing = shareWithMembers(await this.#peer.openHost(), protocol, {
      valueFor: () => (this.#own ? { document: this.#own } : {}),
      onValue: (member, { document }) => void this.#hear(member, document),
    })
    this.#sharing = sharing
    this.#peer.cleanup.add(() => sharing.close())
    await sharing.serve()
    sharing.changed()
  }

  /**
   * Resolves with the complete document. At the founder, it resolves with undefined once enough members have none: a
   * founder that has lost its state directory must not sign again.
   */
  async receive(signal: AbortSignal): Promise<SwarmDocument | undefined> {
    const isFounder = this.#peer.identity.peer === this.#swarm.document.founder
    for (;;) {
      const { members, f } = this.#history.current
      const document = this.#heard.values().find(Boolean)
      if (document || (isFounder && this.#heard.size + 1 >= members.length - f)) return document
      await abortable(this.#change.promise, signal)
    }
  }

  /** Call this once the document is on disk. */
  publish(document: SwarmDocument): void {
    this.#own = document
    this.#sharing?.changed()
    this.#compare()
  }

  async #hear(member: PeerId, document: SwarmDocument | undefined): Promise<void> {
    if (this.#heard.get(member) !== undefined) return
    const isComplete = document !== undefined && (await this.#isComplete(document))
    this.#heard.set(member, isComplete ? document : this.#heard.get(member))
    this.#change.resolve()
    this.#change = Promise.withResolvers()
    this.#compare()
  }

  async #isComplete(document: SwarmDocument): Promise<boolean> {
    try {
      await verifyDocument(document, this.#swarm.id)
      return !isOutline(parseSwarmDescription(document.description).settings)
    } catch {
      return false
    }
  }

  #compare(): void {
    const own = this.#own?.description
    if (own === undefined) return
    const { members, f } = this.#history.current
    const others = members
      .map(({ peer }) => peer)
      .filter((peer) => (this.#heard.get(peer)?.description ?? own) !== own)
    if (others.length > f)
      this.#peer.fail(daemonError({ code: 'DAEMON_OTHER_SIGNED_MODEL', members: others }))
  }
}
