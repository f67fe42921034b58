/** The exit codes of all commands. `medoid --help --all` and docs/reference/ERRORS.md list them. */
import { isCodedError } from '../../util/coded-error.ts'

export const exitCodes = {
  /** The command succeeded. */
  ok: 0,
  /** An error occurred during the run. */
  failed: 1,
  /** The command was called wrongly: an option, a swarm file, an address, a rule or an attack is invalid. */
  usage: 2,
  /** The guard refused the swarm: nothing is proven for its settings. */
  refused: 3,
  /** Stopped by Ctrl-C, SIGTERM or SIGUSR2: 128 + 2, as in shells. */
  interrupted: 130,
  /** The reader closed the output pipe early, as `head` does. 141 is 128 + 13, the shell's exit code for SIGPIPE. */
  unread: 141,
} as const

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes]

const usagePrefixes = ['SWARM_', 'SCENARIO_', 'GAR_', 'ATTACK_', 'CONFORMANCE_', 'COMMAND_', 'STUDY_']
const usageCodes = new Set([
  'AGGREGATOR_BAD_THREADS',
  'PEER_BAD_ADDRESS',
  'DAEMON_NOTHING_TO_RUN',
  'DAEMON_ANOTHER_SWARM',
  'DAEMON_BAD_CHANGE',
  'AGREEMENT_UNKNOWN_PROTOCOL',
  'AGREEMENT_BAD_PARAMETER',
  'MODEL_UNKNOWN',
  'MODEL_BAD_PARAMETER',
  'MODEL_BAD_VALUE',
  'MODEL_OPEN_SIZE',
])
/** Error codes that always count as a failed run, even if they match `usagePrefixes` or `refusalPrefix`. */
const failures = new Set([
  'COMMAND_NO_RUNS',
  'COMMAND_NOT_WRITTEN',
  'COMMAND_NO_OWN_MODEL',
  'COMMAND_OUT_IN_USE',
  'COMMAND_PEER_FAILED',
  'COMMAND_RUNS_FAILED',
  'COMMAND_STRESS_FAILED',
  'COMMAND_STUDY_INCOMPLETE',
  'GAR_OWN_RULE_FAILED',
  'GAR_OWN_RULE_NOT_FINITE',
  'GAR_OWN_RULE_STUCK',
  'STUDY_DAMAGED',
  'STUDY_IN_USE',
  'STUDY_NO_ROOM',
  'AGREEMENT_DIVERGED',
  'AGREEMENT_TWO_SERVER_TOO_FEW',
  'AGREEMENT_BTARD_BANNED',
  'AGREEMENT_BTARD_TOO_MANY',
])
/** The prefix of the error codes with which the guard refuses a swarm. */
const refusalPrefix = 'AGREEMENT_'
/** Its other refusals. An empty swarm file stands for the defaults, for which nothing is proven. */
const refusals = new Set(['DAEMON_WEAKER_ROSTER', 'DAEMON_EMPTY_SWARM_FILE'])

export function exitCodeOf(error: unknown): ExitCode {
  if (error instanceof DOMException && error.name === 'AbortError') return exitCodes.interrupted
  if (!isCodedError(error) || failures.has(error.code)) return exitCodes.failed
  if (refusals.has(error.code)) return exitCodes.refused
  const isUsage = usageCodes.has(error.code) || usagePrefixes.some((prefix) => error.code.startsWith(prefix))
  if (isUsage) return exitCodes.usage
  return error.code.startsWith(refusalPrefix) ? exitCodes.refused : exitCodes.failed
}
