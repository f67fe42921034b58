/** A simulated sweep as the page shows it: progress, result and mean learning curve of each arm. */
import { randomUUID } from 'node:crypto'
import { finiteFigures, mean, meanFigures } from '../../results/dashboard/figures.ts'
import type { RunSample, RunSource } from '../../results/dashboard/run-watcher.ts'
import type { FiguresByName, PlottedPoint, SweepArm } from '../../results/status/run-content.ts'
import type { NewRun } from '../../results/status/run-record.ts'
import { type Run, relabelResult } from '../report/runs.ts'
import type { CurvePoint as MeasuredPoint, Measurement } from '../results.ts'
import type { Arm } from '../scenarios/scenario.ts'
import type { RunEnding } from './run-pool.ts'
import { type SitesOnPage, sitesOnPage } from './sites/site-page.ts'

export class SweepSource implements RunSource {
  readonly #run: NewRun
  readonly #arms: ReadonlyMap<Arm, readonly Run[]>
  readonly #steps = new Map<Run, number>()
  readonly #endings = new Map<Run, RunEnding>()
  /** Each seed's metrics, kept so that the chart can show their mean. The outer key is "<arm> <step>". */
  readonly #figures = new Map<string, Map<number, FiguresByName>>()
  /** New or updated chart points, which the next call of `sample` hands to the page. The key is "<arm> <step>". */
  readonly #points = new Map<string, PlottedPoint>()

  /** What the page shows of each arm's sites. It changes only when a run ends, so `sample` need not compute it. */
  #sites: ReadonlyMap<Arm, SitesOnPage> | undefined

  /** @param settings the sweep, described in one line */
  constructor(name: string, settings: string, runs: readonly Run[]) {
    this.#run = { swarm: randomUUID(), name, settings }
    this.#arms = Map.groupBy(runs, ({ arm }) => arm)
  }

  setStep(run: Run, step: number): void {
    this.#steps.set(run, step)
  }

  addPoint({ arm, seed }: Run, point: MeasuredPoint): void {
    const { step } = point
    const key = `${arm.number} ${step}`
    const seeds = this.#figures.get(key) ?? new Map<number, FiguresByName>()
    this.#figures.set(key, seeds.set(seed, figuresOf(point)))
    this.#points.set(key, {
      curve: nameOf(arm),
      step,
      timeMs: Date.now(),
      figures: meanFigures([...seeds.values()]),
    })
  }

  end(run: Run, ending: RunEnding): void {
    this.#endings.set(run, ending)
    this.#sites = undefined
    this.setStep(run, run.settings.training.steps)
    if ('failure' in ending) return
    const { curve, final, steps } = ending.result
    for (const point of curve) this.addPoint(run, point)
    if (final !== null) this.addPoint(run, { ...final, step: steps })
  }

  sample(): RunSample {
    const arms = [...this.#arms].map(([arm, runs]) => this.#describe(arm, runs))
    const points = [...this.#points.values()]
    this.#points.clear()
    const isComplete = arms.every(({ runs, endedRuns }) => endedRuns === runs)
    return { run: this.#run, state: { kind: 'sweep', name: this.#run.name, arms }, points, isComplete }
  }

  #sitesOf(arm: Arm): SitesOnPage | undefined {
    this.#sites ??= sitesOnPage(
      [...this.#arms.keys()],
      [...this.#endings].flatMap(([run, ending]) =>
        'result' in ending ? relabelResult(run, ending.result) : [],
      ),
    )
    return this.#sites.get(arm)
  }

  #describe(arm: Arm, runs: readonly Run[]): SweepArm {
    const sites = this.#sitesOf(arm)
    const endings = runs.flatMap((run) => this.#endings.get(run) ?? [])
    const results = endings.flatMap((ending) => ('result' in ending ? [ending.result] : []))
    const finals = results.flatMap(({ final, work }) =>
      final === null ? [] : [finiteFigures({ ...figuresOf(final), bytesOut: work?.bytes })],
    )
    return {
      name: nameOf(arm),
      runs: runs.length,
      endedRuns: endings.length,
      progress: mean(runs.map((run) => (this.#steps.get(run) ?? 0) / run.settings.training.steps)),
      figures: { ...meanFigures(finals), ...sites?.figures },
      notes: [...new Set(endings.flatMap(notesOf)), ...(sites?.notes ?? [])],
    }
  }
}

const nameOf = ({ number, label }: Arm) => `${number}. ${label}`

const figuresOf = ({ accuracy, loss, spread }: Measurement) => finiteFigures({ accuracy, loss, spread })

function notesOf(ending: RunEnding): string[] {
  if ('failure' in ending) return [`failed: ${ending.failure}`]
  const { outcome, sentence, standing, unprovenRounds } = ending.result
  if (outcome === 'refused') return [`refused: ${sentence}`]
  const proof = unprovenRounds > 0 ? 'some exchanges beyond the proof' : 'within the proof'
  return [standing === 'proven' ? proof : 'outside the proof', ...(outcome === 'done' ? [] : [outcome])]
}
