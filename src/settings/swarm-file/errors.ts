/** The errors of swarm files and their settings. */

import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { earlierEditionNotice } from '../edition.ts'

export type SwarmProblem =
  | { readonly code: 'SWARM_UNREADABLE'; readonly path: string; readonly reason: string }
  | { readonly code: 'SWARM_NOT_YAML'; readonly reason: string }
  | {
      readonly code: 'SWARM_UNKNOWN_FIELD'
      readonly field: string
      readonly known: readonly string[]
      readonly elsewhere?: readonly string[]
    }
  | {
      readonly code: 'SWARM_BAD_VALUE'
      readonly field: string
      readonly value: string
      readonly allowed: string
    }
  | { readonly code: 'SWARM_LIST_TOO_SHORT'; readonly members: number; readonly listed: number }
  | {
      readonly code: 'SWARM_NO_EFFECT'
      readonly paths: readonly string[]
      readonly reason: string
      readonly remedy: string
      readonly isVaried?: boolean
    }
  | { readonly code: 'SWARM_UNFIT_RATE'; readonly sentence: string }
  | { readonly code: 'SWARM_BAD_ROLES'; readonly reason: string }
  | { readonly code: 'DAEMON_WRONG_RULE'; readonly setting: string; readonly given?: string | undefined }
  | { readonly code: 'DAEMON_HARD_MASK' }
  | { readonly code: 'DAEMON_MISSING_CLAMP' }
  | { readonly code: 'SWARM_MDA_ON_MODELS' }
  | { readonly code: 'DAEMON_EQUAL_WEIGHTS'; readonly protocol: string }
  | { readonly code: 'SWARM_EARLIER_EDITION' }
  | {
      readonly code: 'DAEMON_FEW_ROUNDS'
      readonly rounds: number
      readonly bits: number
      readonly maxExactParameters: number
    }

export const swarmSentences: Sentences<SwarmProblem> = {
  /** The swarm file cannot be opened. */
  SWARM_UNREADABLE: ({ path, reason }) =>
    reason.startsWith('EISDIR')
      ? `Cannot read the swarm file ${path}: it is a directory. Give the path of a YAML file, such as the swarm.yaml that medoid init writes.`
      : `Cannot read the swarm file ${path}: ${reason}. To create one, run: ${medoidCommand('init', path)}`,
  /** The swarm file, or another member's copy, is not a YAML mapping. */
  SWARM_NOT_YAML: ({ reason }) =>
    `The swarm file is not a valid YAML mapping: ${printable(reason)}. Correct it there.`,
  /** A setting is unknown. At a joiner, the founder's medoid is probably newer. */
  SWARM_UNKNOWN_FIELD: ({ field, known, elsewhere = [] }) =>
    elsewhere.length > 0
      ? `There is no setting ${printable(field)}. Move it to its section: ${elsewhere.join(' or ')}.`
      : `There is no setting ${printable(field)}. Settings here: ${known.join(', ')}.`,
  /** A setting's value is invalid, or needs a newer medoid. */
  SWARM_BAD_VALUE: ({ field, value, allowed }) => `${field} is ${printable(value)} and must be ${allowed}.`,
  /** Warning: The learning rate seems meant for another optimiser. */
  SWARM_UNFIT_RATE: ({ sentence }) => sentence,
  /** `membership.peers` is too short to fill the swarm. */
  SWARM_LIST_TOO_SHORT: ({ members, listed }) =>
    `The list membership.peers has ${listed} ids, and the swarm has ${members} members with its founder. List at least ${members - 1} others, or set membership.policy to open.`,
  /** Warning: A setting, a parameter or an attack has no effect in this swarm. */
  SWARM_NO_EFFECT: ({ paths, reason, remedy, isVaried }) =>
    `${isVaried ? 'Varying ' : ''}${paths.join(', ')} ${paths.length > 1 ? 'have' : 'has'} no effect, because ${reason}. ${remedy}.`,
  /**
   * `membership.roles` cannot be fulfilled.
   *
   * It reserves a role for more peers than it has places, names a peer twice or one that may not join, or leaves no
   * role for the founder.
   */
  SWARM_BAD_ROLES: ({ reason }) =>
    `The setting membership.roles cannot be fulfilled: ${reason}. Reserve fewer roles, or none: members then get them in the order in which they join.`,
  /** This member's `--rule` is missing, or is not the swarm's. */
  DAEMON_WRONG_RULE: ({ setting, given }) =>
    setting.startsWith('own:')
      ? `This swarm aggregates by its own rule ${printable(setting)}, and this member has ${given === undefined ? 'no copy of it' : `the rule ${printable(given)}`}. Find the file with which the swarm was created, and pass it with --rule FILE.`
      : `This swarm aggregates by the built-in rule ${printable(setting)}. Leave out --rule, or create a new swarm file with medoid init --rule FILE.`,
  /**
   * Warning: The server optimiser has momentum, but `training.softMask` is missing.
   *
   * No member then resists errors in the classes that it lacks, and momentum amplifies them.
   */
  DAEMON_HARD_MASK: () =>
    'The swarm has server momentum and balanced batches, but no soft mask. That helps attackers. Set training.softMask to 4, or agreement.serverOptimiser to none, and start a new run.',
  /** Warning: This run's rule lacks the clamp. */
  DAEMON_MISSING_CLAMP: () =>
    "This run's rule lacks the clamp, so one attacker can ruin the model. A run keeps the rule with which it began. To go on from its model with the clamp, found a new swarm with: medoid init next.yaml --from DIR",
  /** Warning: This protocol ignores `samples`, so all members count equally. Its log level is `info`. */
  DAEMON_EQUAL_WEIGHTS: ({ protocol }) =>
    `Under the protocol ${protocol}, a member with more samples gets no more weight: all count equally. If sites of different sizes must count by size, use the default protocol.`,
  /** A new swarm would aggregate LEARN's models by MDA. The profile `proven` and `defaults: plain` allow that. */
  SWARM_MDA_ON_MODELS: () =>
    "The swarm aggregates models by MDA. An attacker whose gradient misses one member can then get a forged model accepted in that member's place, in every round, which can ruin the model. Leave out agreement.modelRule.",
  /** Warning: The swarm file has an `edition` that no longer exists. */
  SWARM_EARLIER_EDITION: () => earlierEditionNotice,
  /** Warning: In so short a run, the quantisation error matters. */
  DAEMON_FEW_ROUNDS: ({ rounds, bits, maxExactParameters }) =>
    `The run ends after round ${rounds}, and its updates are quantised (bits=${bits}), so a small change beside a large one can be lost. Train for more rounds${bits < 8 ? ', or set bits=8 in agreement.protocol' : ''}. A model of up to ${maxExactParameters} parameters is sent exactly.`,
}

export const swarmError = createErrorFactory(swarmSentences)
