/** Stage 2 of a daemon: gets the swarm's settings, starts this peer's script, and checks that the peer can take part. */

import { minimumOf } from '../../data/common/minimum-count.ts'
import { requireEngine } from '../../model/engines/choose-engine.ts'
import { turnTf32Off } from '../../model/engines/tf32.ts'
import type { FeatureStatistics } from '../../model/trainer/feature-statistics.ts'
import { chosenIdentity } from '../../model/trainer/script-environment.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { hasRoster } from '../../peer/membership/admission-client.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { checkNewSwarm } from '../../settings/swarm-file/mda-on-models.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import { withOwnRule } from '../../settings/swarm-file/resolve-swarm.ts'
import { withStoredReading } from '../../settings/swarm-file/swarm-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { makeFirstModel } from '../learner/first-model.ts'
import { removeAbandonedModel, restoreScriptModel } from '../learner/script-model.ts'
import { lacksCommonStatistics } from '../learner/script-statistics.ts'
import { findSwarm, type KnownSwarm, type SwarmOrigin } from '../membership/find-swarm.ts'
import { ownName } from '../membership/member-names.ts'
import { listedNumber } from '../membership/member-number.ts'
import { type BestRound, openBestRound } from '../state/best-round.ts'
import { settleReadingOfRun } from '../state/isolated-records.ts'
import { readMembership, type StoredMembership } from '../state/state-directory.ts'
import { storeDefaults, withStoredDefaults } from '../state/stored-defaults.ts'
import type { RunFacts } from '../status/status-tracker.ts'
import {
  checkBestMetric,
  checkLearnerBeforeStart,
  checkOwnLearner,
  checkSwarmBeforeStart,
  warnOfIdleSettings,
} from './check-settings.ts'
import { refuseOpenNetwork } from './interfaces.ts'
import { findMembersNearby } from './local-network.ts'
import type { PeerContext } from './open-peer.ts'
import { bringsLearner } from './options.ts'
import { checkMachineBeforeStart } from './preflight.ts'
import { checkPrivateLearner } from './privacy-choices.ts'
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
  /** Whether its script has not started yet. The caller must then call `startLateScript` once it has the roster. */
  readonly awaitsScript: boolean
  /** Whether its script needs common statistics that the state directory lacks. */
  readonly lacksStatistics: boolean
  /** Then those of its own samples, unless the script awaits its number. */
  readonly ownStatistics: FeatureStatistics | undefined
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

  const named = await withName(located, found)
  const awaitsNumber = !isDry && (await lacksNumber(named, found))
  const withReading = await settleReadingOfRun(
    withOwnRule(found, named.options.ownRule),
    named.data,
    named.log,
  )
  const { learner, statisticsSteps: steps } = named.options
  const lacksStatistics = steps !== undefined && (await lacksCommonStatistics(named.data, found))
  const ownStatistics = lacksStatistics && !awaitsNumber ? await steps.readOwn(found) : undefined
  const awaitsStatistics = steps !== undefined && (lacksStatistics || isOutline(found.settings))
  const awaitsScript = learner === undefined && (awaitsNumber || awaitsStatistics)
  const { peer, swarm } = awaitsScript
    ? { peer: named, swarm: withReading }
    : await withLearner(named, withReading, { isDry })
  const { options, data, identity, log } = peer

  const metric = checkBestMetric(swarm, options, log)
  const best = metric && (await openBestRound(data, metric, log))
  if (awaitsScript) await removeAbandonedModel(swarm, data)
  else checkLearnerBeforeStart(swarm, identity.peer, options)
  const facts = checkSwarmBeforeStart(swarm, identity.peer, options)

  const isEvaluator = swarm.plan.evaluators?.has(identity.peer)
  const dataWarnings = await checkMachineBeforeStart(swarm, options, isEvaluator)
  const unusedCard = !bringsLearner(options) && (await requireEngine(options.backend))
  if (unusedCard) log.warn(unusedCard)

  return { peer, swarm, facts, best, dataWarnings, awaitsScript, lacksStatistics, ownStatistics }
}

/** Starts a script that has had to wait for its number or for the common statistics, and makes the checks that need it. A trial has no `membership`. */
export async function startLateScript(
  waiting: Pick<CheckedPeer, 'peer' | 'swarm'>,
  membership: StoredMembership | undefined,
): Promise<Pick<CheckedPeer, 'peer' | 'swarm'>> {
  const isDry = membership === undefined
  const { peer, swarm } = await withLearner(waiting.peer, waiting.swarm, { isDry, membership })
  checkLearnerBeforeStart(swarm, peer.identity.peer, peer.options)
  checkPrivateLearner(swarm, peer.options.learner)
  return { peer, swarm }
}

/** Whether this peer's script needs a number or a partition that only the roster can give. */
async function lacksNumber(
  { options, identity, openHost }: PeerContext,
  swarm: KnownSwarm,
): Promise<boolean> {
  const { settings, membership, document, roles } = swarm
  if (!options.learnerNeedsNumber || membership !== undefined || identity.peer === document.founder)
    return false
  // A greater number is that of a successor, who takes over another member's partition.
  const { member: chosen = Number.POSITIVE_INFINITY } = chosenIdentity()
  if (chosen <= settings.n || listedNumber(settings, document.founder, identity.peer) !== undefined)
    return false
  // Such a swarm has no script, and the error must come before this peer takes a place.
  if (typeof settings.model !== 'number') return false
  if (memberCount(roles) > 2 || settings.continues !== undefined) return true

  const { node } = await openHost()
  const connection = node.getConnections().at(-1)
  return connection === undefined || hasRoster(node, connection)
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
  const { dataset, backend } = options
  if (origin.kind !== 'found' || origin.swarm.settings.continues !== undefined) return origin

  if (bringsLearner(options)) {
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

async function withName(peer: PeerContext, swarm: KnownSwarm): Promise<PeerContext> {
  const { options, data, identity, names } = peer

  for (const [member, name] of Object.entries(swarm.settings.membership.names ?? {})) names.set(member, name)
  const name = await ownName(data, swarm.settings, identity.peer, options.name)
  if (name !== undefined) names.set(identity.peer, name)

  return { ...peer, options: { ...options, name } }
}

/** Starts this peer's script if that had to wait, compares it with the founder's, and gives it a stored first model. */
async function withLearner(
  named: PeerContext,
  swarm: KnownSwarm,
  { isDry, membership }: { readonly isDry: boolean; readonly membership?: StoredMembership | undefined },
): Promise<Pick<CheckedPeer, 'peer' | 'swarm'>> {
  const { options, data, log } = named
  const learner =
    options.learner ?? (await options.learnerFor?.({ ...swarm, ...(membership && { membership }) }))
  if (learner instanceof Trainer && canBreakConstraints(swarm)) learner.watchConstraints()

  const peer = { ...named, options: { ...options, learner } }
  warnOfIdleSettings(swarm, peer.options, log)
  await checkOwnLearner(peer, swarm, { isDry })

  // A founder that has lost its state directory may find the model signed already.
  const isFounding = options.origin.kind === 'found' && membership === undefined
  return { peer, swarm: await restoreScriptModel(swarm, learner, { data, isFounding }) }
}
