import { join } from 'node:path'
import { readModel } from '../operator/files.ts'
import { countRounds, type Speeds } from './counters.ts'
import type { HeldModel } from './held-models.ts'

/** Returns the model that a daemon holds when it starts in `directory`. */
export function readCheckpoint(directory: string, speeds: Speeds): HeldModel | undefined {
  const saved = readModel(join(directory, 'checkpoint.safetensors'))
  return saved && { round: saved.step + 1, counts: countRounds(saved.values, speeds) }
}
