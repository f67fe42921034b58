/** Downloads the models for a median. No member can hold it up for ever, and this member's link may be slow. */

import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { withChildSignal } from '../../util/signal.ts'
import type { ModelHolders } from './model-holders.ts'
import type { StepModel } from './model-source.ts'

export interface DownloadOptions extends Pick<Witnesses, 'f' | 'graceMs' | 'clock'> {
  readonly holders: Pick<ModelHolders, 'connected' | 'fetch'>
  /** The time that a member gets beyond `graceMs`, if its model is needed. */
  readonly patienceMs: Milliseconds
  /** Limits all downloads, however many are outstanding. @default no limit */
  readonly limitMs?: Milliseconds
  readonly signal: AbortSignal
}

/** The last f senders get this many times as long as the others have needed. */
const graceFactor = 4

/**
 * Asks all `peers` at once, and returns the models that arrive. The time is limited once at most f are outstanding.
 *
 * @param areEnough whether the models so far need no others
 */
export async function downloadAll(
  peers: readonly PeerId[],
  areEnough: (models: readonly StepModel[]) => boolean,
  options: DownloadOptions,
): Promise<StepModel[]> {
  const { f, graceMs, patienceMs, limitMs = Number.POSITIVE_INFINITY, clock } = options
  const startedAt = clock.now()
  const models: StepModel[] = []
  let endsAt = startedAt + limitMs
  let outstanding = peers.length
  const limitTime = () => {
    if (outstanding === 0 || outstanding > f) return
    const leftMs = graceMs + (areEnough(models) ? 0 : patienceMs + graceFactor * (clock.now() - startedAt))
    endsAt = Math.min(endsAt, clock.now() + leftMs)
  }
  limitTime()
  await Promise.all(
    peers.map(async (peer) => {
      const model = await download(peer, () => endsAt, options)
      if (model !== undefined) models.push(model)
      outstanding -= 1
      limitTime()
    }),
  )
  return models
}

/** Returns undefined if the model is invalid, if `peer` disconnects, or at the time `endsAt()`. */
function download(
  peer: PeerId,
  endsAt: () => Milliseconds,
  { holders, graceMs, clock, signal: parent }: DownloadOptions,
): Promise<StepModel | undefined> {
  const giveUp = async (signal: AbortSignal): Promise<undefined> => {
    while (holders.connected().includes(peer) && clock.now() < endsAt()) {
      await clock.sleep(Math.min(graceMs, endsAt() - clock.now() + 1), { signal })
      signal.throwIfAborted()
    }
  }
  return withChildSignal(parent, (signal) => Promise.race([holders.fetch(peer, signal), giveUp(signal)]))
}
