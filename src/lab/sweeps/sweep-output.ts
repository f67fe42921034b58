/** The output of `medoid simulate`: progress, and the table at the end. */

import { fitColumns } from '../../util/fit-columns.ts'
import type { Screen } from '../../util/terminal/terminal.ts'
import type { MeanMinMax } from '../report/mean-min-max.ts'
import type { Run } from '../report/runs.ts'
import type { ArmSummary } from '../report/summary.ts'
import type { MeasuredContraction } from '../run-measurements.ts'
import type { RunEnding } from './run-pool.ts'

export class SweepProgress {
  readonly #screen: Screen
  readonly #runs: readonly Run[]
  readonly #waiting: readonly Run[]
  readonly #now: () => number
  readonly #began: number
  /** Runs in progress, with their current step and the time at which they started. */
  readonly #current = new Map<Run, { step: number; readonly began: number }>()
  readonly #seconds = new Map<Run, number>()
  readonly #shownDetails = new Set<string>()
  readonly #shownWarnings = new Set<string>()

  /** @param waiting the runs that have no result yet */
  constructor(screen: Screen, runs: readonly Run[], waiting: readonly Run[], now = () => performance.now()) {
    this.#screen = screen
    this.#runs = runs
    this.#waiting = waiting
    this.#now = now
    this.#began = now()
  }

  started(run: Run): void {
    this.#current.set(run, { step: 0, began: this.#now() })
    this.#show()
  }

  step(run: Run, step: number): void {
    const current = this.#current.get(run)
    if (current !== undefined) current.step = step
    this.#show()
  }

