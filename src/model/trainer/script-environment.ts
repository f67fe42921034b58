/** The environment variables of a training script. docs/reference/PYTHON.md explains most under their Python names. */

import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { asciiJson } from '../../util/digest.ts'
import { withoutTelemetry } from '../telemetry.ts'
import type { ScriptRunFacts } from './messages.ts'

/**
 * The folder of the Python package `medoid`. It is added to PYTHONPATH, so that scripts can import this
 * package.
 */
export const pythonFolder = fileURLToPath(new URL('../../../python', import.meta.url))

/** Without these, JAX and TensorFlow reserve most of a GPU's memory, and leave none for another member's script. */
const allocateOnDemand = { XLA_PYTHON_CLIENT_PREALLOCATE: 'false', TF_FORCE_GPU_ALLOW_GROWTH: 'true' }

export interface EnvironmentOptions {
  readonly run?: ScriptRunFacts | undefined
  /**
   * True for a swarm whose settings have no `scriptModel`. Its members exchange the whole `state_dict` but its frozen
   * parameters, and treat buffers as parameters.
   * @default false
   */
  readonly isPlain?: boolean | undefined
  /** The absolute path of the common statistics, once the members have agreed on them. */
  readonly statistics?: string | undefined
  /** Further variables. */
  readonly environment?: NodeJS.ProcessEnv | undefined
}

export function scriptEnvironment(
  socketPath: string,
  { run, isPlain, statistics, environment }: EnvironmentOptions,
): NodeJS.ProcessEnv {
  const { PYTHONPATH } = process.env
  return {
    ...withoutTelemetry,
    ...allocateOnDemand,
    ...process.env,
    // A rehearsal adds MEDOID_REHEARSAL=1. A study adds its id as MEDOID_STUDY, and its frozen code as MEDOID_CODE.
    ...environment,
    MEDOID_SOCKET: socketPath,
    MEDOID_PHASE: run?.phase ?? 'swarm',
    // In a study, a site has one number in all runs: 1 for the founder, then in the order of `membership.peers`.
    MEDOID_MEMBER: run && `${run.member}`,
    MEDOID_MEMBERS: run && `${run.members}`,
    // For members that divide one data set: the number of the member that holds each partition, or 0 for a free one.
    // It is set only once the members may have changed.
    MEDOID_SHARES: run?.shares,
    // A site may still have the Python package of 0.13.0, which otherwise falls back to unsafe behaviour.
    MEDOID_EDITION: '3',
    MEDOID_SEED: run?.seed?.toString(),
    MEDOID_CONFIG: run?.config && asciiJson(run.config),
    MEDOID_AGGREGATION: run?.aggregation && asciiJson(run.aggregation),
    MEDOID_EVALUATES_ONLY: run?.evaluatesOnly ? '1' : undefined,
    MEDOID_NAME: run?.name,
    // The number of passes through the script's loop in the whole run.
    MEDOID_STEPS: run && `${run.steps * run.local}`,
    MEDOID_FROZEN: run?.frozen.join(' '),
    MEDOID_STATE: run?.state,
    MEDOID_DATASET: run?.dataset,
    MEDOID_STATISTICS: statistics ?? 'unknown',
    MEDOID_TENSORS: isPlain ? 'state_dict' : undefined,
    PYTHONPATH: PYTHONPATH ? `${pythonFolder}${delimiter}${PYTHONPATH}` : pythonFolder,
    PYTHONUNBUFFERED: '1',
  }
}

/** Returns the member's number and name, if the operator has chosen them in medoid's own environment. */
export function chosenIdentity(): Partial<Pick<ScriptRunFacts, 'member' | 'name'>> {
  const { MEDOID_MEMBER = '', MEDOID_NAME } = process.env
  return {
    ...(/^[1-9]\d{0,8}$/.test(MEDOID_MEMBER) && { member: Number(MEDOID_MEMBER) }),
    ...(MEDOID_NAME && { name: MEDOID_NAME }),
  }
}
