/** Finds the cases in which the ignore files do not keep a secret out of git. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import type { CodedError } from '../../util/coded-error.ts'
import { stateError } from './errors.ts'

/** A stalled git must not delay the start of a peer for long. */
const gitTimeoutMs = 5000

const isInRepository = (folder: string): boolean =>
  existsSync(join(folder, '.git')) || (dirname(folder) !== folder && isInRepository(dirname(folder)))

/** Returns a warning if git says that it would take the existing file at `path`. */
export async function findExposure(path: string): Promise<CodedError | undefined> {
  const folder = dirname(resolve(path))
  // On a Mac without developer tools, starting git opens a dialogue.
  if (!existsSync(path) || !isInRepository(folder)) return undefined

  // A repository's configuration could otherwise make git start a program.
  const options = ['-c', 'core.fsmonitor=false', '--literal-pathspecs']
  const command = ['ls-files', '-t', '--cached', '--others', '--exclude-standard', '--', basename(path)]
  const answer = await promisify(execFile)('git', [...options, ...command], {
    cwd: folder,
    timeout: gitTimeoutMs,
  }).catch(() => undefined)
  if (!answer?.stdout) return undefined
  return stateError({ code: 'DAEMON_SECRET_EXPOSED', path, isTracked: !answer.stdout.startsWith('?') })
}
