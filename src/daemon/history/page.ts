/** Records a run and serves its dashboard, for `up`, `demo` and `simulate`. */

import { existsSync, readdirSync, statSync } from 'node:fs'
import { mkdir, readFile, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import type { PageServer } from '../../results/dashboard/dashboard-server.ts'
import { type RunSource, RunWatcher } from '../../results/dashboard/run-watcher.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import { stateRoot } from '../../settings/choices.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { keepForeignJson } from '../state/foreign-files.ts'
import { ignoreSecret } from '../state/ignore-files.ts'
import { withModelFiles } from './model-files.ts'

export const recordPath = (directory: string) => join(directory, 'runs.sqlite')
export const addressPath = (directory: string) => join(directory, 'page.json')

/** Loads the page server on demand, which saves 7 MB in a peer that serves no page. */
export const loadServer = () => import('../../results/dashboard/dashboard-server.ts')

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

export async function readAddress(path: string): Promise<z.infer<typeof addressSchema> | undefined> {
  try {
    return addressSchema.parse(JSON.parse(await readFile(path, 'utf8')))
  } catch {
    return undefined
  }
}

/** Returns the directories under `.medoid` that hold recorded runs or another file, the most recently written first. */
export function recentDirectories(fileIn = recordPath): string[] {
  const changedMs = (directory: string) => statSync(fileIn(directory)).mtimeMs
  return (existsSync(stateRoot) ? readdirSync(stateRoot) : [])
    .map((name) => join(stateRoot, name))
    .filter((directory) => existsSync(fileIn(directory)))
    .sort((a, b) => changedMs(b) - changedMs(a))
}
