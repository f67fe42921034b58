import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { builtCli, type ProcessOptions } from '../../../test/harness/medoid-process.ts'

/** Creates the folder for the sites' states and logs, and the one in which they work. Only `keep` outlasts the process. */
export function openProject(keep: string | undefined): { directory: string; place: ProcessOptions } {
  if (keep) mkdirSync(keep)
  const directory = realpathSync(keep ?? mkdtempSync(join(tmpdir(), 'medoid-bench-')))
  if (!keep) process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

  const place = {
    cli: builtCli,
    cwd: join(directory, 'project'),
    env: { ...process.env, OMP_NUM_THREADS: '1', HF_HUB_OFFLINE: '1', HF_HUB_DISABLE_PROGRESS_BARS: '1' },
  }
  mkdirSync(place.cwd)
  return { directory, place }
}
