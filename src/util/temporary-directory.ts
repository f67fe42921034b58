/**
 * The only recursive removal in medoid. It takes no path, so it can reach only a directory that this process has
 * created under a new name.
 */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

export interface TemporaryDirectory extends AsyncDisposable {
  /** An absolute path. */
  readonly path: string
  /** Removes the directory and its content, unless it was renamed. It follows no symbolic link. */
  readonly remove: () => Promise<void>
}

/** Creates a directory that only its owner may read. Its name is `prefix` and six random characters. */
export async function makeTemporaryDirectory(prefix: string, parent = tmpdir()): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(resolve(parent), prefix))
  const remove = () => rm(path, { recursive: true, force: true })
  return { path, remove, [Symbol.asyncDispose]: remove }
}

/** Like `makeTemporaryDirectory`, for a caller that cannot wait. */
export function makeTemporaryDirectorySync(prefix: string): {
  readonly path: string
  readonly remove: () => void
} {
  const path = mkdtempSync(join(resolve(tmpdir()), prefix))
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) }
}

/** Creates a temporary directory for a socket, whose path has at most 103 bytes on macOS, and 107 on Linux. */
export function makeSocketDirectory(prefix: string): Promise<TemporaryDirectory> {
  return makeTemporaryDirectory(prefix, Buffer.byteLength(tmpdir()) <= 70 ? tmpdir() : '/tmp')
}

/** Creates a temporary directory that also goes if this process is killed: a shell waits for the end of its input. */
export async function makeConfidentialDirectory(
  prefix: string,
  parent = tmpdir(),
): Promise<TemporaryDirectory> {
  const { path, remove: removeNow } = await makeTemporaryDirectory(prefix, parent)
  // The pause lets the programs end that write there.
  const guard = spawn('/bin/sh', ['-c', 'read line; sleep 1; rm -rf "$0"', path], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  }).on('error', () => {})
  const remove = () => removeNow().finally(() => guard.kill('SIGKILL'))
  return { path, remove, [Symbol.asyncDispose]: remove }
}