  warnOnce(sentence: string): void {
    if (!this.#shownWarnings.has(sentence)) this.#screen.print(`warning: ${sentence}`)
    this.#shownWarnings.add(sentence)
  }

  ended(run: Run, ending: RunEnding): void {
    const now = this.#now()
    this.#seconds.set(run, (now - (this.#current.get(run)?.began ?? now)) / 1000)
    this.#current.delete(run)
    if ('failure' in ending)
      this.#screen.print(`${nameOf(run)}: failed: ${this.#withoutRepetition(ending.failure)}`)
    else if (!this.#screen.isLive)
      this.#screen.print(`${this.#line()} | ${nameOf(run)}: ${ending.result.outcome}`)
    this.#show()
  }

  /** Returns the duration of a run that has ended. */
  secondsOf(run: Run): number {
    return this.#seconds.get(run) ?? 0
  }

  settle(): void {
    this.#screen.show([])
    this.#screen.settle()
  }

  /** A faulty script fails in every run, but one copy of its last lines is enough. */
  #withoutRepetition(failure: string): string {
    const details = failure.split('\n').slice(1).join('\n')
    if (details !== '' && this.#shownDetails.has(details)) return 'with the same last lines as above'
    this.#shownDetails.add(details)
    return failure
  }

  #show(): void {
    const current = [...this.#current].map(
      ([run, { step }]) => `  ${nameOf(run)}: round ${step}/${run.settings.training.steps}`,
    )
    this.#screen.show([this.#line(), ...current])
  }

  #line(): string {
    const ended = this.#runs.length - this.#waiting.length + this.#seconds.size
    return [`${ended} of ${this.#runs.length} runs`, ...this.#timeLeft()].join(' | ')
  }

  /**
   * Returns an estimate of the time left, which assumes that all steps take equally long. Returns nothing until a
   * fiftieth of the work is done.
   */
  #timeLeft(): string[] {
    const steps = (runs: Iterable<Run>) =>
      [...runs].reduce((sum, { settings }) => sum + settings.training.steps * settings.n, 0)
    const under = [...this.#current].reduce((sum, [{ settings }, { step }]) => sum + step * settings.n, 0)
    const share = (steps(this.#seconds.keys()) + under) / steps(this.#waiting)
    if (share < 0.02 || share >= 1) return []
    return [`${formatSeconds(((this.#now() - this.#began) / 1000) * (1 / share - 1))} left`]
  }
}

/** Formats a duration: `4 s`, `3 min 20 s`, `2 h 5 min`. */
export function formatSeconds(seconds: number): string {
  const whole = Math.round(seconds)
  if (whole < 60) return `${whole} s`
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`
  return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`
}

function nameOf({ arm, seed }: Run): string {
  return `${arm.label}, seed ${seed}`
}

const left = ['left of gradients', 'left of models'] as const

/** Formats the summary table of a finished sweep, with a row for each arm. */
export function summaryTable(summaries: readonly ArmSummary[]): string[] {
  const head = [
    'arm',
    '',
    'accuracy',
    'over seeds',
    'backdoor success',
    'epsilon',
    'loss',
    'spread',
    ...left,
    'rounds',
    'poisoned',
    'forged',
    'forged models',
    'selective',
    'split',
    'reached rule',
    'honest seen',
    'unproven',
    'notes',
  ]
  const rows = summaries.map((row) => [
    `${row.arm}`,
    row.label,
    row.accuracy?.mean.toFixed(4) ?? '',
    seedsOf(row),
    row.backdoorSuccess?.mean.toFixed(4) ?? '',
    row.epsilon?.toFixed(2) ?? '',
    digits(row.loss),
    digits(row.spread),
    describeContraction(row.contraction.gradient),
    describeContraction(row.contraction.model),
    `${row.steps}`,
    `${row.attackCounts?.poisoned ?? ''}`,
    ...attackCells(row),
    `${row.attackCounts?.reachedRule ?? ''}`,
    `${row.attackCounts?.honestSeen ?? ''}`,
    row.standing === 'proven' && row.unprovenRounds > 0 ? `${row.unprovenRounds} exchanges` : '',
    notesOf(row),
  ])
  return fitColumns([head, ...rows], { keys: 2 })
}

/** Returns the cells for forged updates, forged models, selective rounds and rounds with a split. */
function attackCells({ attackCounts }: ArmSummary): string[] {
  const { updates, forged, forgedUpdates = forged, forgedModels, selective, split } = attackCounts ?? {}
  return [forgedUpdates, forgedModels, selective, split].map((count) =>
    count === undefined ? '' : `${count} of ${updates}`,
  )
}

function seedsOf({ accuracy, loss, runs }: ArmSummary): string {
  if (runs < 2) return ''
  if (accuracy !== null) return `${accuracy.least.toFixed(4)} to ${accuracy.most.toFixed(4)}`
  return loss === null ? '' : `loss ${loss.least.toPrecision(3)} to ${loss.most.toPrecision(3)}`
}

/**
 * Formats how much aggregation reduced the distance between honest vectors. `40 %, 2 of 50 not shrunk` means that the
 * distance fell to 40 % on average, and did not fall at all in 2 of 50 steps.
 */
function describeContraction(contraction: MeasuredContraction | null): string {
  if (contraction === null || contraction.factor === null) return ''
  const { factor, unshrunk, agreements } = contraction
  const share = `${Number((100 * factor).toPrecision(2))} %`
  return unshrunk === 0 ? share : `${share}, ${unshrunk} of ${agreements} not shrunk`
}

function digits(range: MeanMinMax | null): string {
  return range === null ? '' : Number(range.mean.toPrecision(3)).toString()
}

/**
 * Returns the problems of an arm for the summary table, such as `2 diverged, outside the proof`. Empty if there were
 * none.
 */
function notesOf(summary: ArmSummary): string {
  const { outcomes, standing, sentence, runs, fallbackRounds, refusedSteps, unused = [] } = summary
  const others = (['diverged', 'stalled', 'refused'] as const).flatMap((outcome) => {
    const count = outcomes[outcome] ?? 0
    return count === 0 ? [] : [count === runs ? outcome : `${count} ${outcome}`]
  })
  const notes = [
    ...others,
    ...unused.map((subject) => `${subject} did not act`),
    ...(standing === 'outside-proof' && outcomes.refused === undefined ? ['outside the proof'] : []),
    ...(refusedSteps === 0 ? [] : [`${refusedSteps} rounds refused`]),
    ...(fallbackRounds === 0 ? [] : [`${fallbackRounds} exchanges by trimmed mean instead`]),
  ]
  return [notes.join(', '), ...(outcomes.refused === undefined ? [] : [sentence ?? ''])].join(': ').trim()
}
