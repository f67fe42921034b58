/**
 * Store, then sign: keeps on disk all that a member of local steps needs to go on in its round after a restart.
 *
 *   before the training     the checkpoint, and the files that the round will replace
 *   before each signature   the message; with a commitment, also its update
 *   after the exchange      all members' positions
 *
 * The round's file either lists every message signed since the round before, or does not exist. Without it, a restarted
 * member skips what it may have signed (recovery-rules.ts). That is the price of a full disk, and of rounds that are too
 * short to be worth saving (saving-cost.ts). A member that is stopped saves even those.
 */

import type { Clock, Milliseconds, Step, Tag } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import type { WithheldRound } from '../../privacy/withheld-round.ts'
import type { BegunRound, NewMessage, RoundSaver } from '../../protocols/round-saver.ts'
import { updateTags } from '../../protocols/tags.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { MissCause } from '../../util/format.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { copyBytes } from '../../util/typed-array.ts'
import { stateError } from '../state/errors.ts'
import { keepEarlierFiles } from './earlier-files.ts'
import { writePositions } from './positions-file.ts'
import { maxInlineBytes, removePayload, removeSavedRound, roundFile, type StoredRound } from './round-file.ts'
import { SavingCost } from './saving-cost.ts'
import { SentMessages } from './sent-messages.ts'

/** Remembers why an update of this member contains no training. */
export interface UntrainedRounds {
  addUntrained(step: Step, cause: MissCause): void
  whyUntrained(step: Step): MissCause | undefined
}

export interface SavedRoundsOptions extends Pick<StoredRound, 'run' | 'changes'> {
  readonly data: string
  readonly steps: Step
  /** The size of the checkpoint and the positions together. */
  readonly bytes: number
  /** The size of the model with the server optimiser's state. */
  readonly stateBytes: number
  /** Returns the last step that is reserved on disk. */
  readonly floor: () => Step
  /** Whether this member's model is exactly the result of `step`, and so worth going on from. */
  readonly hasModelOf: (step: Step) => boolean
  /** Writes the checkpoint, unless it is current. */
  readonly saveModel: (state: { readonly hasSavedRound: boolean }) => Promise<void>
  readonly histories: Pick<UntrainedRounds, 'whyUntrained'>
  readonly withheld: WithheldRound | undefined
  readonly clock: Clock
  readonly log: Log
}

/** This many rounds after a long one are saved from their start. Any other is saved once it has become long. */
const roundsAfterLong = 2

export const isUpdate = (tag: Tag): boolean => matchesTag(updateTags, tag)

export class SavedRounds implements RoundSaver {
  readonly #options: SavedRoundsOptions
  readonly #messages: SentMessages
  readonly #cost: SavingCost
  /** Undefined while no round is on disk. */
  #saved: Pick<StoredRound, 'step' | 'earlier' | 'untrained'> | undefined
  /** The latest round, unless this member could not go on in it. */
  #round: BegunRound | undefined
  /** The last round that has ended unsaved. Its messages stay in memory, because a stop must save them too. */
  #keptStep: Step | undefined
  #positionsStep: Step | undefined
  /** The last round that is saved from its start. */
  #savesUntil: Step | undefined
  #roundSince: Milliseconds | undefined
  /** The part of the round that went into saving. On a slow disk, it must not make every round look long. */
  #savingMs: Milliseconds = 0
  #timer: AbortController | undefined
  #lastWork: Promise<unknown> = Promise.resolve()
  #hasWarned = false

  /** @param stored the round of an earlier process, which this one goes on with */
  constructor(options: SavedRoundsOptions, stored?: StoredRound) {
    this.#options = options
    this.#messages = new SentMessages(stored)
    this.#cost = new SavingCost(options.clock, options.bytes)
    this.#saved = stored
    this.#savesUntil = stored && stored.step + roundsAfterLong
  }

  get isSaving(): boolean {
    return this.#saved !== undefined
  }

  hasUpdateOf(step: Step): boolean {
    return this.#messages.has({ ...updateTags, step })
  }

