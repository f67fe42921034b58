/**
 * The dashboard of a study.
 *
 *     GET /TOKEN/study/                         the dashboard
 *     GET /TOKEN/study/results.json             `StudyResults`; results.csv for a table
 *     GET /TOKEN/study/means.csv?over=KEY       the means over seeds and folds; `over` is repeatable
 *     GET /TOKEN/study/curves.json?site=NAME    that site's learning curve in each run
 *     GET /TOKEN/study/folds.svg?metric=NAME    the plot of the cross-validation
 *     GET /TOKEN/study/7/                       the dashboard of run 7, with all routes of page-server.ts
 */
import { once } from 'node:events'
import type { PlottedPoint } from '../../status/run-content.ts'
import { RunRecord } from '../../status/run-record.ts'
import {
  answerForRun,
  type PageRequest,
  type PageServer,
  refuseRequest,
  sendPageFile,
  serveLocally,
} from '../dashboard-server.ts'
import { RunWatcher } from '../run-watcher.ts'
import { formatMeansCsv } from './means-table.ts'
import type { StudyResults } from './results.ts'
import { formatStudyCsv } from './study-csv.ts'

export interface StudySource {
  results(): Promise<StudyResults>
  /** The name of each curve is the number of its run. */
  curves(site: string): Promise<PlottedPoint[]>
  foldPlot(metric: string): Promise<string>
  /** Returns the path of the run's `runs.sqlite`; undefined if it has none. */
  recordPath(run: number): string | undefined
}

export async function serveStudy(source: StudySource): Promise<PageServer> {
  const server = await serveLocally((request) => answer(request, source))
  return { ...server, url: `${server.url}study/` }
}

async function answer(request: PageRequest, source: StudySource): Promise<void> {
  const { response, query } = request
  const [folder, name, ...rest] = request.path
  const send = (type: string, content: string) => {
    response.writeHead(200, { 'content-type': `${type}; charset=utf-8` }).end(content)
  }
  if (folder !== 'study' || name === undefined)
    return refuseRequest(response, 404, 'The address of this dashboard ends with /study/.')
  if (/^\d{1,9}$/.test(name))
    return answerForStudyRun({ ...request, path: rest }, source.recordPath(Number(name)))
  switch (name) {
    case 'results.json':
      return send('application/json', JSON.stringify(await source.results()))
    case 'results.csv':
      return send('text/csv', formatStudyCsv(await source.results()))
    case 'means.csv':
      return send('text/csv', formatMeansCsv(await source.results(), query.getAll('over')))
    case 'curves.json':
      return send('application/json', JSON.stringify(await source.curves(query.get('site') ?? '')))
    case 'folds.svg':
      // The plot has its dark colours in a style element.
      response.setHeader('content-security-policy', "default-src 'none'; style-src 'unsafe-inline'")
      return send('image/svg+xml', await source.foldPlot(query.get('metric') ?? ''))
    default:
      return sendPageFile(response, name)
  }
}

/** Opens the run's database only for this request, because a study can have hundreds of runs. */
async function answerForStudyRun(request: PageRequest, recordPath: string | undefined): Promise<void> {
  const { response } = request
  if (recordPath === undefined) return refuseRequest(response, 404, 'This run has not begun at this site.')
  using record = RunRecord.forReading(recordPath)
  using watcher = new RunWatcher({ record })
  await answerForRun(request, watcher)
  if (!response.closed) await once(response, 'close')
}
