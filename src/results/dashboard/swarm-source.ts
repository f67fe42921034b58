/** Collects the data that the page shows: the peers' current status, and new points for the charts. */

import { describeModel } from '../../util/format.ts'
import type { PooledStatus } from '../scores/comparisons.ts'
import type { PlottedPoint, ReportedFigures, RunNotes, WatchedPeer } from '../status/run-content.ts'
import type { DaemonStatus } from '../status/status.ts'
import { finiteFigures, pointOf, type StepEvaluation } from './figures.ts'
import { ownCurve, shortPeer } from './member-view.ts'
import type { SiteOutcome } from './outcome-view.ts'
import { pausedFor } from './pause.ts'
import type { RunSample, RunSource } from './run-watcher.ts'

/** How many of a member's measurements wait for the next `sample`, which comes within five seconds. It bounds a flood. */
const maxWaitingMeasurements = 200

function isTraining({ status, isStopped }: WatchedPeer): boolean {
  if (status === undefined || isStopped || pausedFor(status)) return false
  return status.phase === 'learning' || status.phase === 'done'
}

export class SwarmSource implements RunSource {
  readonly #read: () => readonly WatchedPeer[]
  readonly #describe: (swarm: DaemonStatus['swarm']) => string
  /** The step of each curve's latest point, so that no point is added twice. The key is "<kind> <curve>". */
  readonly #lastSteps = new Map<string, number>()
  /** The last steps that an earlier process has recorded, by the same keys. */
  readonly #recordedSteps = new Map<string, number>()
  readonly #points: PlottedPoint[] = []
  readonly #waiting = new Map<string, StepEvaluation[]>()
  /** The highest step of each member's published results so far. */
  readonly #highestSteps = new Map<string, number>()
  #pooled: PooledStatus | undefined
  readonly #outcomes = new Map<string, Partial<SiteOutcome>>()
  /** The trainings of this peer's script, by round, until that round's update is sent. A run may end before. */
  readonly #trainings = new Map<number, PlottedPoint>()
  #notes: RunNotes = {}

  /**
   * @param read returns the status of the peers
   * @param describe describes the protocol in one line, for the list of runs
   */
  constructor(read: () => readonly WatchedPeer[], describe: (swarm: DaemonStatus['swarm']) => string) {
    this.#read = read
    this.#describe = describe
  }

  /**
   * Adds a measurement to a curve as soon as it is made. A peer's status contains only the latest measurement, so
   * polling the status with `sample` would miss measurements in a fast run.
   */
  addMeasurement(curve: string, measurement: StepEvaluation): void {
    // A script that was busy at the end is tested later, in the same step.
    this.#add(measurement.fromScript ?? 'evaluation', pointOf(curve, measurement))
  }

  /** Keeps the points of `curve` as they are, up to the last status of an earlier process. */
  continueAfter(curve: string, { step, evaluation }: DaemonStatus): void {
    this.#recordedSteps.set(`step ${curve}`, step)
    if (evaluation)
      this.#recordedSteps.set(`${evaluation.fromScript ?? 'evaluation'} ${curve}`, evaluation.step)
  }

  /** Adds the metrics that this peer's script has passed to `send`. Of several in one round, the last ones count. */
  addTraining(step: number, training: ReportedFigures): void {
    if (Object.keys(training).length === 0) return
    this.#trainings.set(step, { curve: ownCurve, step, timeMs: Date.now(), figures: {}, training })
  }

  /** Call this when the peer stops. After a restart, it sends its last training without repeating it. */
  keepOpenTrainings(): void {
    this.addPoints([...this.#trainings.values()])
    this.#trainings.clear()
  }

  addNotes(notes: RunNotes): void {
    this.#notes = { ...this.#notes, ...notes }
  }

  /** Adds points that a watched peer has recorded itself. */
  addPoints(points: readonly PlottedPoint[]): void {
    this.#points.push(...points)
  }

  /** Keeps another member's measurement for the next `sample`, which would see only the latest one in the status. */
  addPublished(peer: string, measurement: StepEvaluation): void {
    const others = this.#waiting.get(peer)?.filter(({ step }) => step !== measurement.step) ?? []
    this.#waiting.set(peer, [...others, measurement].slice(-maxWaitingMeasurements))
  }

  addOutcome(name: string, outcome: Omit<SiteOutcome, 'name'>): void {
    this.#outcomes.set(name, { ...this.#outcomes.get(name), ...outcome })
  }

  /** Shows a rehearsal's exact results in place of those that its members have estimated. */
  setPooled(results: PooledStatus): void {
    this.#pooled = results
  }

  sample(): RunSample | undefined {
    const pooled = this.#pooled
    const peers = this.#read().map((read) => {
      const peer = pooled && read.status ? { ...read, status: { ...read.status, ...pooled } } : read
      return { ...peer, ...this.#outcomes.get(peer.name) }
    })
    const swarm = peers.find(({ status }) => status !== undefined)?.status?.swarm
    if (swarm === undefined) return undefined
    const watched = new Set(peers.map(({ status }) => status?.peer))
    for (const { name, status } of peers) {
      if (status === undefined || status.attack !== undefined) continue
      const { step, evaluation, gradient, model, bytesOut, members } = status
      if (evaluation !== undefined) this.addMeasurement(name, evaluation)
      const figures = finiteFigures({ spread: (gradient ?? model)?.before, bytesOut })
      if (step > 0) this.#add('step', { curve: name, step, timeMs: Date.now(), figures })
      this.#addDueTrainings(status)
      // A member may claim any step. Its claim is shown only when this peer has come that far.
      for (const { peer, published } of members) {
        if (published === undefined || watched.has(peer)) continue
        this.addPublished(peer, published)
        for (const one of this.#takeDue(peer, step)) this.addMeasurement(shortPeer(peer), one)
      }
    }
    const settings = `${this.#describe(swarm)}, ${describeModel(swarm.model)}, ${swarm.steps} rounds`
    return {
      run: { swarm: swarm.id, name: swarm.name, settings },
      state: { kind: 'swarm', peers, ...this.#notes },
      points: this.#points.splice(0),
      isComplete: peers.some(({ status }) => status?.phase === 'done'),
      isPaused: !peers.some(isTraining),
    }
  }

  /** Of the results for rounds that a curve has passed, only the last counts. A tracker cannot delete replaced points. */
  #takeDue(peer: string, step: number): StepEvaluation[] {
    const highest = this.#highestSteps.get(peer) ?? -1
    const {
      passed = [],
      due = [],
      early = [],
    } = Object.groupBy(this.#waiting.get(peer) ?? [], (one) => {
      if (one.step > step) return 'early'
      return one.step > highest ? 'due' : 'passed'
    })
    this.#waiting.set(peer, early)
    this.#highestSteps.set(peer, Math.max(highest, ...due.map((one) => one.step)))
    return [...passed.slice(-1), ...due]
  }

  #addDueTrainings({ step, doing, failure }: DaemonStatus): void {
    const sentStep = doing === 'exchanging gradients' ? step + 1 : step
    for (const [round, point] of this.#trainings) {
      // The training of a round that has failed may show the cause.
      if (round > sentStep && failure === undefined) continue
      this.#trainings.delete(round)
      this.#points.push(point)
    }
  }

  #add(kind: 'evaluation' | 'training' | 'step', point: PlottedPoint): void {
    const key = `${kind} ${point.curve}`
    if (this.#lastSteps.get(key) === point.step || point.step <= (this.#recordedSteps.get(key) ?? -1)) return
    this.#lastSteps.set(key, point.step)
    this.#points.push(point)
  }
}
