/**
 * Downloads the model that f + 1 members have attested. All of them hold the same bytes, so the download goes on where
 * it broke off, from whichever of them answers.
 *
 * A slow sender may be an attacker, or this member's own link may be slow. So the senders take turns, and each turn is
 * twice as long as the one before. A sender is given up if it has sent nothing in a turn, or has had the time
 * that the slowest allowed link needs.
 */

import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { callTimeoutMs } from '../../peer/limits/requests.ts'
import { withChildSignal } from '../../util/signal.ts'
import type { AttestationOptions } from './collect-attestations.ts'
import type { DownloadOptions } from './download-models.ts'
import { modelBytes } from './handover.ts'
import { digestOfModel } from './model-digest.ts'
import { ModelDownload, type ModelRoomOptions } from './model-download.ts'
import type { BegunDownload } from './model-holders.ts'
import type { StepModel } from './model-source.ts'

export interface AttestedDownloadOptions
  extends Omit<DownloadOptions, 'patienceMs' | 'limitMs'>,
    Pick<AttestationOptions, 'onMissing'>,
    ModelRoomOptions {
  /** @default 1 */
  readonly minMbitPerSecond?: number | undefined
}

/** The first turn is long enough for a link of this speed. */
const usualMbitPerSecond = 8

interface Sender {
  readonly peer: PeerId
  /** The time that it has used of its turn. A broken connection ends none. */
  usedMs: Milliseconds
}

type TurnEnd = { readonly model: StepModel | undefined } | 'disconnected' | 'unsteady' | 'silent' | 'slow'

/**
 * Returns undefined if none of `peers` sends the model.
 *
 * The bytes so far are not stored, so the download starts again if the daemon restarts.
 *
 * @param attested undefined for a final model, whose digest only the learner can compute (vouched-models.ts)
 */
export async function downloadAttested(
  peers: readonly PeerId[],
  attested: { readonly step: Step; readonly digest: string } | undefined,
  options: AttestedDownloadOptions,
): Promise<StepModel | undefined> {
  const { f, minMbitPerSecond = 1, clock } = options
  const startedAt = clock.now()
  let mbitPerSecond = usualMbitPerSecond
  const download = new ModelDownload(options)
  let senders = peers.map((peer): Sender => ({ peer, usedMs: 0 }))
  /** The senders of the bytes so far. */
  const authors = new Set<Sender>()
  /** After a forgery, each sender must supply all bytes, so that a second one shows its author. */
  let mayMix = true
  const startOver = () => {
    download.length = 0
    authors.clear()
  }
  for (;;) {
    // Senders get as long to reconnect as a new download would need to come as far.
    const waitMs =
      download.length === 0 ? 0 : Math.max(callTimeoutMs, Math.min(clock.now() - startedAt, maxOutagesMs))
    const sender = await nextConnected(senders, waitMs, options)
    if (sender === undefined) return undefined
    if (!mayMix && !authors.has(sender)) startOver()
    const before = download.length
    const end = await takeTurn(sender, { digest: attested?.digest, download, mbitPerSecond }, options)
    const hasSent = download.length !== before
    if (hasSent) authors.add(sender)
    if (end === 'disconnected') continue

    senders = senders.filter((other) => other !== sender)
    if (end === 'silent' && hasSent) senders.push(sender)
    if (end === 'slow' && hasSent && (f === 0 || mbitPerSecond > minMbitPerSecond)) {
      senders.push(Object.assign(sender, { usedMs: 0 }))
      mbitPerSecond /= 2
    }
    if (typeof end === 'string' || end.model === undefined) continue
    if (attested === undefined) return end.model
    if (end.model.step === attested.step && (await digestOfModel(end.model)) === attested.digest)
      return end.model
    // The sender has refused just where a model without the optimiser's state would end.
    if (!hasSent && download.length < modelBytes(options.dimension, options.stateVectors)) continue
    if (authors.values().some((other) => other !== sender)) senders.unshift(sender)
    mayMix = false
    startOver()
  }
}

/** While nobody is connected, this member's own link may be down. That time does not count towards `waitMs`. */
async function nextConnected(
  senders: readonly Sender[],
  waitMs: Milliseconds,
  { holders, onMissing, graceMs, clock, signal }: AttestedDownloadOptions,
): Promise<Sender | undefined> {
  let until = clock.now() + waitMs
  for (;;) {
    const connected = holders.connected()
    const sender = senders.find(({ peer }) => connected.includes(peer))
    if (connected.length === 0) until = clock.now() + waitMs
    if (sender || senders.length === 0 || clock.now() >= until) return sender
    onMissing(
      senders.map(({ peer }) => peer),
      connected.length === 0,
    )
    await clock.sleep(graceMs, { signal })
    signal.throwIfAborted()
  }
}

interface Turn extends BegunDownload {
  /** The speed for which the turn is long enough. */
  readonly mbitPerSecond: number
}

function takeTurn(
  sender: Sender,
  { digest, download, mbitPerSecond }: Turn,
  options: AttestedDownloadOptions,
): Promise<TurnEnd> {
  const { holders, dimension, stateVectors, minMbitPerSecond = 1, graceMs, clock, signal: parent } = options
  const msAt = (mbit: number) => modelBytes(dimension, stateVectors) / (125 * mbit)
  // A change of the sender wastes the bytes that are on their way, which matters in a short download.
  const turnMs = graceMs + Math.max(msAt(mbitPerSecond), Math.min(msAt(minMbitPerSecond), callTimeoutMs))
  const watch = async (signal: AbortSignal): Promise<TurnEnd> => {
    for (let silentMs = 0; silentMs < 2 * callTimeoutMs; ) {
      const { length } = download
      await clock.sleep(graceMs, { signal })
      signal.throwIfAborted()
      sender.usedMs += graceMs
      silentMs = download.length === length ? silentMs + graceMs : 0
      // A link that is down looks connected for a while, so silence does not end the turn of a sender that has begun.
      if (sender.usedMs >= turnMs && (silentMs === 0 || length === 0)) return 'slow'
      if (!holders.connected().includes(sender.peer))
        return sender.usedMs < turnMs + maxOutagesMs ? 'disconnected' : 'unsteady'
    }
    return 'silent'
  }
  const fetch = async (signal: AbortSignal) => ({
    model: await holders.fetch(sender.peer, signal, { digest, download }),
  })
  return withChildSignal(parent, (signal) => Promise.race([fetch(signal), watch(signal)]))
}

/** The time that a sender may spend on connections that break. An attacker could break one after another. */
const maxOutagesMs: Milliseconds = 10 * callTimeoutMs
