/** Chooses where a waiting member gets the model of a step that the others have taken without it. */
import { fallbackRule, minVectors } from '../../agreement/guard.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import { quorumsOf } from '../../messaging/quorums.ts'
import { usesCommitments } from '../../protocols/protocol.ts'
import { modelTagsOf } from '../../protocols/recovery-method.ts'
import { maxAttackersByRole, peersWithRole } from '../../protocols/roles.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { pausesInOutage } from '../../settings/swarm-file/pausing.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { AnnouncedModels } from './announced-models.ts'
import { ExchangedModels } from './exchanged-models.ts'
import type { ModelSource } from './model-source.ts'
import type { OtherMembers } from './other-members.ts'
import type { OpenRecoveryOptions } from './recovery-inputs.ts'
import type { RecoveryRules } from './recovery-rules.ts'
import { RequestedModels } from './requested-models.ts'
import type { StartingModel } from './starting-model.ts'
import { VouchedModels } from './vouched-models.ts'

interface SourceParts {
  readonly rules: RecoveryRules
  readonly others: OtherMembers
  readonly start: StartingModel
  readonly log: Log
}

/**
 * The others may finish and leave while this member is away, and the protocol's own source then never has a quorum. So a
 * member without a result also accepts a final model for which f + 1 members have signed.
 */
export function createModelSource(
  options: OpenRecoveryOptions,
  { rules, others, start, log }: SourceParts,
): VouchedModels {
  const { swarm, mesh, record } = options

  return new VouchedModels({
    ...record.signers,
    usual: createProtocolSource(options, rules, others, log),
    mesh,
    greeter: mesh.greeter,
    steps: swarm.settings.training.steps,
    dimension: swarm.plan.dimension,
    statements: record.exchange,
    fetch: others.holders.fetch,
    isConnected: others.witnesses.isConnected,
    isWaiting: () => (rules.mode === 'WAIT' || rules.isStranded) && start.result === undefined,
    digestOf: (parameters) => digestOfWeights(parameters, options),
    log,
  })
}

function createProtocolSource(
  { swarm, mesh, combine }: OpenRecoveryOptions,
  rules: RecoveryRules,
  { holders: downloads, witnesses }: OtherMembers,
  log: Log,
): ModelSource {
  const { protocol, plan, settings } = swarm
  const { resultRole } = protocol
  const { catchUp, keepsPositions, exchangesModels } = traitsOf(protocol)
  const common = { mesh, steps: settings.training.steps, f: maxAttackersByRole(protocol, plan.f)(resultRole) }

  const models = modelTagsOf(swarm)
  if (models === undefined)
    return new RequestedModels({
      ...common,
      greeter: mesh.greeter,
      downloads,
      holders: peersWithRole(mesh.members, resultRole),
      deadlineMs: fixedDeadlineMs(settings.synchrony.deadlineMs),
      onFewFinalModels: (received) =>
        log.warn(...logLineOf(daemonError({ code: 'DAEMON_FEW_FINAL_MODELS', received }))),
    })

  const quorums = quorumsOf(mesh.members, plan)
  // Without commitments, evaluators count towards the quorum of an exchange of models.
  const quorum = usesCommitments(plan) ? quorums.forRule(fallbackRule.minimum(plan.f)) : minVectors(settings)
  const wait = { policy: settings.synchrony.policy, pauses: pausesInOutage() }

  const delivered = new ExchangedModels({
    ...common,
    updates: quorums.forRound(wait, 2 * plan.f + 1),
    updateDecoder: protocol.describeUpdates?.(plan).decoder,
    models,
    catchUp,
    combine,
    dimension: plan.dimension,
    quorum,
    evaluators: plan.evaluators,
    isResuming: () => rules.isResuming,
    postponed: keepsPositions ? mesh.postponed : undefined,
    // The guard has checked the setting only if the protocol uses it.
    rule: protocol.rules.includes('modelRule') ? plan.modelRule : fallbackRule,
  })
  if (!exchangesModels) return delivered

  return new AnnouncedModels({ delivered, postponed: mesh.postponed, witnesses, models, steps: common.steps })
}

/** Only the learner knows the file that a vector gives, with its frozen tensors. It must not keep an unchecked model. */
async function digestOfWeights(
  parameters: Float32Array,
  { learner, kept, digest }: OpenRecoveryOptions,
): Promise<string> {
  try {
    await learner.load(parameters)
    return await digest()
  } finally {
    if (kept.latest !== undefined) await learner.load(kept.latest.parameters, { isLent: true })
  }
}
