/** Asks a training script for the sizes that decide what privacy costs. */

import type { Warn } from '../../baseline/file-backup.ts'
import { keepScriptFiles } from '../../baseline/script-files.ts'
import { scriptFacts, withTemporaryScript } from '../../daemon/learner/script-facts.ts'
import { checkPrivateMember } from '../../daemon/start/privacy-choices.ts'
import { startTrainer } from '../../model/trainer/trainer.ts'
import type { ResolvedSwarm } from '../../swarm-file/resolve-swarm.ts'
import { silentLog } from '../../util/log.ts'
import { founderDirectory } from '../shared/choices.ts'
import type { KnownSizes } from './privacy-forecast.ts'

export interface ScriptToAsk {
  readonly command: string
  readonly dataset: string | undefined
  readonly signal: AbortSignal | undefined
  readonly warn: Warn
}

/**
 * Starts the script in a temporary directory, and ends it before its first step.
 *
 * @throws MODEL_TRAINER_*, PRIVACY_UNSUPPORTED
 */
export async function askScriptSizes(
  swarm: ResolvedSwarm,
  { command, dataset, signal, warn }: ScriptToAsk,
): Promise<KnownSizes> {
  const places = { folder: process.cwd(), data: founderDirectory, datasets: [dataset] }
  await using _kept = await keepScriptFiles(places, { settings: swarm.settings, run: 'trial', warn })
  return await withTemporaryScript(
    scriptFacts(swarm, { member: 1, name: 'check', dataset }, 'check'),
    (run) => startTrainer({ command, run, log: silentLog, signal }),
    (trainer) => {
      checkPrivateMember(swarm, { learner: trainer }, { dataset, unit: undefined })
      return { parameters: trainer.dimension, records: trainer.privateRecords, model: "the script's model" }
    },
  )
}
