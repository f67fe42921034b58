/** Takes up the round that an earlier process has saved (saved-rounds.ts). */
import type { Mesh, Step, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import type { ResumedRound } from '../../protocols/round-saver.ts'
import { logLineOf } from '../../util/log.ts'
import { stateError } from '../state/errors.ts'
import type { Reservation } from '../state/reservation.ts'
import { restoreEarlierFile } from './earlier-files.ts'
import { openPositions, type PositionsFile } from './positions-file.ts'
import { payloadPath, readPayload, roundFile, type StoredMessage, type StoredRound } from './round-file.ts'
import { isUpdate, type SavedRoundsOptions } from './saved-rounds.ts'

export interface EarlierRoundOptions
  extends Pick<SavedRoundsOptions, 'data' | 'run' | 'changes' | 'steps' | 'withheld' | 'log'> {
  /** Sends without reserving or storing anything. */
  readonly mesh: Mesh
  readonly reserved: Reservation | undefined
  /** The step of the checkpoint. */
  readonly modelStep: Step
}

/** Returns undefined unless the files are sound, and fit together as they do after a crash. */
export async function findEarlierRound(options: EarlierRoundOptions): Promise<EarlierRound | undefined> {
  const { data, run, changes, steps, reserved, modelStep, log } = options
  const stored = await roundFile(data).read()
  if (stored?.run !== run || stored.changes !== changes || reserved === undefined) return undefined
  const hasAllMessages =
    reserved.changes <= changes && stored.since <= stored.step && reserved.floor <= stored.floor
  if (!hasAllMessages || ![stored.step - 1, stored.step].includes(modelStep)) return undefined
  const positions = await openPositions(data)
  if (positions === undefined) return undefined
  if (modelStep < steps && ![modelStep, modelStep + 1].includes(positions.step)) return undefined

  // A step is reserved before anything is signed in it. So of a later step, only the update is worth keeping.
  const messages = stored.messages.filter(({ tag }) => isReserved(tag.step, options) || isUpdate(tag))
  for (const message of messages) {
    if ((await readPayload(data, message)) !== undefined) continue
    log.warn(
      ...logLineOf(stateError({ code: 'DAEMON_ROUND_NOT_RESUMED', path: payloadPath(data, message.tag) })),
    )
    return undefined
  }
  return new EarlierRound({ ...stored, messages }, positions, options)
}

/** The floor of an earlier roster reserves nothing under this one. */
function isReserved(step: Step, { reserved, changes }: EarlierRoundOptions): boolean {
  return reserved?.changes === changes && step <= reserved.floor
}

export class EarlierRound {
  readonly stored: StoredRound
  /** The round in which this member goes on. */
  readonly step: Step
  readonly #options: EarlierRoundOptions
  readonly #positions: PositionsFile
  /**
   * The update of `step`, which the protocol may not have revealed yet.
   *
   * If that is the last round, a restarted script's loop does not run at all. Its `round` and `rounds` stay 0, and it
   * only receives the final model.
   */
  readonly #update: StoredMessage | undefined
  readonly #resent = new Set<string>()

  constructor(stored: StoredRound, positions: PositionsFile, options: EarlierRoundOptions) {
    this.stored = stored
    this.step = options.modelStep + 1
    this.#options = options
    this.#positions = positions
    this.#update = stored.messages.find(({ tag }) => isUpdate(tag) && tag.step === this.step)
  }

  get hasUpdate(): boolean {
    return this.#update !== undefined
  }

  /** Undoes the work that this member will repeat, and sends again what the others may have missed. */
  async takeUp(): Promise<void> {
    const { data, mesh, withheld } = this.#options
    const isBegun = this.step === this.stored.step
    if (isBegun) await restoreEarlierFile(data, 'rule', this.stored)
    if (isBegun && !this.hasUpdate) {
      await restoreEarlierFile(data, 'local', this.stored)
      await withheld?.reclaim(this.step)
    } else await withheld?.release()
    mesh.advance(this.step)
    for (const message of this.stored.messages) if (message !== this.#update) await this.#resend(message)
  }

  isResent(tag: Tag): boolean {
    return this.#resent.has(formatTag(tag))
  }

  /** @param missedUntil see `ResumedRound`. The others have then ended this round, so its update is no secret */
  async resume(missedUntil: Step | undefined): Promise<ResumedRound> {
    const { step } = this
    const { positions, readPositions } = this.#positions
    const senders = positions.filter((position) => position.step >= step - 1).map(({ peer }) => peer)
    const round = { step, senders, readPositions, missedUntil, update: undefined }
    if (this.#update === undefined) return round
    if (missedUntil === undefined) {
      this.#options.log.info('the update of this round was saved, so it is not trained again', { step })
      return { ...round, update: await this.#read(this.#update) }
    }
    if (isReserved(step, this.#options)) await this.#resend(this.#update)
    return round
  }

  async #resend(message: StoredMessage): Promise<void> {
    const { mesh } = this.#options
    const payload = await this.#read(message)
    this.#resent.add(formatTag(message.tag))
    if (message.isOffer) mesh.offer(message.tag, payload)
    else await mesh.publish(message.tag, payload)
  }

  /** Payloads can be whole models, so they are not kept in memory after their first check. */
  async #read(message: StoredMessage): Promise<Uint8Array> {
    const { data } = this.#options
    const payload = await readPayload(data, message)
    if (payload !== undefined) return payload
    throw stateError({ code: 'DAEMON_FILE_DAMAGED', path: payloadPath(data, message.tag) })
  }
}
