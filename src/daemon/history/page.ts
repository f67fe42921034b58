/** The page of a run: `up`, `demo` and `simulate` serve it, and `medoid open` shows it in a browser. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, type Stats, statSync, unwatchFile, watchFile } from 'node:fs'
import { mkdir, readFile, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { printEarlierRuns } from '../../cli/shared/earlier-runs.ts'
import type { PageServer } from '../../results/dashboard/dashboard-server.ts'
import { type RunSource, RunWatcher } from '../../results/dashboard/run-watcher.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import { stateRoot } from '../../settings/choices.ts'
import { isStudyDirectory, studyPaths } from '../../study/study-directory.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { verdictError } from '../baseline/errors.ts'
import { isPresent } from '../state/damage/unreadable-file.ts'
import { keepForeignJson } from '../state/foreign-files.ts'
import { checkStateFormat } from '../state/format.ts'
import { ignoreSecret } from '../state/ignore-files.ts'
import { withModelFiles } from './model-files.ts'

export const recordPath = (directory: string) => join(directory, 'runs.sqlite')
const addressPath = (directory: string) => join(directory, 'page.json')

/** Loads the page server on demand, which saves 7 MB in a peer that serves no page. */
const loadServer = () => import('../../results/dashboard/dashboard-server.ts')

const addressSchema = z.object({
  port: z.int().min(1).max(65_535),
  token: z.string().regex(/^[0-9a-f]{32}$/),
})

export interface WatchOptions {
  /** The directory in which the run's history is recorded. */
  readonly directory: string
  /** Whether to serve the page. The run is recorded in either case. */
  readonly page: boolean
  /** See `RunRecord.begin`. */
  readonly isFresh?: boolean
  /** See `RunWatcherOptions.continuesAfter`. */
  readonly continuesAfter?: number | undefined
  /** Called if recording the run or serving the page fails, for example because the disk is full. */
  readonly warn: (message: string) => void
}

export interface WatchedRun extends AsyncDisposable {
  /** The address of the page; undefined if there is none. */
  readonly url: string | undefined
  /** Records the state now. */
  readonly save: () => void
}

/**
 * Records a run and serves its page. Never rejects, because the run must continue even if recording or serving fails.
 * The page keeps its address across restarts, so that an open browser tab can reconnect.
 */
export async function watchRun(
  source: RunSource,
  { directory, page, isFresh, continuesAfter, warn }: WatchOptions,
): Promise<WatchedRun> {
  const record = await mkdir(directory, { recursive: true, mode: 0o700 })
    .then(() => new RunRecord(recordPath(directory)))
    .catch((error: unknown) => {
      warn(`this run is not recorded in ${recordPath(directory)}: ${String(error)}`)
      return new RunRecord(':memory:')
    })
  const onRecordError = (error: unknown) => warn(`the record of this run has gaps: ${String(error)}`)
  const watcher = new RunWatcher({ record, source, isFresh, continuesAfter, onRecordError })
  let server: PageServer | undefined
  try {
    if (page) {
      const { servePage } = await loadServer()
      server = await servePage({
        watcher,
        before: await readAddress(addressPath(directory)),
        askForPort: () => utimes(addressPath(directory), new Date(), new Date()).catch(() => {}),
        renew: (state) => withModelFiles(state, directory),
      })
      const { port, token } = server
      keepForeignJson(addressPath(directory), addressSchema)
      ignoreSecret(addressPath(directory))
      await writeFileAtomic(addressPath(directory), JSON.stringify({ port, token }), { mode: 0o600 })
    }
  } catch (error) {
    warn(`medoid open will not find the dashboard of this run: ${String(error)}`)
  }
  return {
    url: server?.url,
    save: () => watcher.flush(),
    async [Symbol.asyncDispose]() {
      watcher[Symbol.dispose]()
      await server?.[Symbol.asyncDispose]()
      record[Symbol.dispose]()
    },
  }
}

async function readAddress(path: string): Promise<z.infer<typeof addressSchema> | undefined> {
  try {
    return addressSchema.parse(JSON.parse(await readFile(path, 'utf8')))
  } catch {
    return undefined
  }
}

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

/** Returns the directories under `.medoid` that hold recorded runs or another file, the most recently written first. */
export function recentDirectories(fileIn = recordPath): string[] {
  const changedMs = (directory: string) => statSync(fileIn(directory)).mtimeMs
  return (existsSync(stateRoot) ? readdirSync(stateRoot) : [])
    .map((name) => join(stateRoot, name))
    .filter((directory) => existsSync(fileIn(directory)))
    .sort((a, b) => changedMs(b) - changedMs(a))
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
