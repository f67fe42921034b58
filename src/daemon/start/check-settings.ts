/**
 * The checks and warnings about a swarm's settings and a peer's options, in the order in which a daemon makes them.
 * preflight.ts checks the machine and the data.
 */

import type { Guarantee } from '../../agreement/guard.ts'
import { noEffectReason, requireEffect } from '../../attack/attack-conditions.ts'
import { type Attack, requireOwnSamples } from '../../attack/parse-attack.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { attackConditionsFor } from '../../protocols/attack-conditions.ts'
import { idleWaitWarning } from '../../settings/swarm-file/absent-members.ts'
import { hardMaskWarning } from '../../settings/swarm-file/class-mask.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import { fewRoundsWarning } from '../../settings/swarm-file/few-rounds.ts'
import {
  equalWeightsWarning,
  idleAttackWarnings,
  idleModelWarnings,
} from '../../settings/swarm-file/idle-settings.ts'
import { missingClampWarning } from '../../settings/swarm-file/missing-clamp.ts'
import { checkPrivateSwarm } from '../../settings/swarm-file/private-swarm.ts'
import { assessSwarm, type ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { requireSignedFacts } from '../learner/compare-stated-facts.ts'
import { checkLearner, requiredBackend } from '../learner/open-learner.ts'
import { requireStage } from '../learner/rehearsal-stage.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { tellOfOtherFact } from '../membership/stopped-joiner.ts'
import { type BestMetric, parseBestMetric } from '../state/best-round.ts'
import { stateError } from '../state/errors.ts'
import type { RunFacts } from '../status/status-tracker.ts'
import { admitsOnlyLocalPeers, onlyLocalPeers } from './interfaces.ts'
import type { PeerContext } from './open-peer.ts'
import { bringsLearner, type CompleteOptions } from './options.ts'
import { runFactsOf } from './run-facts.ts'
import { checkScriptFit, checkScriptStatistics } from './script-fit.ts'

type CheckedOptions = Pick<
  CompleteOptions,
  'learner' | 'learnerFor' | 'backend' | 'attack' | 'outsideProof' | 'log' | 'evaluateOnly'
>

/** Checks what needs neither a swarm nor a state directory. @throws DAEMON_BAD_METRIC */
export function checkOwnOptions({ best }: CompleteOptions): void {
  if (best !== undefined) parseBestMetric(best)
}

/** Names the settings that have no effect with this peer's learner or attack. */
export function warnOfIdleSettings(swarm: KnownSwarm, { learner, attack }: CompleteOptions, log: Log): void {
  // A peer that lacks the swarm's script is refused later, and needs no advice on a built-in model.
  if (learner === undefined && swarm.modelKind !== 'own') {
    if (swarm.settings.config !== undefined)
      log.warn('the setting config has no effect, because only a script of --trainer reads it')
    logWarnings(log, idleModelWarnings(swarm))
  }

  if (attack !== undefined) logWarnings(log, idleAttackWarnings(attack.kind, swarm))

  // Members do not learn each other's sizes, which may well be equal. So this is no warning.
  const ofWeights = learner instanceof Trainer ? equalWeightsWarning(swarm) : undefined
  if (ofWeights !== undefined) log.info(...logLineOf(ofWeights))
}

/** Compares what a script states with what the founder has signed. Unless `isDry`, a joiner reports a fact that differs. */
export async function checkOwnLearner(
  { options: { learner, origin }, openHost, log }: PeerContext,
  swarm: KnownSwarm,
  { isDry }: { readonly isDry: boolean },
): Promise<void> {
  if (learner instanceof Trainer) {
    // Other columns also change the facts and the model's size, whose errors would hide the cause.
    checkScriptStatistics(swarm, learner)
  }

  await requireSignedFacts(swarm.settings, learner, log, async (fact) => {
    if (origin.kind === 'join' && !isDry) await tellOfOtherFact(await openHost(), origin.address, fact)
  })
}

/** Returns the metric of `--best`, if there is one. @throws DAEMON_BAD_METRIC */
export function checkBestMetric(
  { settings }: KnownSwarm,
  { best }: CompleteOptions,
  log: Log,
): BestMetric | undefined {
  if (best === undefined) return undefined
  const metric = parseBestMetric(best)

  if (settings.evaluation.everySteps === 0) {
    const reason =
      'the swarm has evaluation.everySteps: 0, so only its last round is measured. Leave out --best'
    throw stateError({ code: 'DAEMON_BAD_METRIC', metric: metric.name, reason })
  }

  if (settings.privacy !== undefined)
    log.warn(
      'the choice of the best round is NOT private, because it has no noise; share only the last round',
    )
  return metric
}

/**
 * Checks that a run can work, before other members rely on this peer. Logs the guarantee of each phase.
 *
 * @throws AGREEMENT_IMPOSSIBLE if the swarm cannot run
 * @throws AGREEMENT_OUTSIDE_PROOF, AGREEMENT_UNPROVEN_RULE if there is no proven guarantee and `outsideProof`
 *   is not set
 * @throws DAEMON_WRONG_BACKEND, DAEMON_WRONG_DIMENSION, DAEMON_NO_LEARNER, ATTACK_IDLE, PRIVACY_*
 */
export function checkBeforeStart(swarm: KnownSwarm, peer: PeerId, options: CheckedOptions): RunFacts {
  checkLearnerBeforeStart(swarm, peer, options)
  return checkSwarmBeforeStart(swarm, peer, options)
}

/** The part of `checkBeforeStart` that needs this peer's script, if it has one. */
export function checkLearnerBeforeStart(swarm: KnownSwarm, peer: PeerId, options: CheckedOptions): void {
  const { learner, backend } = options

  checkPrivateSwarm(swarm)
  checkLearner(swarm, learner)
  checkEvaluator(swarm, peer, options)
  if (learner instanceof Trainer) checkScriptFit(swarm, peer, learner)
  if (learner === undefined) requiredBackend(swarm, backend)
}

/** The other part of `checkBeforeStart`. */
export function checkSwarmBeforeStart(swarm: KnownSwarm, peer: PeerId, options: CheckedOptions): RunFacts {
  const { attack, outsideProof, log } = options

  checkEvaluator(swarm, peer, options)
  const guarantee = requireGuarantee(swarm, outsideProof)
  if (attack !== undefined) {
    requireEffectInSomeRole(swarm, attack.kind)
    requireOwnSamples(attack.kind)
    requireStage(attack.kind)
  }

  const facts = runFactsOf(swarm, peer, guarantee, attack?.kind)
  if (facts.outsideProof) log.warn(facts.standing)
  logPhases(log, swarm.protocol.text, guarantee)
  warnOfWeakTraining(swarm, options)
  return facts
}

/** Says who can join, and whether the swarm waits for absent members. */
export function warnBeforeAdmission({ options, log }: PeerContext, swarm: KnownSwarm): void {
  if (options.listen === undefined && admitsOnlyLocalPeers(swarm, options)) log.info(onlyLocalPeers)
  logWarnings(log, [idleWaitWarning(swarm)])
}

/**
 * Returns what is proven for the swarm.
 *
 * @throws AGREEMENT_* if the swarm is impossible, or if nothing is proven and `outsideProof` is not set
 * @throws DAEMON_EMPTY_SWARM_FILE because an empty file is more likely a mistake than a wish for all defaults
 */
export function requireGuarantee(swarm: ResolvedSwarm, outsideProof: boolean): Guarantee {
  if (swarm.isFileEmpty) throw daemonError({ code: 'DAEMON_EMPTY_SWARM_FILE' })
  const guarantee = assessSwarm(swarm)
  if (guarantee.standing === 'proven') return guarantee
  if (guarantee.standing === 'outside-proof' && outsideProof) return guarantee
  throw guarantee.error
}

/** @throws DAEMON_CANNOT_EVALUATE if this peer must evaluate but cannot, or must train but may only evaluate */
function checkEvaluator(
  { settings }: KnownSwarm,
  peer: PeerId,
  { learner, evaluateOnly }: CheckedOptions,
): void {
  const onlyEvaluates = settings.membership.evaluators?.includes(peer) === true || isEvaluationRun(settings)
  const cannotEvaluate = learner instanceof Trainer && !learner.evaluates
  if (onlyEvaluates ? cannotEvaluate : evaluateOnly)
    throw daemonError({ code: 'DAEMON_CANNOT_EVALUATE', peer, isListed: onlyEvaluates })
}

/**
 * Rejects an attack that would have no effect in any role. All roles are checked because this peer's role is not known
 * yet.
 */
function requireEffectInSomeRole({ protocol, plan }: ResolvedSwarm, attack: Attack): void {
  const conditions = [protocol.trainer, ...protocol.servers].map((role) =>
    attackConditionsFor(protocol, role, plan),
  )
  const [first] = conditions
  if (first !== undefined && conditions.every((one) => noEffectReason(attack, one) !== undefined))
    requireEffect(attack, first)
}

function logPhases(log: Log, protocol: string, { phases }: Guarantee): void {
  for (const { phase, rule, bound, needed, contraction, standing, sentence } of phases)
    log.debug(`${protocol} on ${phase}s is ${standing}: ${sentence}`, {
      rule,
      bound,
      needed,
      factor: contraction?.factor,
    })
}

function warnOfWeakTraining(swarm: KnownSwarm, options: CheckedOptions): void {
  const { attack, log } = options
  logWarnings(log, [fewRoundsWarning(swarm), hardMaskWarning(swarm), missingClampWarning(swarm)])

  if (bringsLearner(options) && attack?.kind.poison !== undefined)
    log.warn(
      `${attack.kind.text} cannot poison the data of your own script or learner: that must do so itself`,
    )
}

function logWarnings(log: Log, warnings: readonly (CodedError | undefined)[]): void {
  for (const warning of warnings) if (warning !== undefined) log.warn(...logLineOf(warning))
}
