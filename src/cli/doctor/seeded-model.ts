/** A private swarm sends no first model, so each member's script must build the same one. */
import { seedIt } from '../../daemon/errors.ts'
import { scriptFacts, withTemporaryScript } from '../../daemon/learner/script-facts.ts'
import { startTrainer, type Trainer } from '../../model/trainer/trainer.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../util/log.ts'
import type { ReportFinding } from './checks.ts'

interface TriedScript {
  readonly trainer: string
  readonly trainerTimeout?: number | undefined
  readonly dataset?: string | undefined
}

interface SeedContext {
  readonly say: ReportFinding
  readonly signal: AbortSignal
}

/**
 * Starts a private script again, and warns if its model differs from that of the `first` start. A joiner needs no such
 * trial, because its model is compared with the founder's.
 *
 * @param swarm the settings before the founder has signed its model
 * @throws MODEL_TRAINER_*
 */
export async function checkSeededModel(
  first: Trainer,
  swarm: ResolvedSwarm,
  { trainer: command, trainerTimeout, dataset }: TriedScript,
  { say, signal }: SeedContext,
): Promise<void> {
  const { n, weights } = swarm.settings
  if (!first.isPrivate || n === 1 || weights !== 'none') return

  const timeoutMs = trainerTimeout && trainerTimeout * 1000
  const secondModel = await withTemporaryScript(
    { ...scriptFacts(swarm, { member: 1, name: 'doctor', dataset }, 'doctor'), members: first.members },
    { command, signal },
    (place) => startTrainer({ ...place, timeoutMs, signal, log: silentLog }),
    (second) => second.firstModel,
  )
  if (secondModel !== first.firstModel)
    say(
      'warning',
      `Two starts of the script have built different models, so no other member could join a private swarm. ${seedIt}`,
    )
}
