/** Serves the dashboard of a study from a site's files. It needs no supervisor, and follows one that runs. */
import { existsSync } from 'node:fs'
import type { PeerId } from '../../messaging/mesh.ts'
import type { PageServer } from '../../results/dashboard/dashboard-server.ts'
import { serveStudy } from '../../results/dashboard/study/study-server.ts'
import type { PlottedPoint } from '../../results/status/run-content.ts'
import { hasEnded, readStudyHistory, type StudyRun } from '../history.ts'
import { sitesEver } from '../membership/site-lists.ts'
import { runPaths } from '../study-directory.ts'
import { siteLabel } from './compare-run.ts'
import { drawFoldPlot } from './fold-plot.ts'
import { readStudyResults } from './read-results.ts'
import { type RunEvidence, readRunEvidence, readSiteCurve, runDatabasePath } from './run-evidence.ts'

/** @throws STUDY_NOT_STARTED, STUDY_DAMAGED */
export async function serveStudyDashboard(data: string): Promise<PageServer> {
  const evidence = new EndedRunCache<RunEvidence | undefined>()
  const results = () =>
    readStudyResults(data, (directory, run) => evidence.get(run, () => readRunEvidence(directory)))
  const curvesByPeer = new Map<PeerId, EndedRunCache<PlottedPoint[]>>()
  // A directory without a study must fail now, and not in the browser.
  await readStudyHistory(data)
  return serveStudy({
    results,
    foldPlot: async (metric) => drawFoldPlot(await results(), metric),
    async curves(name) {
      // A site may have joined since the dashboard was opened.
      const { study, runs } = await readStudyHistory(data)
      const peer = sitesEver(study).find((one) => siteLabel(study, one) === name)
      if (peer === undefined) return []
      const cache = curvesByPeer.get(peer) ?? new EndedRunCache()
      curvesByPeer.set(peer, cache)
      const trained = runs.filter(({ request }) => !request.evaluates)
      const curves = trained.map(async (run) => {
        const read = () => readSiteCurve(runPaths(data, run.number).state, peer)
        // The table flags a damaged run.
        const points = await cache.get(run, read).catch(() => [])
        return points.map((point) => ({ ...point, curve: `${run.number}` }))
      })
      return (await Promise.all(curves)).flat()
    },
    recordPath(number) {
      const path = runDatabasePath(runPaths(data, number).state)
      return existsSync(path) ? path : undefined
    },
  })
}

/** The browser asks every few seconds, and only a fetched result changes the state directory of a run that has ended. */
class EndedRunCache<T> {
  readonly #values = new Map<string, T>()

  async get({ number, state, fetched }: StudyRun, read: () => T | Promise<T>): Promise<T> {
    const key = `${number} ${fetched?.sites.length}`
    const value = this.#values.get(key) ?? (await read())
    if (hasEnded(state)) this.#values.set(key, value)
    return value
  }
}
