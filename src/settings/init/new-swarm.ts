/** Turns the flags of `medoid init` into a swarm. */

import { privateRate } from '../../settings/defaults/private-training.ts'
import type { LearnRule } from '../choices.ts'
import { withoutFormat } from '../swarm-file/file-format.ts'
import type { ResolvedSwarm } from '../swarm-file/resolve-swarm.ts'
import { resolveOwnSwarm } from '../swarm-file/swarm-file.ts'
import { applyAssignments } from './assignments.ts'
import { givenIn } from './given-value.ts'
import { learnAssignments } from './learn-flag.ts'

/** Puts the assignments that `--learn` and `--script` stand for before the user's. */
export function withFlagDefaults(
  assignments: readonly string[],
  { learn, script }: { readonly learn?: LearnRule | undefined; readonly script?: boolean | undefined },
): string[] {
  return [
    ...(script ? ['format=script-1'] : []),
    ...(learn === undefined ? [] : learnAssignments(learn, assignments)),
    ...assignments,
  ]
}

/**
 * Returns the swarm of a file with the `name=value` assignments in `set`.
 *
 * @param records for a private swarm: about how many records a member has
 * @throws SWARM_*
 */
export function newSwarm(set: readonly string[], records?: number): ResolvedSwarm {
  const { input, format } = withoutFormat(
    applyAssignments([...protocolOf(set), ...ownDataSection(set), ...set]),
  )
  const isForScript = format === 'script-1'
  const swarm = resolveOwnSwarm(input, { isForScript })
  const isOpen = records !== undefined && 'training.learningRate.rate' in (swarm.filled?.chosen ?? {})
  const rate = isOpen ? privateRate(swarm, records) : undefined
  return rate === undefined ? swarm : newSwarm([...set, `training.learningRate.rate=${rate}`])
}

/** Only `--learn` or the policy `reliable` changes the protocol. Other settings of LEARN get a warning instead. */
function protocolOf(set: readonly string[]): string[] {
  return givenIn(set)('synchrony.policy') === 'reliable' ? [] : ['agreement.protocol=local-steps']
}

/** A file with a directory in `task.data` and without the section `data` would have samples like MNIST's. */
function ownDataSection(set: readonly string[]): string[] {
  return ['mnist', 'own'].includes(givenIn(set)('task.data') ?? 'mnist') ? [] : ['data={}']
}
