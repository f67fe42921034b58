/** The one way to start a member's script: with all facts of its swarm, in every phase. */

import { resolve } from 'node:path'
import { modelError } from '../../model/errors.ts'
import type { ScriptPhase, ScriptRunFacts } from '../../model/trainer/messages.ts'
import { chosenIdentity } from '../../model/trainer/script-environment.ts'
import { parseServerOptimiser } from '../../protocols/parse-optimiser.ts'
import { parseProtocol, withTrainerDefaults } from '../../protocols/protocol-table.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { replaceAutoOptimiser } from '../../settings/defences.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { sharesVariable } from '../membership/member-number.ts'
import { openScriptCopy, type ProjectScriptCopy, type ScriptCopyOptions } from '../project/script-copy.ts'
import type { StoredMembership } from '../state/state-directory.ts'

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
    frozen: runs.flatMap((run) => (isOutline(run) ? [] : (run.scriptModel?.frozen ?? []))),
    dataset: dataset && resolve(dataset),
  }
}

/** For a trial at a peer without a number. The script is the only member, as without medoid, unless the operator has chosen one. */
export function withoutPartition(facts: ScriptFacts): ScriptFacts {
  return chosenIdentity().member ? facts : { ...facts, member: 1, members: 1, shares: undefined }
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

interface TemporaryScriptOptions extends Omit<ScriptCopyOptions, 'dataset'> {
  /** Gets the warnings on files outside the copy that have changed. @default medoid does not look for them */
  readonly onWarning?: ((warning: CodedError) => void) | undefined
}

/**
 * Runs a script outside the swarm: in a copy of the project, and with a temporary state directory. Kills it within its loop
 * after `use`.
 *
 * @throws MODEL_TRAINER_NO_ROOM
 */
export async function withTemporaryScript<Script extends { abort(): Promise<void> }, T>(
  facts: ScriptFacts,
  { onWarning, ...options }: TemporaryScriptOptions,
  start: (
    place: { readonly command: string; readonly run: ScriptRunFacts },
    copy: ProjectScriptCopy,
  ) => Promise<Script>,
  use: (script: Script, state: string) => Promise<T> | T,
): Promise<T> {
  await using copy = await openScriptCopy({ ...options, dataset: facts.dataset })
  let script: Script | undefined
  try {
    script = await start({ command: copy.command, run: { ...facts, state: copy.state } }, copy)
    return await use(script, copy.state)
  } finally {
    await script?.abort()
    for (const text of onWarning ? await copy.checkOriginals() : [])
      onWarning?.(modelError({ code: 'MODEL_TRAINER_LEFT_COPY', text }))
  }
}

export function scriptProtocol({ privacy, agreement: { protocol } }: SwarmSettings): string {
  return privacy ? protocol : withTrainerDefaults(protocol)
}