  beginRound(round: BegunRound): Promise<void> {
    const { steps, hasModelOf, clock } = this.#options
    this.#roundSince ??= clock.now()
    this.#savesUntil ??= round.step
    const isExpectedLong = round.step <= this.#savesUntil
    return this.#inTurn(async () => {
      if (!this.isSaving && this.#keptStep !== round.step - 1) this.#messages.forgetBefore(round.step)
      const canSave = round.step <= steps && round.step >= this.#messages.since && hasModelOf(round.step - 1)
      this.#round = canSave ? round : undefined
      if (!canSave) await this.#remove()
      else if (isExpectedLong || this.isSaving) await this.#saveRound(round)
      else this.#saveOnceLong(round)
    })
  }

  endExchange(round: BegunRound): Promise<void> {
    const { data, steps, clock } = this.#options
    const roundMs = clock.now() - (this.#roundSince ?? 0) - this.#savingMs
    if (roundMs >= this.#cost.shortestSavedMs) this.#savesUntil = round.step + roundsAfterLong
    this.#roundSince = clock.now()
    this.#savingMs = 0
    this.#timer?.abort()
    return this.#inTurn(async () => {
      if (round.step === steps || this.#round === undefined) return
      if (this.isSaving && round.step < (this.#savesUntil ?? 0)) return this.#savePositions(round, round.step)
      await this.#messages.keepInMemory(round.step, data)
      this.#keptStep = round.step
      if (this.isSaving) await this.#removeFiles()
    })
  }

  /** Resolves once `messages` may be signed. @throws DAEMON_CANNOT_RECORD, PRIVACY_LEDGER_FAILED */
  async store(messages: readonly NewMessage[]): Promise<void> {
    await this.#inTurn(async () => {
      for (const message of messages) this.#keep(message)
      if (this.#messages.hasUnwritten) await this.#writeFile()
    })
    if (messages.some(({ tag }) => isUpdate(tag))) await this.#options.withheld?.release()
  }

  /** Saves the current round, however short it is. Call this when the member is stopped. */
  save(): Promise<void> {
    return this.#inTurn(async () => {
      const round = this.#round
      if (round !== undefined && this.#options.hasModelOf(round.step - 1)) await this.#saveRound(round)
    })
  }

  /** Removes the saved round. Call this before this member says that it skips, and at the end of the run. */
  discard(): Promise<void> {
    this.#timer?.abort()
    this.#savesUntil = undefined
    this.#round = undefined
    return this.#inTurn(() => {
      this.#messages.forgetBefore((this.#keptStep ?? 0) + 1)
      return this.#remove()
    })
  }

  /** Resolves when nothing more is written. The files stay. */
  async close(): Promise<void> {
    this.#timer?.abort()
    await this.#lastWork
  }

  /** An update stays unchanged for its round. A whole model does not, and is copied only if its round will be saved. */
  #keep(message: NewMessage): void {
    const { tag, bytes } = message
    if (this.isSaving || isUpdate(tag)) this.#messages.add(message)
    else if (bytes.length <= maxInlineBytes || tag.step <= (this.#savesUntil ?? 0))
      this.#messages.add({ ...message, bytes: copyBytes(bytes) })
    else this.#messages.forgetBefore(tag.step + 1)
  }

  #saveOnceLong(round: BegunRound): void {
    const { clock } = this.#options
    this.#timer = new AbortController()
    const { signal } = this.#timer
    const save = async () => {
      await clock.sleep(this.#cost.shortestSavedMs, { signal })
      if (!signal.aborted) await this.#inTurn(() => this.#saveRound(round))
    }
    // If the files can be neither written nor removed, the next message fails too.
    save().catch(() => {})
  }

  /** In this order, the files fit together after a crash between any two writes. */
  async #saveRound(round: BegunRound): Promise<void> {
    const { data, saveModel, withheld } = this.#options
    const { step, isTooLateToTrain } = round
    if (this.#saved?.step === step || step < this.#messages.since) return
    await this.#savePositions(round, step - 1)
    await saveModel({ hasSavedRound: this.isSaving })
    if (!this.hasUpdateOf(step)) await withheld?.begin(step)
    this.#saved = {
      step,
      earlier: await keepEarlierFiles(data),
      untrained: isTooLateToTrain ? 'behind' : undefined,
    }
    // The others may still lack the messages of the round before.
    const outdated = this.#messages.forgetBefore(step - 1)
    await this.#writeFile()
    for (const message of outdated) await removePayload(data, message)
  }

  async #savePositions({ withPositions }: BegunRound, step: Step): Promise<void> {
    if (this.#positionsStep === step) return
    const { data, stateBytes } = this.#options
    await withPositions((positions) => {
      const bytes = positions.reduce((sum, position) => sum + position.bytes.byteLength, 0)
      return this.#cost.measure(bytes, () => writePositions(data, step, positions, stateBytes))
    })
    this.#positionsStep = step
  }

  async #writeFile(): Promise<void> {
    if (this.#saved === undefined) return
    const { data, run, changes, floor, histories } = this.#options
    const { step, earlier, untrained = histories.whyUntrained(step) } = this.#saved
    await roundFile(data).write({
      ...{ run, changes, step, earlier, untrained },
      since: this.#messages.since,
      floor: Math.max(floor(), this.#messages.newestStep),
      messages: await this.#messages.write(data),
    })
  }

  async #remove(): Promise<void> {
    if (!this.isSaving && this.#positionsStep === undefined) return
    await this.#removeFiles()
    this.#messages.forgetBefore(this.#messages.newestStep + 1)
  }

  async #removeFiles(): Promise<void> {
    await removeSavedRound(this.#options.data)
    this.#saved = undefined
    this.#positionsStep = undefined
  }

  /** Runs `work` after all earlier work. If it fails, the member goes on without a saved round. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    const { clock } = this.#options
    const timed = async () => {
      const startedAt = clock.now()
      await work()
      this.#savingMs += clock.now() - startedAt
    }
    const done = this.#lastWork.then(timed).catch((error: unknown) => this.#giveUp(reasonOf(error)))
    this.#lastWork = done.catch(() => {})
    return done
  }

  async #giveUp(reason: string): Promise<void> {
    const { data, log } = this.#options
    await this.#remove().catch((cause: unknown) => {
      throw stateError({ code: 'DAEMON_CANNOT_RECORD', data, file: 'medoid-round.json', reason }, { cause })
    })
    if (!this.#hasWarned) log.warn(...logLineOf(stateError({ code: 'DAEMON_ROUND_NOT_SAVED', data, reason })))
    this.#hasWarned = true
  }
}
