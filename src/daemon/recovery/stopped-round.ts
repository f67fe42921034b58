/**
 * Lets a member of LEARN go on in the round in which it was stopped. Such a member saves no round while it trains. So it
 * writes the messages that it has signed when it stops, and its next process sends the same bytes under their tags.
 *
 * The round's file either lists every message signed from its step on, or does not exist: a process signs nothing after
 * it has written the file, and the next one removes it before it signs. Without the file, the reservation applies.
 */

import type { Mesh, Milliseconds, PublishOptions, Step, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import { type Learner, wrapLearner } from '../../model/learner.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import {
  readPayload,
  removeSavedRound,
  roundFile,
  type StoredMessage,
  writePayload,
} from '../saved-rounds/round-file.ts'
import { stateError } from '../state/errors.ts'
import type { SavedState } from './recovery-rules.ts'
import type { ReservedSteps } from './reserved-steps.ts'
import { hasConstantPayload } from './write-then-sign.ts'

interface StoppedRoundOptions {
  readonly data: string
  readonly log: Log
  readonly mesh: Mesh
  readonly run: string
  /** The number of changes of the roster. */
  readonly changes: number
  readonly reserved: Pick<ReservedSteps, 'reservation'>
  /** Returns the last step whose model this member has. */
  readonly modelStep: () => Step
}

interface Message {
  readonly tag: Tag
  /** Present if an earlier process has signed the message. The mesh holds those of this process. */
  readonly bytes?: Uint8Array
}

/** The mesh returns a message of this member at once, unless it has dropped it. */
const readBackMs: Milliseconds = 1_000

export class StoppedRound {
  /** The mesh through which this member must sign. */
  readonly mesh: Mesh
  readonly #options: StoppedRoundOptions
  /** The messages of the last two steps in which this member has signed. */
  readonly #messages = new Map<string, Message>()
  /** The last step with a message that the file cannot hold, as under the policy `reliable`. */
  #unlistedStep: Step = 0
  /** Undefined until this process signs. */
  #removal: Promise<void> | undefined
  #isStopped = false

  constructor(options: StoppedRoundOptions) {
    this.#options = options
    this.mesh = wrapMesh(options.mesh, {
      publish: async (tag, bytes, how) => {
        if (hasConstantPayload(tag)) return options.mesh.publish(tag, bytes, how)
        if (this.#isStopped) return
        const message = this.#list(tag, how)
        await this.#removeFile()
        await options.mesh.publish(tag, message.bytes ?? bytes, how)
      },
      offer: (tag, payload) => {
        if (hasConstantPayload(tag)) return options.mesh.offer(tag, payload)
        if (this.#isStopped) return
        this.#unlistedStep = Math.max(this.#unlistedStep, tag.step)
        // The next `publish` reports a failure.
        this.#removeFile().then(
          () => options.mesh.offer(tag, payload),
          () => {},
        )
      },
    })
  }

  /** Reads the round of an earlier process. Returns undefined unless its files are sound, and as new as the reservation. */
  async takeUp(): Promise<Pick<SavedState, 'floor' | 'repeatedStep'> | undefined> {
    const { data, mesh, run, changes, reserved, modelStep } = this.#options
    const { reservation } = reserved
    const stored = await roundFile(data).read()
    if (stored?.run !== run || stored.changes !== changes) return undefined
    if (reservation?.changes !== changes || reservation.floor > stored.floor) return undefined

    const messages: Required<Message>[] = []
    for (const message of stored.messages) {
      const bytes = await readPayload(data, message)
      if (bytes === undefined) return undefined
      messages.push({ tag: message.tag, bytes })
    }
    for (const message of messages) this.#messages.set(formatTag(message.tag), message)

    // The others may have stopped in the round that this member has completed.
    for (const { tag, bytes } of messages.filter(({ tag }) => tag.step === modelStep())) {
      mesh.advance(tag.step)
      await mesh.publish(tag, bytes)
    }
    return { floor: Math.max(stored.step - 1, modelStep()), repeatedStep: this.#newestStep }
  }

  /** Training for a gradient that is signed already would only cost time and privacy budget. */
  withoutRepeatedTraining(learner: Learner): Learner {
    if (this.#messages.size === 0) return learner
    const isSigned = (step: Step) =>
      this.#messages.values().some(({ tag, bytes }) => tag.step === step && bytes !== undefined)
    return wrapLearner(learner, {
      gradient: async (options) =>
        isSigned(options.step) ? new Float32Array(learner.dimension) : learner.gradient(options),
    })
  }

  /** Writes the round. This process signs nothing afterwards. If the write fails, the next process skips the round. */
  async save(): Promise<void> {
    const { data, log } = this.#options
    this.#isStopped = true
    // Until this process signs, the files that it has found stay true.
    if (this.#removal === undefined) return
    await this.#write().catch((error: unknown) =>
      log.warn(...logLineOf(stateError({ code: 'DAEMON_ROUND_NOT_SAVED', data, reason: reasonOf(error) }))),
    )
  }

  get #newestStep(): Step {
    return Math.max(0, ...this.#messages.values().map(({ tag }) => tag.step))
  }

  #list(tag: Tag, how: PublishOptions | undefined): Message {
    const isPlainVector = tag.kind === 'value' && (tag.origin ?? tag.part ?? how?.to) === undefined
    if (!isPlainVector) this.#unlistedStep = Math.max(this.#unlistedStep, tag.step)

    for (const [key, old] of this.#messages) if (old.tag.step < tag.step - 1) this.#messages.delete(key)
    const message = this.#messages.get(formatTag(tag)) ?? { tag }
    this.#messages.set(formatTag(tag), message)
    return message
  }

  #removeFile(): Promise<void> {
    const { data } = this.#options
    this.#removal ??= removeSavedRound(data).catch((cause: unknown) => {
      const failure = { data, file: 'medoid-round.json', reason: reasonOf(cause) }
      throw stateError({ code: 'DAEMON_CANNOT_RECORD', ...failure }, { cause })
    })
    return this.#removal
  }

  async #write(): Promise<void> {
    const { data, mesh, run, changes, reserved, modelStep } = this.#options
    await this.#removal
    const step = Math.max(this.#newestStep, modelStep() + 1, this.#unlistedStep + 1)

    const messages: StoredMessage[] = []
    for (const { tag, bytes } of this.#messages.values()) {
      if (tag.step < step - 1 || tag.step <= this.#unlistedStep) continue
      const payload = bytes ?? (await mesh.ask(mesh.self, tag, { signal: timeoutSignal(readBackMs) }))
      messages.push({ tag, isOffer: false, payload: await writePayload(data, tag, payload) })
    }

    const floor = reserved.reservation?.floor ?? 0
    const earlier = { local: false, rule: false }
    await roundFile(data).write({ run, changes, step, since: step, floor, messages, earlier })
  }
}
