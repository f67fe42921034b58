/**
 * The training replaces the file of the local tensors, and a rule replaces that of its state. A restarted member that
 * repeats either must find the file as it was, or the round would count twice.
 */

import { copyFile, link, open, rename, rm, stat } from 'node:fs/promises'
import { isDamagedTensorFile } from '../../model/files/tensor-checksum.ts'
import { syncDirectory, unlessAbsent } from '../../util/write-file.ts'
import { findLocalTensors } from '../state/local-tensors.ts'
import { ruleStatePath } from '../state/rule-state-file.ts'
import { statePath } from '../state/state-files.ts'
import type { StoredRound } from './round-file.ts'

type Earlier = StoredRound['earlier']
type Kind = keyof Earlier

const keptPath = (data: string, kind: Kind) => statePath(data, `medoid-round-${kind}.safetensors`)

async function findFile(data: string, kind: Kind): Promise<string | undefined> {
  if (kind === 'local') return (await findLocalTensors(data))?.path
  return (await stat(ruleStatePath(data)).catch(unlessAbsent)) && ruleStatePath(data)
}

export async function keepEarlierFiles(data: string): Promise<Earlier> {
  const keep = async (kind: Kind) => {
    const path = await findFile(data, kind)
    if (path !== undefined) await duplicate(path, keptPath(data, kind))
    return path !== undefined
  }
  return { local: await keep('local'), rule: await keep('rule') }
}

/** If the earlier file was damaged or lost, the present one stays. The user may have put a backup there. */
export async function restoreEarlierFile(
  data: string,
  kind: Kind,
  { step, earlier }: StoredRound,
): Promise<void> {
  const path = await findFile(data, kind)
  if (path === undefined || (await isDamagedTensorFile(keptPath(data, kind)))) return
  if (earlier[kind]) await duplicate(keptPath(data, kind), path).catch(unlessAbsent)
  else if (step === 1) await rm(path)
  await syncDirectory(data)
}

/** Nobody changes these files in place, so a link will do on disks that have links. */
async function duplicate(from: string, to: string): Promise<void> {
  const temporary = `${to}.${process.pid}.tmp`
  try {
    await link(from, temporary).catch(async () => {
      await copyFile(from, temporary)
      await using copy = await open(temporary, 'r+')
      await copy.sync()
    })
    await rename(temporary, to)
  } finally {
    await rm(temporary, { force: true })
  }
}
