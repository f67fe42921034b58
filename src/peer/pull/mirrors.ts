/**
 * Downloads a payload from mirrors (mirror-choice.ts), and from its origin only if they fail.
 *
 * When the first mirror is overdue (mirror-times.ts), a second one is asked too. The origin is asked after three times
 * that time, which lets honest mirrors replace a faulty one first. A mirror that refuses, leaves or sends wrong data is
 * replaced at once.
 */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import { IdleTimer, ownTimeMs } from '../base/own-time.ts'
import type { Reachability } from '../host/reachability.ts'
import { MirrorChoice } from './mirror-choice.ts'
import { MirrorTimes, type TimedDownload } from './mirror-times.ts'
import type { Payload } from './payload.ts'

const patienceBeforeOrigin = 3
const maxRunningMirrors = 2

export interface MirroredDownload {
  /** Pulls from a mirror. Resolves to undefined if the pull ends before the payload is complete. */
  fromMirror(mirror: PeerId, onBytes: () => void, signal: AbortSignal): Promise<Payload | undefined>
  /** Pulls from the origin and, if it fails, from any member. */
  fromOrigin(onBytes: () => void, signal: AbortSignal): Promise<Payload>
}

/** The member that has completed a payload. `mirror` is absent if the mirrors were replaced. */
interface Completion {
  readonly payload: Payload
  readonly mirror?: PeerId
}

export class Mirrors {
  readonly #reachability: Pick<Reachability, 'attachmentOf' | 'reachable'>
  readonly #choice: MirrorChoice
  readonly #times: MirrorTimes

  constructor(
    self: PeerId,
    reachability: Pick<Reachability, 'attachmentOf' | 'reachable'>,
    headStartMs: Milliseconds,
  ) {
    this.#reachability = reachability
    this.#choice = new MirrorChoice(self)
    this.#times = new MirrorTimes(headStartMs)
  }

  /** Downloads a payload that is for all members. Rejects when `parent` aborts. */
  download(envelope: Envelope, download: MirroredDownload, parent: AbortSignal): Promise<Payload> {
    const { from: origin, tag, byteLength } = envelope
    const attachment = this.#reachability.attachmentOf(origin)
    if (attachment === 'direct' || attachment === 'none') return download.fromOrigin(() => {}, parent)
    const mirrors = this.#choice.mirrorsFor(origin, tag.step, attachment, this.#reachability.reachable)
    const timed: TimedDownload = { origin, server: mirrors[0] ?? origin, byteLength }
    const startedAt = ownTimeMs()
    const onBytes = () => this.#times.onBytes(timed, ownTimeMs() - startedAt)
    if (mirrors.length === 0) return download.fromOrigin(onBytes, parent)
    return withChildSignal(parent, async (signal) => {
      const race = new MirrorRace(() => this.#times.patienceMs(timed), signal)
      const lastPatience = attachment === 'dialled-in' && mirrors.length === 1 ? 1 : patienceBeforeOrigin
      await race.run(mirrors, lastPatience, (mirror) =>
        download.fromMirror(mirror, mirror === timed.server ? onBytes : () => {}, signal),
      )
      const originAskedAt = ownTimeMs()
      const fromOrigin = async (): Promise<Completion> => ({
        payload: await download.fromOrigin(() => {}, signal),
      })
      const { payload, mirror } = race.completion ?? (await Promise.race([race.completed, fromOrigin()]))
      if (mirror === timed.server) this.#times.onMirrored(timed, ownTimeMs() - startedAt)
      if (mirror === undefined) this.#times.onReplaced(timed, ownTimeMs() - originAskedAt)
      for (const [asked, isLate] of race.asked) {
        const result = mirror === undefined ? 'replaced' : isLate ? 'late' : 'punctual'
        this.#choice.record(origin, asked, tag.step, result)
      }
      return payload
    })
  }
}

/** The pulls of one payload from its mirrors. */
class MirrorRace {
  /** The mirrors that were asked, and whether each has failed or was overdue. */
  readonly asked = new Map<PeerId, boolean>()
  completion: Completion | undefined
  readonly #completed = Promise.withResolvers<Completion>()
  readonly #patienceMs: () => Milliseconds
  readonly #signal: AbortSignal
  readonly #startedAt = ownTimeMs()
  readonly #running = new Set<PeerId>()
  #wake = () => {}

  constructor(patienceMs: () => Milliseconds, signal: AbortSignal) {
    this.#patienceMs = patienceMs
    this.#signal = signal
    signal.addEventListener('abort', () => this.#wake(), { once: true })
  }

  get completed(): Promise<Completion> {
    return this.#completed.promise
  }

  /**
   * Resolves when the payload is complete, all mirrors have failed, or `lastPatience` times the patience has passed.
   * Running pulls go on.
   */
  async run(
    mirrors: readonly PeerId[],
    lastPatience: number,
    pull: (mirror: PeerId) => Promise<Payload | undefined>,
  ): Promise<void> {
    const waiting = [...mirrors]
    while (this.completion === undefined) {
      this.#signal.throwIfAborted()
      const [elapsedMs, patienceMs] = [ownTimeMs() - this.#startedAt, this.#patienceMs()]
      const isOverdue = elapsedMs >= patienceMs
      const [first = ''] = mirrors
      if (isOverdue) this.asked.set(first, true)
      const next = this.#running.size < (isOverdue ? maxRunningMirrors : 1) ? waiting.shift() : undefined
      if (next !== undefined) this.#start(next, pull(next))
      else if (this.#running.size === 0 || elapsedMs >= lastPatience * patienceMs) return
      else await this.#sleep((isOverdue ? lastPatience : 1) * patienceMs - elapsedMs)
    }
  }

  #start(mirror: PeerId, pulled: Promise<Payload | undefined>): void {
    this.asked.set(mirror, false)
    this.#running.add(mirror)
    const onEnd = (payload: Payload | undefined) => {
      this.#running.delete(mirror)
      if (payload === undefined) this.asked.set(mirror, true)
      else this.completion ??= { payload, mirror }
      if (this.completion !== undefined) this.#completed.resolve(this.completion)
      this.#wake()
    }
    // If the payload's file cannot be written, the download from the origin meets the same error and reports it.
    pulled.then(onEnd, () => onEnd(undefined))
  }

  /** Resolves after `ms`, or earlier if a pull ends or the signal aborts. */
  async #sleep(ms: Milliseconds): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = new IdleTimer(Math.ceil(ms), resolve)
    this.#wake = resolve
    await promise
    timer.stop()
  }
}
