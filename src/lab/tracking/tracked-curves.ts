/** The curves of a tracked run: one for each site, and their summary. */
import { inTraining, mergePoints, shownFigures } from '../../results/dashboard/figures.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import { canPool, combineMetric } from '../../results/dashboard/pooling.ts'
import { SwarmSource } from '../../results/dashboard/swarm-source.ts'
import type { PlottedPoint, ReportedFigures, SwarmState } from '../../results/status/run-content.ts'
import { maxPointsPerCurve } from '../../results/status/run-record.ts'

export interface TrackedPoint extends Pick<PlottedPoint, 'curve' | 'step' | 'timeMs'> {
  readonly figures: ReportedFigures
}

/** @param timeMs the time of the results that only the last status has, because they came after the run's end */
export function withLateResults(
  points: readonly PlottedPoint[],
  { peers }: SwarmState,
  timeMs: number,
): PlottedPoint[] {
  const source = new SwarmSource(
    () => peers,
    () => '',
  )
  // A daemon has recorded the spread and traffic of its own rounds. A fetched run's status is of a round that it missed.
  const results = source.sample()?.points.filter(({ figures }) => !('bytesOut' in figures)) ?? []
  return mergePoints([...points, ...results.map((point) => ({ ...point, timeMs }))])
}

export function trackedPoints(
  recorded: readonly PlottedPoint[],
  state: SwarmState,
  hasEnded: boolean,
): TrackedPoint[] {
  const points = hasEnded ? mergePoints([...recorded, ...vanishedMetrics(recorded, state)]) : recorded
  return [
    ...points.map((point) => ({
      curve: point.curve,
      step: point.step,
      timeMs: point.timeMs,
      figures: shownFigures(point),
    })),
    ...roundsToPool(points, state, hasEnded).flatMap(summarise),
  ]
}

/**
 * A member publishes only finite values. So a metric that its last result lacks ends with NaN, or a tracker would list
 * an earlier round's value as the result.
 */
function vanishedMetrics(points: readonly PlottedPoint[], { peers }: SwarmState): PlottedPoint[] {
  const published = points.filter(({ curve }) => !peers.some(({ name }) => name === curve))
  return Array.from(Map.groupBy(published, ({ curve }) => curve).values(), (all) => {
    const last = all.reduce((latest, point) => (point.step > latest.step ? point : latest))
    const names = new Set(all.flatMap((point) => Object.keys(shownFigures(point))))
    return { ...last, notFinite: [...names].filter((name) => !Object.hasOwn(last.figures, name)) }
  })
}

/** Returns the curves that the report's summary leaves out too. A rehearsal pools all its honest members. */
function unpooledCurves({ peers, isPublishing = true }: SwarmState): string[] {
  return peers.flatMap(({ name, status }) => {
    const own = status?.members.find(({ self }) => self)
    const isKeptLocal = peers.length === 1 && (!isPublishing || own?.isUnpublished)
    const isLeftOut = isKeptLocal || own?.evaluatesOnly || status?.attack !== undefined
    return [...(isLeftOut ? [name] : []), ...(status?.swarm.evaluators ?? []).map(shortPeer)]
  })
}

/** Returns the tests of each round that gets a summary. MLflow cannot replace a point, so a round must be complete. */
function roundsToPool(
  points: readonly PlottedPoint[],
  state: SwarmState,
  hasEnded: boolean,
): PlottedPoint[][] {
  // The polls of a running rehearsal miss results.
  if (state.peers.length > 1 && !hasEnded) return []
  const unpooled = new Set(unpooledCurves(state))
  const tests = points
    .filter(({ curve, samples = 0 }) => samples > 0 && !unpooled.has(curve))
    .sort((a, b) => a.step - b.step || a.curve.localeCompare(b.curve, 'en'))
  const rounds = [...Map.groupBy(tests, ({ step }) => step).values()]
  // The results of the latest round arrive one by one.
  const isLatestComplete = Number(rounds.at(-1)?.length) >= Number(rounds.at(-2)?.length)
  if (!hasEnded && !isLatestComplete) rounds.pop()
  // The record of a long run keeps different rounds of each site.
  const isThinned = tests.some(({ step }) => step >= maxPointsPerCurve)
  const minSites = Math.max(2, isThinned ? (rounds.at(-1)?.length ?? 0) : 0)
  return rounds.filter((round) => round.length >= minSites)
}

const isOwnTestMetric = (name: string) =>
  !name.endsWith(inTraining) && !['spread', 'commonAccuracy', 'commonLoss'].includes(name)

/** Pooled figures and means of sites get a curve each, as in the table of results. A metric needs all sites. */
function summarise(tests: readonly PlottedPoint[]): TrackedPoint[] {
  const { step, timeMs } = tests.reduce((latest, test) => (test.timeMs > latest.timeMs ? test : latest))
  const sites = tests.map((test) => ({ samples: test.samples ?? 0, figures: shownFigures(test) }))
  const combined = Object.keys(sites[0]?.figures ?? {})
    .filter((name) => isOwnTestMetric(name) && sites.every(({ figures }) => Object.hasOwn(figures, name)))
    .map((name) => {
      const values = sites.map(({ samples, figures }) => ({ samples, value: figures[name] ?? Number.NaN }))
      const value = combineMetric(name, values)
      return [name, Number.isFinite(value) ? value : null] as const
    })
  const { pooled = [], means = [] } = Object.groupBy(combined, ([name]) =>
    canPool(name) ? 'pooled' : 'means',
  )
  return [
    { curve: 'pooled', step, timeMs, figures: { ...Object.fromEntries(pooled), sites: sites.length } },
    { curve: 'mean of sites', step, timeMs, figures: Object.fromEntries(means) },
  ]
}
