/** What a second run must know about the script's run in the swarm. */
import { statSync } from 'node:fs'
import * as z from 'zod'
import { isPresent } from '../state/damage/unreadable-file.ts'
import { identityPath } from '../state/key-place.ts'
import { statePath } from '../state/state-files.ts'
import { jsonFile } from '../state/stored-file.ts'

const samplesFile = (data: string) => jsonFile(data, 'medoid-samples.json', z.int().nullable())
const startFile = (data: string) => jsonFile(data, 'medoid-started.json', z.number())

const hasScriptStarted = (data: string): boolean =>
  isPresent(statePath(data, 'medoid-started.json')) || isPresent(statePath(data, 'swarm.json'))

/** Notes the time of the script's first start. Restarts and further rounds keep it. */
export async function noteFirstStart(data: string): Promise<void> {
  if (!hasScriptStarted(data)) await startFile(data).write(Date.now())
}

/** Returns a time before the script wrote its first file. For a run of 0.4.0, that is when the key was made. */
export async function firstStartMs(data: string): Promise<number> {
  const noted = await startFile(data).read()
  if (noted === undefined) return statSync(identityPath(data)).mtimeMs
  // A network disk has a clock of its own, and a directory that was copied has new times.
  return Math.min(noted, statSync(statePath(data, 'medoid-started.json')).mtimeMs)
}

/** Notes the `samples` of each training step; null if they varied. */
export const noteSamples = (data: string, samples: number | null) => samplesFile(data).write(samples)

export const readSamples = (data: string) => samplesFile(data).read()
