/** The errors of swarm files and their settings. */

import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'
import { medoidCommand } from '../util/shell-command.ts'

export type SwarmProblem =
  | { readonly code: 'SWARM_UNREADABLE'; readonly path: string; readonly reason: string }
  | { readonly code: 'SWARM_NOT_YAML'; readonly reason: string }
  | { readonly code: 'SWARM_UNKNOWN_FIELD'; readonly field: string; readonly known: readonly string[] }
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
  | { readonly code: 'SWARM_BAD_ROLES'; readonly reason: string }
  | { readonly code: 'DAEMON_WRONG_RULE'; readonly setting: string; readonly given?: string | undefined }
  | { readonly code: 'DAEMON_HARD_MASK' }
  | { readonly code: 'DAEMON_EQUAL_WEIGHTS'; readonly protocol: string }
  | { readonly code: 'DAEMON_PLAIN_MDA'; readonly reason: string; readonly remedy: string }
  | {
      readonly code: 'DAEMON_FEW_ROUNDS'
      readonly rounds: number
      readonly bits: number
      readonly maxExactParameters: number
    }

export const swarmSentences: Sentences<SwarmProblem> = {
  SWARM_UNREADABLE: ({ path, reason }) =>
    reason.startsWith('EISDIR')
      ? `Cannot read the swarm file ${path}: it is a directory. Give the path of a YAML file, such as the swarm.yaml that medoid init writes.`
      : `Cannot read the swarm file ${path}: ${reason}. To create one, run: ${medoidCommand('init', path)}`,
  SWARM_NOT_YAML: ({ reason }) =>
    `The swarm file is not a valid YAML mapping: ${printable(reason)}. Correct it there.`,
  SWARM_UNKNOWN_FIELD: ({ field, known }) =>
    `There is no setting ${printable(field)}. Settings here: ${known.join(', ')}.`,
  SWARM_BAD_VALUE: ({ field, value, allowed }) => `${field} is ${printable(value)} and must be ${allowed}.`,
  SWARM_LIST_TOO_SHORT: ({ members, listed }) =>
    `The list membership.peers has ${listed} peers, and the swarm has ${members} members with its founder. List at least ${members - 1} others, or set membership.policy to open.`,
  SWARM_NO_EFFECT: ({ paths, reason, remedy, isVaried }) =>
    `${isVaried ? 'Varying ' : ''}${paths.join(', ')} ${paths.length > 1 ? 'have' : 'has'} no effect, because ${reason}. ${remedy}.`,
  SWARM_BAD_ROLES: ({ reason }) =>
    `The setting membership.roles cannot be fulfilled: ${reason}. Reserve fewer roles, or none: members then get them in the order in which they join.`,
  DAEMON_WRONG_RULE: ({ setting, given }) =>
    setting.startsWith('own:')
      ? `This swarm aggregates by its own rule ${printable(setting)}, and this peer has ${given === undefined ? 'no copy of it' : `the rule ${printable(given)}`}. Find the file with which the swarm was created, and pass it with --rule FILE.`
      : `This swarm aggregates by the built-in rule ${printable(setting)}. Leave out --rule, or create a new swarm file with medoid init --rule FILE.`,
  DAEMON_HARD_MASK: () =>
    'The swarm has server momentum and balanced batches, but no soft mask. That helps attackers. Set training.softMask to 4, or agreement.serverOptimiser to none, and start a new run.',
  DAEMON_EQUAL_WEIGHTS: ({ protocol }) =>
    `Under the protocol ${protocol}, a member with more samples gets no more weight: all count equally. If sites of different sizes must count by size, use the default protocol.`,
  DAEMON_PLAIN_MDA: ({ reason, remedy }) =>
    `The swarm uses mda without normalise, because ${reason}. On non-IID data, one attacker can then ruin the model. ${remedy}.`,
  DAEMON_FEW_ROUNDS: ({ rounds, bits, maxExactParameters }) =>
    `The run ends after round ${rounds}, and its updates are quantised (bits=${bits}), so a small change beside a large one can be lost. Train for more rounds${bits < 8 ? ', or set bits=8 in agreement.protocol' : ''}. In edition 2, a model of up to ${maxExactParameters} parameters is sent exactly.`,
}

export const swarmError = createErrorFactory(swarmSentences)
