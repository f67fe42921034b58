/** Finds out from a member's state directory how it has trained, so that its learner can be opened again. */

import { decodeSampleFormat } from '../../data/decode-facts.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { readTensorFile } from '../../model/files/model-file.ts'
import type { BackendChoice, LearnerOptions } from '../../model/learner-options.ts'
import { readBookmark } from '../../privacy/bookmarks.ts'
import { locateLedger } from '../../privacy/open-ledger.ts'
import { withoutNoise } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { completeDataSource, learnerOptions } from '../learner/open-learner.ts'
import { readTakenRun } from '../membership/next-run.ts'
import { withReadingOfRun } from '../state/isolated-records.ts'
import { bookmarkPath, firstModelPath, modelPath, readMembership } from '../state/state-directory.ts'
import { verdictError } from './errors.ts'

/** A member that has saved a model, which medoid itself has trained. */
export interface TrainedMember {
  readonly peer: PeerId
  /** The state directory. */
  readonly data: string
  readonly dataset: string | undefined
}

/**
 * Returns the swarm as its founder signed it, and the options of the member's learner: the first model, the member's
 * samples, and their encoding. In a private swarm this learner adds no noise, so its model must not be sent.
 *
 * @throws COMMAND_NO_RUNS, MODEL_FILE_FAILED, DAEMON_BAD_STATE
 */
export async function readStoredLearner(
  { peer, data, dataset }: TrainedMember,
  backend: BackendChoice,
): Promise<{ readonly swarm: ResolvedSwarm; readonly options: LearnerOptions }> {
  const membership = await readMembership(data)
  const format = decodeSampleFormat((await readTensorFile(modelPath(data))).metadata.samples ?? '')
  if (membership === undefined || format === undefined) throw verdictError({ code: 'COMMAND_NO_RUNS', data })
  const swarm = await withReadingOfRun(await readTakenRun(data, membership), data)
  const file =
    swarm.modelKind === 'file'
      ? { path: firstModelPath(data), ...completeDataSource(swarm, dataset), facts: format.facts }
      : undefined
  const first = membership.signed.roster.members
  // A member that was added later is not in the founder's roster.
  const members = first.some((one) => one.peer === peer)
    ? first
    : [...first, { peer, role: swarm.protocol.trainer }]
  const options = learnerOptions({ swarm, members, self: peer, backend, dataset, file })
  const privacy = swarm.settings.privacy && withoutNoise(swarm.settings, await readHeldOutKey(data))
  return { swarm, options: { ...options, privacy } }
}

/** @throws PRIVACY_LEDGER_* */
async function readHeldOutKey(data: string): Promise<string | undefined> {
  const remembered = await readBookmark(bookmarkPath(data))
  const { ledger } = await locateLedger({ dataset: undefined, chosen: remembered?.ledger, remembered })
  return ledger?.heldOutKey
}
