/** Asks a training script for the sizes that decide what privacy costs. */

import { scriptFacts, withTemporaryScript } from '../../daemon/learner/script-facts.ts'
import { checkPrivateMember } from '../../daemon/start/privacy-choices.ts'
import { checkScriptStatistics } from '../../daemon/start/script-fit.ts'
import { asStatisticsRequest } from '../../model/trainer/feature-statistics.ts'
import { startsJavaScript } from '../../model/trainer/script-language.ts'
import { startTrainer } from '../../model/trainer/trainer.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { silentLog } from '../../util/log.ts'
import type { KnownSizes } from './privacy-forecast.ts'

export interface ScriptToAsk {
  readonly command: string
  readonly dataset: string | undefined
  readonly signal: AbortSignal | undefined
  readonly warn: (warning: CodedError) => void
}

/**
 * Starts the script in a copy of the project, and ends it before its first step.
 *
 * @throws MODEL_TRAINER_*, PRIVACY_UNSUPPORTED
 */
export async function askScriptSizes(
  swarm: ResolvedSwarm,
  { command, dataset, signal, warn }: ScriptToAsk,
): Promise<KnownSizes> {
  return await withTemporaryScript(
    scriptFacts(swarm, { member: 1, name: 'check', dataset }, 'check'),
    { command, signal, onWarning: warn },
    (place) =>
      startTrainer({ ...place, log: silentLog, signal }).catch((error: unknown) => {
        const { ownStatistics } = asStatisticsRequest(error)
        checkScriptStatistics(swarm, { ownStatistics, isJavaScript: startsJavaScript(command) })
        throw error
      }),
    (trainer) => {
      checkPrivateMember(swarm, { learner: trainer }, { dataset, unit: undefined })
      return { parameters: trainer.dimension, records: trainer.privateRecords, model: "the script's model" }
    },
  )
}
