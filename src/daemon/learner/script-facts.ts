/** The one way to start a member's script: with all facts of its swarm, in every phase. */

import { resolve } from 'node:path'
import type { ScriptPhase, ScriptRunFacts } from '../../model/trainer/messages.ts'
import { chosenIdentity } from '../../model/trainer/script-environment.ts'
import { parseServerOptimiser } from '../../protocols/parse-optimiser.ts'
import { parseProtocol, withTrainerDefaults } from '../../protocols/protocol-table.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { replaceAutoOptimiser } from '../../settings/defences.ts'
import type { StoredMembership } from '../../state/state-directory.ts'
import type { SwarmSettings } from '../../swarm-file/swarm-schema.ts'
import { makeConfidentialDirectory } from '../../util/temporary-directory.ts'
import { sharesVariable } from '../membership/member-number.ts'

export interface ScriptSwarm {
  readonly settings: SwarmSettings
  readonly membership?: StoredMembership | undefined
  /** The stored runs that the script may belong to. @default the run of `settings` */
  readonly runs?: readonly SwarmSettings[] | undefined
}

type ScriptFacts = Omit<ScriptRunFacts, 'state'>

export function scriptFacts(
  { settings, membership, runs = [settings] }: ScriptSwarm,
  { member, name, dataset }: Pick<ScriptFacts, 'member' | 'name' | 'dataset'>,
  phase: ScriptPhase,
): ScriptFacts {
  return {
    phase,
    member,
    name,
    ...chosenIdentity(),
    config: settings.config,
    aggregation: aggregationOf(settings),
    seed: settings.seed,
    members: settings.n,
    shares: sharesVariable(settings, membership).MEDOID_SHARES,
    steps: settings.studyRun?.scriptSteps ?? settings.training.steps,
    continuesAfter: settings.continues?.step,
    local: parseProtocol(scriptProtocol(settings)).localSteps ?? 1,
    frozen: runs.flatMap(({ scriptModel }) => scriptModel?.frozen ?? []),
    dataset: dataset && resolve(dataset),
  }
}

/** Only the default protocol can reproduce a strategy of Flower. For a Flower app, `auto` means no server optimiser. */
function aggregationOf(settings: SwarmSettings): Record<string, string | number> {
  const { n, f, agreement, membership } = settings
  const trainers = n - (membership.evaluators?.length ?? 0)
  if (!traitsOf(parseProtocol(scriptProtocol(settings))).sendsModels) return { n: trainers }
  const { serverOptimiser = 'none' } = replaceAutoOptimiser(agreement, 'none')
  return {
    n: trainers,
    f,
    'agreement.rule': agreement.rule,
    'agreement.serverOptimiser': parseServerOptimiser(serverOptimiser)?.text ?? 'none',
  }
}

/** Runs a script outside the swarm: gives it a temporary state directory, and kills it within its loop after `use`. */
export async function withTemporaryScript<Script extends { abort(): Promise<void> }, T>(
  facts: ScriptFacts,
  start: (run: ScriptRunFacts) => Promise<Script>,
  use: (script: Script) => Promise<T> | T,
): Promise<T> {
  await using state = await makeConfidentialDirectory(`medoid-${facts.phase}-`)
  const script = await start({ ...facts, state: state.path })
  try {
    return await use(script)
  } finally {
    await script.abort()
  }
}

export function scriptProtocol({ privacy, agreement: { protocol } }: SwarmSettings): string {
  return privacy ? protocol : withTrainerDefaults(protocol)
}
