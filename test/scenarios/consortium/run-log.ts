/** What an observer of all sites sees of a run. The claims are checked against it, and the attackers read it. */
import type { StepReport } from '../../../src/agreement/step-report.ts'
import type { Clock, Milliseconds, PeerId, Step, Tag } from '../../../src/messaging/mesh.ts'
import { formatTag } from '../../../src/messaging/tag.ts'
import type { RecordFindings } from '../../../src/results/record/check-record.ts'
import { type Accident, type Consortium, sitesWith } from './consortium.ts'
import type { Timetable } from './timetable.ts'

export const roundTag = (step: Step, kind: string): Tag => ({ step, phase: 'gradient', kind, round: 0 })

export interface SentMessage {
  readonly atMs: Milliseconds
  readonly payload: Uint8Array
}

export interface RoundResult {
  readonly atMs: Milliseconds
  /** The sites whose update has entered the rule with a commitment that holds. */
  readonly counted: readonly number[]
  /** Also those whose late update has entered the rule. */
  readonly arrived: readonly number[]
  readonly agreement: { before: Float32Array; after: Float32Array; received: readonly number[] } | undefined
}

/** The time in which an honest site was cut off, or not running. */
export interface Absence {
  readonly kind: Exclude<Accident['kind'], 'death' | 'hang' | 'crash'>
  readonly sites: readonly number[]
  readonly fromMs: Milliseconds
  /** When the sites were started or reachable again. */
  backMs: Milliseconds
  /** When they had connected. */
  untilMs: Milliseconds
}

export class RunLog {
  readonly consortium: Consortium
  readonly timetable: Timetable
  /** In the order of the sites. */
  readonly peers: readonly PeerId[]
  readonly clock: Pick<Clock, 'now' | 'sleep'>
  /** The honest sites that train. */
  readonly trainers: readonly number[]
  readonly absences: Absence[] = []
  /** The rounds in which an honest commitment took longer than delta to cross a slow link. Only the simulator tells. */
  readonly congestedRounds = new Set<Step>()
  /** When the first honest site began to train each round. */
  readonly beginnings = new Map<Step, Milliseconds>()
  /** The verified records of the honest daemons, by site. */
  readonly records = new Map<number, RecordFindings>()
  /** The latest round that a site other than an attacker has begun, or is about to begin. */
  reached: Step = 1
  readonly #messages = new Map<string, SentMessage>()
  readonly #results = new Map<string, RoundResult>()
  /** The sites that have trained since their last commitment. */
  readonly #haveTrained = new Set<number>()
  readonly #trainedUpdates = new Set<string>()
  readonly #waiting = new Set<() => void>()

  constructor(
    consortium: Consortium,
    timetable: Timetable,
    peers: readonly PeerId[],
    clock: RunLog['clock'],
  ) {
    this.consortium = consortium
    this.timetable = timetable
    this.peers = peers
    this.clock = clock
    this.trainers = sitesWith(consortium, 'trainer')
  }

  /** Prints a line if the environment has `LOG=1`. */
  note(line: string): void {
    if (process.env.LOG) console.log(`${(this.clock.now() / 1000).toFixed(3)} * ${line}`)
  }

  beginTraining(site: number, round: Step): void {
    if (this.trainers.includes(site) && !this.beginnings.has(round))
      this.beginnings.set(round, this.clock.now())
    this.#reach(site, round)
    this.#changed(`m${site} trains round ${round}`)
  }

  endTraining(site: number): void {
    this.#haveTrained.add(site)
  }

  addMessage(site: number, tag: Tag, payload: Uint8Array): void {
    // A restarted site sends its saved messages again. Their first time counts.
    const first = this.message(site, tag)
    if (first !== undefined && Buffer.compare(first.payload, payload) === 0) return
    this.#messages.set(`${site} ${formatTag(tag)}`, { atMs: this.clock.now(), payload: payload.slice() })
    // With f = 0, a round has no commitments.
    if (tag.kind === (this.consortium.f > 0 ? 'commit' : 'update') && this.#haveTrained.delete(site))
      this.#trainedUpdates.add(`${site} ${tag.step}`)
    // The agreement on models after a round counts as the beginning of the next one.
    if (tag.kind === 'update') this.#reach(site, tag.step + 1)
    this.#changed(`m${site} signs ${formatTag(tag)}`)
  }

  addReport(site: number, { step, gradient, model }: StepReport): void {
    const sitesOf = (peers: readonly PeerId[] = []) => peers.map((peer) => this.peers.indexOf(peer)).sort()
    const counted = sitesOf(gradient?.received.filter((peer) => !gradient.uncommitted?.includes(peer)))
    const arrived = sitesOf(gradient?.received)
    const agreement = model && {
      before: model.before.slice(),
      after: model.after.slice(),
      received: sitesOf(model.received),
    }
    this.#results.set(`${site} ${step}`, { atMs: this.clock.now(), counted, arrived, agreement })
    this.#reach(site, step + 1)
    this.#changed(`m${site} ends round ${step} with the updates of ${counted}`)
  }

  message(site: number, tag: Tag): SentMessage | undefined {
    return this.#messages.get(`${site} ${formatTag(tag)}`)
  }

  revealedAt(site: number, round: Step): Milliseconds | undefined {
    return this.message(site, roundTag(round, 'update'))?.atMs
  }

  result(site: number, round: Step): RoundResult | undefined {
    return this.#results.get(`${site} ${round}`)
  }

  /** False if the site has sent no update in `round`, or one without any training. */
  hasTrained(site: number, round: Step): boolean {
    return this.#trainedUpdates.has(`${site} ${round}`)
  }

  /** Resolves as soon as `holds` is true of this log. */
  until(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = () => {
        if (!holds()) return
        this.#waiting.delete(check)
        resolve()
      }
      this.#waiting.add(check)
      check()
    })
  }

  untilRound(round: Step): Promise<void> {
    return this.until(() => Math.max(...this.beginnings.keys()) >= round)
  }

  #reach(site: number, round: Step): void {
    if (this.consortium.sites[site]?.role !== 'attacker') this.reached = Math.max(this.reached, round)
  }

  #changed(line: string): void {
    this.note(line)
    for (const check of this.#waiting) check()
  }
}
