/**
 * Opens the state directories of the release 8ddb182. It signed with wire version 1 and could not resume a run, so
 * medoid never runs a peer in such a directory. `medoid init --from` starts a new run from its key, settings and model.
 */
import { readTensorFile } from '../../model/files/model-file.ts'
import { isSignedBy, readIdentity } from '../../peer/identity.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { withoutDirectory } from '../../settings/swarm-file/data-directory.ts'
import { resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { printable } from '../../util/coded-error.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { stateError } from './errors.ts'
import { keyPath } from './key-place.ts'
import { modelPath, readMembership, type StoredMembership } from './state-directory.ts'

export interface FirstReleaseRun {
  readonly data: string
  readonly swarmId: string
  /** A directory in `task.data` is left out, because a joiner has received these settings over the network. */
  readonly settings: SwarmSettings
  /** Absent if the key is lost. */
  readonly peer: string | undefined
  /** Absent if the run stopped before it saved a model. */
  readonly model: { readonly step: number; readonly accuracy: number | undefined } | undefined
}

function isOfFirstRelease({ document }: StoredMembership): Promise<boolean> {
  const { founder, description, signature } = document
  return isSignedBy(founder, 'firstSwarm', Buffer.from(description), Buffer.from(signature, 'base64'))
}

/**
 * Returns undefined if the directory holds no run of the release 8ddb182.
 *
 * @throws DAEMON_UNKNOWN_FORMAT, DAEMON_BAD_STATE, PEER_KEY_*, MODEL_SAFETENSORS_*
 */
export async function readFirstReleaseRun(data: string): Promise<FirstReleaseRun | undefined> {
  const membership = await readMembership(data)
  if (membership === undefined || !(await isOfFirstRelease(membership))) return undefined
  const { document } = membership
  const { input } = withoutDirectory(decodeSwarmDescription(document.description), () => true)
  const notes = isPresent(modelPath(data)) ? (await readTensorFile(modelPath(data))).metadata : undefined
  return {
    data,
    swarmId: swarmIdOf(document),
    settings: resolveUncheckedSwarm(input).settings,
    peer: (await readIdentity(keyPath(data)))?.peer,
    model: notes && {
      step: Number(notes.step),
      accuracy: notes.accuracyStep === notes.step ? Number(notes.accuracy) : undefined,
    },
  }
}

/** @throws DAEMON_EARLIER_RELEASE if the release 8ddb182 ran a peer in the directory */
export async function refuseFirstRelease(data: string): Promise<void> {
  const run = await readFirstReleaseRun(data)
  if (run !== undefined) throw firstReleaseError(run)
}

export function firstReleaseError(run: FirstReleaseRun): Error {
  return stateError({ code: 'DAEMON_EARLIER_RELEASE', data: run.data, model: modelText(run) })
}

function modelText({ model, settings }: FirstReleaseRun): string {
  return model === undefined ? 'no model' : `the model of round ${model.step} of ${settings.training.steps}`
}

export function describeFirstReleaseRun(run: FirstReleaseRun): string[] {
  const { data, swarmId, settings, peer, model } = run
  const { name, n, f, agreement } = settings
  const accuracy = model?.accuracy === undefined ? '' : `, accuracy ${model.accuracy}`
  return [
    `release    ${data} was written by medoid 0.1.0 (the preview), which recorded nothing for the dashboard and could not resume a run`,
    `peer       ${peer ?? 'its key is missing'}`,
    `swarm      ${printable(name)} ${swarmId}`,
    `settings   ${agreement.protocol}: n = ${n}, f = ${f}, ${agreement.rule}, ${settings.model}`,
    `saved      ${modelText(run)}${accuracy}`,
    ...(model === undefined ? [] : [`measure    ${medoidCommand('evaluate', data, 'DATA')}`]),
    `go on      ${medoidCommand('init', 'next.yaml', '--from', data)}`,
  ]
}
