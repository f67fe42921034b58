/** Stage 2 of a daemon: gets the swarm's settings, starts this peer's script, and checks that the peer can take part. */

import { minimumOf } from '../../data/common/minimum-count.ts'
import { requireEngine } from '../../model/engines/choose-engine.ts'
import { turnTf32Off } from '../../model/engines/tf32.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { type BestRound, openBestRound } from '../../state/best-round.ts'
import { settleReadingOfRun } from '../../state/isolated-records.ts'
import { readMembership } from '../../state/state-directory.ts'
import { storeDefaults, withStoredDefaults } from '../../state/stored-defaults.ts'
import { checkNewSwarm } from '../../swarm-file/mda-on-models.ts'
import { withOwnRule } from '../../swarm-file/resolve-swarm.ts'
import { withStoredReading } from '../../swarm-file/swarm-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { makeFirstModel } from '../learner/first-model.ts'
import { restoreScriptModel } from '../learner/script-model.ts'
import { findSwarm, type KnownSwarm, type SwarmOrigin } from '../membership/find-swarm.ts'
import { ownName } from '../membership/member-names.ts'
import type { RunFacts } from '../status/status-tracker.ts'
import { checkBeforeStart, checkBestMetric, checkOwnLearner, warnOfIdleSettings } from './check-settings.ts'
import { refuseOpenNetwork } from './interfaces.ts'
import { findMembersNearby } from './local-network.ts'
import type { PeerContext } from './open-peer.ts'
import { checkMachineBeforeStart } from './preflight.ts'
import { canBreakConstraints } from './script-fit.ts'

/** A peer that knows its swarm, and may ask for admission. */
export interface CheckedPeer {
  /** Its options now have its name, and the learner of its script. */
  readonly peer: PeerContext
  readonly swarm: KnownSwarm
  readonly facts: RunFacts
  readonly best: BestRound | undefined
  /** The findings about this peer's data that the end of the run repeats. */
  readonly dataWarnings: readonly CodedError[]
}

/** With `isDry`, no member is told why this peer cannot join. */
export async function settleSwarm(
  opened: PeerContext,
  { isDry = false, stored }: { readonly isDry?: boolean; readonly stored?: KnownSwarm | undefined } = {},
): Promise<CheckedPeer> {
  const located = await findMembersNearby(opened)
  const origin = await withFoundersModel(located, await settleDefaults(located))
  const found = await findSwarm({ ...located, origin, known: stored })
  refuseOpenNetwork(found, located.options)
  if (found.settings.privacy !== undefined) await turnTf32Off()

  const peer = await withNameAndLearner(located, found)
  const { options, data, identity, log } = peer
  warnOfIdleSettings(found, options, log)
  await checkOwnLearner(peer, found, { isDry })

  const withReading = await settleReadingOfRun(withOwnRule(found, options.ownRule), data, log)
  const isFounding = options.origin.kind === 'found'
  const swarm = await restoreScriptModel(withReading, options.learner, { data, isFounding })

  const metric = checkBestMetric(swarm, options, log)
  const best = metric && (await openBestRound(data, metric, log))
  const facts = checkBeforeStart(swarm, identity.peer, options)

  const isEvaluator = swarm.plan.evaluators?.has(identity.peer)
  const dataWarnings = await checkMachineBeforeStart(swarm, options, isEvaluator)
  const unusedCard = options.learner === undefined && (await requireEngine(options.backend))
  if (unusedCard) log.warn(unusedCard)

  return { peer, swarm, facts, best, dataWarnings }
}

/** Gives a founder's swarm the defaults of its stored run, or stores those of a new one. @throws SWARM_MDA_ON_MODELS */
async function settleDefaults({ options: { origin }, data }: PeerContext): Promise<SwarmOrigin> {
  if (origin.kind !== 'found') return origin
  if ((await readMembership(data)) !== undefined)
    return { kind: 'found', swarm: await withStoredDefaults(data, origin.swarm) }

  checkNewSwarm(origin.swarm)
  await storeDefaults(data, origin.swarm)
  return origin
}

/**
 * Creates the founder's initial model file. Returns `origin`, with the file's digest added to the settings.
 * A founder that restarts with its swarm file does this again, so that `findSwarm` can compare the result with the
 * stored settings.
 *
 * Creates no file in these cases:
 * - This peer is not the founder, or continues a run.
 * - The caller supplies its own learner.
 * - The model needs no file.
 */
async function withFoundersModel(
  { options, data, log, signal }: PeerContext,
  origin: SwarmOrigin,
): Promise<SwarmOrigin> {
  const { dataset, backend, learner, learnerFor } = options
  if (origin.kind !== 'found' || origin.swarm.settings.continues !== undefined) return origin

  if ((learner ?? learnerFor) !== undefined) {
    const stored = (await readMembership(data))?.document.description
    return { kind: 'found', swarm: withStoredReading(stored, origin.swarm) }
  }

  const onWarning = (sentence: string) => log.warn(sentence)
  const minimum = minimumOf(origin.swarm.settings, options.minCount, onWarning)
  return {
    kind: 'found',
    swarm: await makeFirstModel(origin.swarm, { data, dataset, backend, minimum, onWarning, signal }),
  }
}

/** Settles this peer's name, and starts its script if that had to wait for the settings. */
async function withNameAndLearner(peer: PeerContext, swarm: KnownSwarm): Promise<PeerContext> {
  const { options, data, identity, names } = peer

  for (const [member, name] of Object.entries(swarm.settings.membership.names ?? {})) names.set(member, name)
  const name = await ownName(data, swarm.settings, identity.peer, options.name)
  if (name !== undefined) names.set(identity.peer, name)

  const learner = options.learner ?? (await options.learnerFor?.(swarm))
  if (learner instanceof Trainer && canBreakConstraints(swarm)) learner.watchConstraints()

  return { ...peer, options: { ...options, name, learner } }
}
