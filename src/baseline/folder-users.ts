/**
 * Lets the members that share a working directory on one machine see each other. A changed file does not show who wrote
 * it, so a member may put files back only while no other member's script runs there.
 * Members see each other only if they have the same TMPDIR.
 */
import { createHash, randomInt } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { realPathOf } from '../project/paths.ts'
import { isLocked, lockFile } from '../util/file-lock.ts'
import { makeConfidentialDirectory } from '../util/temporary-directory.ts'

type Use = 'swarm' | 'second'

export interface FolderUse extends AsyncDisposable {
  readonly path: string
  end(): Promise<void>
}

/** The scripts of one swarm end together. One that takes longer probably trains in another swarm, perhaps for days. */
const endingMs = 30_000
const pollMs = 200

function prefixOf(folder: string, use: Use): string {
  return `medoid-${use}-in-${createHash('sha256').update(realPathOf(folder)).digest('hex').slice(0, 16)}-`
}

/** Tells other members that a script runs in `folder`. The mark ends with this process at the latest. */
export async function useFolder(folder: string, use: Use): Promise<FolderUse> {
  const { path, remove } = await makeConfidentialDirectory(prefixOf(folder, use))
  let lock = lockFile(join(path, 'lock'))
  // Another member holds the lock for a moment when it looks.
  while (lock === undefined) lock = lockFile(join(path, 'lock'))
  const end = () => {
    lock.release()
    return remove()
  }
  return { path, end, [Symbol.asyncDispose]: end }
}

export function isFolderUsed(folder: string, use: Use, own?: FolderUse): boolean {
  const prefix = prefixOf(folder, use)
  return readdirSync(tmpdir()).some((name) => {
    const path = resolve(tmpdir(), name)
    try {
      return name.startsWith(prefix) && path !== own?.path && isLocked(join(path, 'lock'))
    } catch {
      // Its owner is just removing the mark.
      return false
    }
  })
}

/** Waits for the other members' scripts to save their results, and for their second runs. */
export async function takeTurn(folder: string, signal: AbortSignal, onWait: () => void): Promise<FolderUse> {
  const deadline = performance.now() + endingMs
  for (let attempt = 0; ; attempt++) {
    const isEnding = performance.now() < deadline && isFolderUsed(folder, 'swarm')
    if (!isEnding && !isFolderUsed(folder, 'second')) {
      // Each member sets its mark before it looks again. So of two that come at once, at least one sees the other.
      const turn = await useFolder(folder, 'second')
      if (!isFolderUsed(folder, 'second', turn)) return turn
      await turn.end()
    }
    if (attempt === 0) onWait()
    await setTimeout(pollMs + randomInt(pollMs), undefined, { signal })
  }
}
