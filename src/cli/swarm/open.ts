/** `medoid open`: shows the dashboard of a run or a study in a browser. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, type Stats, unwatchFile, watchFile } from 'node:fs'
import { verdictError } from '../../daemon/baseline/errors.ts'
import { withModelFiles } from '../../daemon/history/model-files.ts'
import {
  addressPath,
  loadServer,
  readAddress,
  recentDirectories,
  recordPath,
} from '../../daemon/history/page.ts'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { checkStateFormat } from '../../daemon/state/format.ts'
import { RunWatcher } from '../../results/dashboard/run-watcher.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import { stateRoot } from '../../settings/choices.ts'
import { isStudyDirectory, studyPaths } from '../../study/study-directory.ts'
import { printEarlierRuns } from '../shared/earlier-runs.ts'

export interface OpenFlags {
  /**
   * The state directory of the peer.
   * @default the directory of a running peer under `.medoid`. If no peer runs, the directory with the latest run
   */
  readonly data?: string
  /** Whether to start a browser, rather than only print the address. */
  readonly browser: boolean
}

/**
 * Prints the address of a peer's page, and opens the page in a browser. If the peer is not running, serves its recorded
 * runs until `signal` aborts or the peer starts again. The directory of a study gets the study's dashboard.
 */
export async function open(
  { data, browser }: OpenFlags,
  print: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const directories = data === undefined ? recentDirectories(activityPath) : [data]
  const show = (url: string) => {
    print(url)
    if (browser) openBrowser(url)
  }
  for (const directory of directories) {
    const address = await readAddress(addressPath(directory))
    const url = address && `http://127.0.0.1:${address.port}/${address.token}/`
    if (url !== undefined && (await isLive(url))) return show(url)
  }
  const directory = directories.find((directory) => isPresent(activityPath(directory)))
  if (directory === undefined) {
    if (await printEarlierRuns(data, print)) return
    throw verdictError({ code: 'COMMAND_NO_RUNS', data: data ?? stateRoot })
  }
  if (isStudyDirectory(directory)) {
    const { serveStudyDashboard } = await import('../../study/results/dashboard.ts')
    await using dashboard = await serveStudyDashboard(directory)
    show(dashboard.url)
    print(`This dashboard follows the study in ${directory}. Ctrl-C ends only the dashboard.`)
    if (!signal.aborted) await once(signal, 'abort')
    return
  }
  await checkStateFormat(directory)
  using record = RunRecord.forReading(recordPath(directory))
  using watcher = new RunWatcher({ record })
  const { servePage } = await loadServer()
  using restart = watchForRestart(directory)
  const before = await readAddress(addressPath(directory))
  await using page = await servePage({ watcher, before, renew: (state) => withModelFiles(state, directory) })
  show(page.url)
  print(`This dashboard shows the runs that are recorded in ${directory}. Ctrl-C ends it.`)
  const end = page.port === before?.port ? AbortSignal.any([signal, restart.signal]) : signal
  if (!end.aborted) await once(end, 'abort')
  if (!signal.aborted) print(`A run has started in ${directory}, and serves its dashboard at this address.`)
}

/** `open` uses the peer's own address, so that bookmarks work. A peer that starts asks for it back by touching its file. */
function watchForRestart(directory: string): Disposable & { readonly signal: AbortSignal } {
  const restart = new AbortController()
  const onChange = ({ mtimeMs }: Stats, before: Stats) => {
    if (mtimeMs > before.mtimeMs) restart.abort()
  }
  watchFile(addressPath(directory), { interval: 100 }, onChange)
  return { signal: restart.signal, [Symbol.dispose]: () => unwatchFile(addressPath(directory), onChange) }
}

/** Returns the file whose time tells when a peer or a study last worked in `directory`. */
function activityPath(directory: string): string {
  if (!isStudyDirectory(directory)) return recordPath(directory)
  const { status, accepted } = studyPaths(directory)
  return existsSync(status) ? status : accepted
}

/** Whether a running peer answers at `url`, and not another `medoid open`, whose run may be an older one. */
async function isLive(url: string): Promise<boolean> {
  const { recordHeader } = await loadServer()
  try {
    const { ok, headers } = await fetch(url, { signal: AbortSignal.timeout(10_000) })
    return ok && !headers.has(recordHeader)
  } catch {
    return false
  }
}

function openBrowser(url: string): void {
  const commands = { darwin: 'open', win32: 'explorer' } as const
  const command = commands[process.platform as keyof typeof commands] ?? 'xdg-open'
  // Where there is no browser, the printed address is enough.
  spawn(command, [url], { stdio: 'ignore', detached: true })
    .on('error', () => {})
    .unref()
}
