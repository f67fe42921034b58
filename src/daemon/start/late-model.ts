/** Completes a swarm's outline with its model (settings/swarm-file/outline.ts). */
import { encodeFeatureStatistics } from '../../model/trainer/feature-statistics.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { type SwarmDocument, signDocument, verifyDocument } from '../../peer/membership/swarm-document.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import { type ResolvedSwarm, withOwnRule } from '../../settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription, parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { statisticsPath } from '../learner/script-statistics.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { writeWithChecksumFile } from '../state/damage/checksum-file.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import type { PeerContext } from './open-peer.ts'
import { type CheckedPeer, startLateScript } from './settle-swarm.ts'

type Started = Pick<CheckedPeer, 'peer' | 'swarm'>

export function withDocument({ peer, swarm }: Started, document: SwarmDocument): KnownSwarm {
  const complete = withOwnRule(parseSwarmDescription(document.description), peer.options.ownRule)
  return { ...swarm, ...complete, document }
}

/** Starts the founder's script with the stored statistics, and signs its model. */
export async function signModel(founder: Started, membership: StoredMembership): Promise<Started> {
  const { peer, complete } = await describeModel(founder.peer, { ...founder.swarm, membership })
  const document = await signDocument(peer.identity, formatSwarmDescription(complete.settings))
  await verifyDocument(document, founder.swarm.id)
  // Unlike a returning member, the founder must fail if it cannot store the first model.
  const { membership: _, ...swarm } = withDocument(founder, document)
  return startLateScript({ peer, swarm }, undefined)
}

/**
 * Starts the script of a trial, whose only member has just its own statistics. What the script builds from them says
 * nothing about the swarm's model, so the result has this script's digests.
 */
export async function startWithOwnStatistics({ peer, swarm, ownStatistics }: CheckedPeer): Promise<Started> {
  if (ownStatistics !== undefined)
    await writeWithChecksumFile(
      statisticsPath(peer.data),
      Buffer.from(encodeFeatureStatistics(ownStatistics)),
    )

  const { settings } = swarm
  if (!isOutline(settings)) {
    const scriptModel = settings.scriptModel && { ...settings.scriptModel, afterStatistics: undefined }
    const trial = { ...swarm, settings: { ...settings, scriptModel }, hasFirstModel: true }
    return startLateScript({ peer, swarm: trial }, undefined)
  }

  const weights = peer.options.origin.kind === 'found' ? settings.weights : 'none'
  const described = await describeModel(peer, { ...swarm, settings: { ...settings, weights } })
  const complete = withOwnRule(described.complete, peer.options.ownRule)
  return startLateScript({ peer: described.peer, swarm: { ...swarm, ...complete } }, undefined)
}

async function describeModel(
  peer: PeerContext,
  outline: KnownSwarm,
): Promise<{ readonly peer: PeerContext; readonly complete: ResolvedSwarm }> {
  const { learnerFor, statisticsSteps } = peer.options
  const learner = await learnerFor?.(outline)
  if (!(learner instanceof Trainer && statisticsSteps)) throw new Error('only a script completes an outline')
  return {
    peer: { ...peer, options: { ...peer.options, learner } },
    complete: await statisticsSteps.describeModel(outline, learner),
  }
}
