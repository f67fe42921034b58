/**
 * Reads a state directory into one typed state. The commands and the daemon decide by this state alone whether a run has
 * begun or is finished, so they cannot disagree.
 */

import { join } from 'node:path'
import * as z from 'zod'
import type { Step } from '../../messaging/mesh.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { openWeightFile } from '../../results/record/weights.ts'
import type { WatchedPeer } from '../../results/status/run-content.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import { historyOf, swarmUnder } from '../../settings/swarm-file/resize-swarm.ts'
import { decodeSwarmDescription, parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { isPresent, throwIfUnreadable } from './damage/unreadable-file.ts'
import { stateError } from './errors.ts'
import { type FirstReleaseRun, readFirstReleaseRun } from './first-release.ts'
import { checkStateFormat } from './format.ts'
import { hasIdentity } from './key-place.ts'
import {
  checkpointPath,
  modelPath,
  readChanges,
  readMembership,
  readReservation,
  type StoredMembership,
} from './state-directory.ts'
import { statePath } from './state-files.ts'
import { type RememberedOptions, readOptions } from './stored-options.ts'

/** The run to which a swarm has admitted this member. */
export interface AdmittedRun {
  readonly membership: StoredMembership
  readonly swarmId: string
  /** Whether `--rounds` began this run. */
  readonly isContinuation: boolean
  /** The last step according to the signed settings. */
  readonly plannedSteps: Step
  /** The last step. It is less than `plannedSteps` after a vote for an early end. */
  readonly steps: Step
  /** The step of `model.safetensors`; undefined unless that file is of this run, and was saved under the current `steps`. */
  readonly modelStep: Step | undefined
}

type Progress =
  /** No swarm has admitted this peer. The directory may have a key, or may not exist. */
  | { readonly kind: 'new'; readonly run?: undefined }
  /** The files that identify the run cannot be read. */
  | { readonly kind: 'damaged'; readonly run?: undefined; readonly error: CodedError }
  /** A run of the release 8ddb182, which cannot resume. */
  | { readonly kind: 'preview'; readonly run?: undefined; readonly preview: FirstReleaseRun }
  /** The roster is complete, and this member has published nothing yet. */
  | { readonly kind: 'admitted'; readonly run: AdmittedRun }
  | { readonly kind: 'training'; readonly run: AdmittedRun }
  /** The members have voted for an early end, and must still agree on the final model. */
  | { readonly kind: 'closing'; readonly run: AdmittedRun }
  /** This member has taken the last step. `lastStart` tells whether the work after it has succeeded. */
  | {
      readonly kind: 'finished'
      readonly run: AdmittedRun
      /** Whether `model.safetensors` has the final model. Attackers and some servers save none. */
      readonly hasModel: boolean
      /** Whether the checkpoint has it. More rounds begin from there. */
      readonly hasCheckpoint: boolean
    }

/** What `medoid up` has last recorded of the current run. The process may still be running. */
export interface LastStart {
  readonly peer: WatchedPeer
  /** `failed` has taken all steps. `stopped` has not, or has not yet handed the final model to its script. */
  readonly ended: 'finished' | 'failed' | 'stopped'
}

/** A damaged `options.json` or `runs.sqlite` appears as its error, because only some commands need these files. */
export type StoredRunState = Progress & {
  readonly directory: string
  readonly options: RememberedOptions | Error | undefined
  readonly lastStart: LastStart | Error | undefined
}

/**
 * Takes no lock, and so also works beside a running peer.
 *
 * @throws DAEMON_UNKNOWN_FORMAT
 */
export async function readRunState(directory: string): Promise<StoredRunState> {
  await checkStateFormat(directory)
  const options = await readOptions(directory).catch((error: Error) => error)
  const lastStart = await readLastStart(directory).catch((error: Error) => error)
  const ended = lastStart instanceof Error ? undefined : lastStart?.ended
  const progress = await readProgress(directory, ended).catch((error: unknown): Progress => {
    if (!isCodedError(error)) throw error
    return { kind: 'damaged', error }
  })
  return { ...progress, directory, options, lastStart }
}

/** Returns the swarm of a stored run, and its members after all votes that this member knows. */
export async function readRoster(data: string, membership: StoredMembership) {
  const swarm = parseSwarmDescription(membership.document.description)
  const history = historyOf(swarm, membership.signed.roster, await readAllChanges(data, membership))
  return { swarm, sized: swarmUnder(swarm, history.current), history }
}

export async function readAllChanges(data: string, membership: StoredMembership) {
  const { changes } = await readChanges(data, membership.signed.roster.run)
  return [...(membership.changes ?? []), ...changes]
}

async function readProgress(data: string, ended: LastStart['ended'] | undefined): Promise<Progress> {
  const membership = await readMembership(data)
  if (membership === undefined) return { kind: 'new' }
  const preview = await readFirstReleaseRun(data)
  if (preview !== undefined) return { kind: 'preview', preview }

  const plan = await readPlan(data, membership)
  const { modelStep, checkpointStep } = await readSavedSteps(data, membership, plan.steps)
  const run = { ...plan, membership, swarmId: swarmIdOf(membership.document), modelStep }
  const hasModel = (modelStep ?? -1) >= run.steps
  const hasCheckpoint = (checkpointStep ?? -1) >= run.steps
  // A member that has stopped with only the checkpoint of the last step must still evaluate, save and sign its model.
  const hasEnded = ended === undefined ? hasCheckpoint : ended !== 'stopped'
  if (hasModel || hasEnded) return { kind: 'finished', run, hasModel, hasCheckpoint }
  if (run.steps < run.plannedSteps) return { kind: 'closing', run }
  return { kind: membership.hasBegun ? 'training' : 'admitted', run }
}

const planSchema = z.object({
  training: z.object({ steps: z.int() }),
  continues: z.unknown().optional(),
})

/** Resolving all settings builds the model's graph. So this does it only if there are votes to verify. */
async function readPlan(data: string, membership: StoredMembership) {
  const { data: settings } = planSchema.safeParse(decodeSwarmDescription(membership.document.description))
  if (settings === undefined) {
    const path = statePath(data, 'swarm.json')
    throw stateError({ code: 'DAEMON_BAD_STATE', path, reason: 'its settings are invalid' })
  }
  const hasVotes = (await readAllChanges(data, membership)).length > 0
  const end = hasVotes ? (await readRoster(data, membership)).history.current.end : undefined
  return {
    isContinuation: settings.continues !== undefined,
    plannedSteps: settings.training.steps,
    steps: end ?? settings.training.steps,
  }
}

/** A file counts only if it is of this run. One from before a vote to end is not closed, however many steps it has. */
async function readSavedSteps(data: string, { hasBegun, signed: { roster } }: StoredMembership, steps: Step) {
  const read = async (path: string) => {
    const { metadata } = (await openWeightFile(path).catch(throwIfUnreadable(path))) ?? {}
    if (metadata === undefined) return undefined
    const step = Number(metadata.step)
    // Checkpoints of earlier releases do not state `steps`.
    const counts = Number.isInteger(step) && Number(metadata.steps ?? steps) === steps
    return { swarmId: metadata.swarm, run: metadata.run, step: counts ? step : undefined }
  }
  const checkpoint = await read(checkpointPath(data))
  if (checkpoint !== undefined && checkpoint.run !== roster.run) return {}
  const model = hasBegun ? await read(modelPath(data)) : undefined
  const modelStep = model?.swarmId === roster.swarmId ? model.step : undefined
  if (checkpoint !== undefined) return { modelStep, checkpointStep: checkpoint.step }
  // A model file does not name its run, and may stem from an earlier run of the same swarm.
  const { floor = 0 } = (await readReservation(data, roster.run)) ?? {}
  return modelStep !== undefined && modelStep <= floor + 1 ? { modelStep } : {}
}

async function readLastStart(data: string): Promise<LastStart | undefined> {
  const path = join(data, 'runs.sqlite')
  // The directory of a demo or a sweep has no key.
  if (!isPresent(path) || !hasIdentity(data)) return undefined
  const membership = await readMembership(data).catch(() => undefined)
  using record = RunRecord.forReading(path)
  const state = record.stateOf(record.currentRun(membership && swarmIdOf(membership.document)))
  const peer = state?.kind === 'swarm' ? state.peers[0] : undefined
  if (peer?.status === undefined) return undefined
  const { phase, step, swarm, failure } = peer.status
  if (phase !== 'done' || step < swarm.steps || peer.isUnfinished) return { peer, ended: 'stopped' }
  return { peer, ended: failure === undefined ? 'finished' : 'failed' }
}
