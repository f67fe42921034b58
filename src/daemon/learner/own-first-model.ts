/**
 * Gives a program's own learner the founder's initial model. Each member keeps that model in its state directory, so
 * after a restart the learner may have any weights. script-model.ts does the same for scripts.
 */

import { readFile, stat } from 'node:fs/promises'
import type { Mesh, PeerId } from '../../messaging/mesh.ts'
import { isExternal, type Learner } from '../../model/learner.ts'
import type { Host } from '../../peer/host/host.ts'
import { FirstModelNotes } from '../../peer/services/first-model-notes.ts'
import { inSlices } from '../../util/block-pass.ts'
import { type CodedError, reasonOf } from '../../util/coded-error.ts'
import { sha256OfPieces, toHex } from '../../util/digest.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { allFinite, bytesOf } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm, SwarmOrigin } from '../membership/find-swarm.ts'
import { removeWithChecksumFile, writeWithChecksumFile } from '../state/damage/checksum-file.ts'
import { throwIfUnreadable } from '../state/damage/unreadable-file.ts'
import { ownFirstModelPath } from '../state/state-directory.ts'
import { fetchFirstModel, type ReceiveFirstModelOptions } from './first-model.ts'

interface OpenedPeer {
  readonly options: { readonly origin: SwarmOrigin; readonly learner?: Learner | undefined }
  /** The state directory. */
  readonly data: string
  readonly log: Log
  readonly openHost: () => Promise<Host>
}

/** Returns undefined if this member has no learner of its own, or must not exchange its initial model. */
export async function openOwnFirstModel(
  peer: OpenedPeer,
  swarm: KnownSwarm,
): Promise<OwnFirstModel | undefined> {
  const { learner } = peer.options
  const { model, firstModel, privacy } = swarm.settings
  // A script's founder signs `firstModel`. The weights of a private member may depend on its records.
  const isShared = typeof model === 'number' && firstModel === 'any' && privacy === undefined
  if (learner === undefined || isExternal(learner) || !isShared) return undefined
  return OwnFirstModel.open(peer, swarm, learner)
}

export class OwnFirstModel {
  /** At most one: that another member starts from other weights. */
  readonly warnings: CodedError[] = []
  readonly #peer: OpenedPeer
  readonly #learner: Learner
  readonly #notes: FirstModelNotes

  private constructor(peer: OpenedPeer, learner: Learner, host: Host) {
    this.#peer = peer
    this.#learner = learner
    this.#notes = new FirstModelNotes(host, (member) => this.#warnOf(member))
  }

  /** Call this before admission, so that a founder has stored its model before any member asks for it. */
  static async open(peer: OpenedPeer, swarm: KnownSwarm, learner: Learner): Promise<OwnFirstModel> {
    const opened = new OwnFirstModel(peer, learner, await peer.openHost())
    await opened.#chooseAtStart(swarm)
    await opened.#notes.serve()
    return opened
  }

  async #chooseAtStart({ settings, membership, isContinuing }: KnownSwarm): Promise<void> {
    const { data, options } = this.#peer
    if (membership !== undefined || isContinuing) {
      const stored = await this.#readStored()
      if (stored !== undefined) this.#notes.choose({ source: 'founder', digest: await digestOf(stored) })
      else if (isContinuing || membership?.hasBegun) this.#notes.choose({ source: 'own' })
      return
    }
    // The model of an abandoned start must reach no member of this swarm.
    await removeWithChecksumFile(ownFirstModelPath(data))
    if (options.origin.kind !== 'found' || settings.continues !== undefined) return
    const built = await this.#learner.parameters()
    const isOffered = allFinite(built) && (await this.#store(built))
    this.#notes.choose({ source: isOffered ? 'founder' : 'own', digest: await digestOf(built) })
  }

  /** Withdraws the weights of a founder that has lost its state directory, and so did not begin a new run. */
  async forget(): Promise<void> {
    this.#notes.choose({})
    await removeWithChecksumFile(ownFirstModelPath(this.#peer.data))
  }

  /**
   * Loads the founder's initial model into the learner, unless that has the same weights.
   *
   * @throws DAEMON_MODEL_WITHHELD
   */
  async load(mesh: Mesh, swarm: KnownSwarm, options: ReceiveFirstModelOptions): Promise<void> {
    const built = await this.#learner.parameters()
    const own = await digestOf(built)
    const first =
      this.#notes.own.source === undefined
        ? await this.#receive(mesh, swarm, { ...options, built, own })
        : undefined
    const { source, digest } = this.#notes.own
    if (source === 'founder' && digest === own) return
    const model = source === 'founder' ? (first ?? (await this.#readStored())) : undefined
    if (model !== undefined) {
      await this.#learner.load(model)
      this.#peer.log.info("the learner starts from the founder's initial model, and not from its own weights")
    }
    // The founder may have had no model to offer, or may have given different ones to different members.
    if (digest !== undefined) this.#notes.compare()
  }

  /** Chooses the initial model, and returns it if it is the founder's. */
  async #receive(
    mesh: Mesh,
    { settings, protocol }: KnownSwarm,
    { built, own, ...options }: ReceiveFirstModelOptions & { built: Float32Array; own: string },
  ): Promise<Float32Array | undefined> {
    const { limits, modelFile, f } = settings
    options.onDoing('receiving the model')
    const digest = await this.#notes.askForDigest({
      founder: options.founder,
      others: mesh.members.flatMap(({ peer }) => (peer === mesh.self ? [] : peer)),
      maxAttackers: f + protocol.serverF,
      timeoutMs: limits.readyTimeoutMs,
      signal: options.signal,
    })
    if (digest === undefined) return void this.#notes.choose({ source: 'own', digest: own })
    const bytes = built.byteLength
    const verify = async (file: Uint8Array) =>
      file.length === bytes && allFinite(vectorOf(file)) && (await digestOf(vectorOf(file))) === digest
    const fetch = () =>
      fetchFirstModel(mesh, { limits, modelFile: { ...modelFile, bytes } }, { ...options, verify })
    const first = digest === own ? built : vectorOf(await fetch())
    await this.#store(first)
    this.#notes.choose({ source: 'founder', digest })
    return first
  }

  async #readStored(): Promise<Float32Array | undefined> {
    const path = ownFirstModelPath(this.#peer.data)
    if ((await stat(path).catch(throwIfUnreadable(path)))?.size !== 4 * this.#learner.dimension)
      return undefined
    const model = vectorOf(await readFile(path))
    return allFinite(model) ? model : undefined
  }

  /** Returns whether that has succeeded. A full disk must not cost the run. */
  async #store(model: Float32Array): Promise<boolean> {
    try {
      await writeWithChecksumFile(ownFirstModelPath(this.#peer.data), bytesOf(model))
      return true
    } catch (error) {
      this.#peer.log.warn('the initial model could not be saved', { reason: reasonOf(error) })
      return false
    }
  }

  #warnOf(member: PeerId): void {
    if (this.warnings.length > 0) return
    const warning = daemonError({ code: 'DAEMON_OTHER_START', member })
    this.warnings.push(warning)
    this.#peer.log.warn(...logLineOf(warning))
  }
}

function vectorOf(bytes: Uint8Array): Float32Array {
  const { buffer, byteOffset } = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
  return new Float32Array(buffer, byteOffset, bytes.length / 4)
}

async function digestOf(model: Float32Array): Promise<string> {
  const [bytes, hash] = [bytesOf(model), sha256OfPieces()]
  await inSlices(bytes.length, (from, to) => hash.update(bytes.subarray(from, to)))
  return toHex(hash.digest())
}
