/** Tells the log and the record which rounds the swarm's model lacks, whenever this member resumes training. */

import type { Step } from '../../messaging/mesh.ts'
import { type Attestation, attestedStep, usualLead } from '../../peer/services/claims.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { confirmedRounds, type Rounds } from '../../results/record/rounds.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { Start } from './choose-model.ts'

export interface ResumingMember {
  readonly swarm: ResolvedSwarm
  readonly record: {
    noteLacking(rounds: Rounds): void
    noteResumption(modelStep: Step, gap: Rounds[number] | undefined): void
  }
  readonly log: Log
  /** Whether the members have ended the run early. */
  readonly isEnded: boolean
  readonly recovery?: { readonly modelWithoutLastRound: Attestation | undefined } | undefined
  /** The path of the checkpoint that was set aside, if this member has no other. */
  readonly damagedCheckpoint?: string | undefined
}

/**
 * If at most f members hold the newest model, all resume from an older one, and the next checkpoints replace the newer
 * one. If the run had finished, they train its last rounds again, and sign a second model.
 *
 * @throws DAEMON_NO_SOUND_MODEL if a damaged checkpoint would make this member train the initial model again
 */
export function reportResumption(
  { swarm, record, log, isEnded, recovery, damagedCheckpoint }: ResumingMember,
  { step, model, isBehind, claims }: Pick<Start, 'step' | 'model' | 'isBehind' | 'claims'>,
): void {
  const modelStep = model.step
  const { protocol, plan, settings } = swarm
  const { steps } = settings.training
  const f = maxAttackersByRole(protocol, plan.f)(protocol.resultRole)
  // This member may have been away during an earlier loss, or may have lost its journal since.
  const attestedGaps = claims.map(({ lacking = [] }) => lacking)
  record.noteLacking(confirmedRounds(attestedGaps, f))
  if (isBehind) return

  // After an early end, the model of the last step counts as that of the step before. Only digests tell them apart.
  const mayHaveLastRound = isEnded && modelStep + 1 === steps
  if (mayHaveLastRound && !prevails(recovery?.modelWithoutLastRound, claims, f)) return

  // The step that closes an ended run does not train.
  const last = isEnded ? steps : Math.min(step, steps) - 1
  // Under local steps, the rule pulls a newer model that too few members hold back to that of the others.
  const isOutvoted = traitsOf(protocol).needsSameModel && modelStep < Math.min(last, steps - 1)
  const swarmStep = isOutvoted ? Math.min(modelStep, attestedStep(claims, f)) : modelStep
  const first = Math.max(settings.continues?.step ?? 0, swarmStep) + 1
  if (damagedCheckpoint !== undefined && modelStep === 0)
    throw daemonError({ code: 'DAEMON_NO_SOUND_MODEL', path: damagedCheckpoint })
  record.noteResumption(swarmStep, first <= last ? [first, last] : undefined)
  if (first <= last) log.warn(...logLineOf(daemonError({ code: 'DAEMON_ROUNDS_LOST', first, last })))

  const [newest] = claims
  if (newest === undefined || newest.step <= swarmStep + usualLead) return
  const unused = { member: newest.peer, theirStep: Math.min(newest.step, steps), modelStep: swarmStep }
  log.warn(...logLineOf(daemonError({ code: 'DAEMON_NEWER_MODEL_UNUSED', ...unused })))
}

/** Whether at most f members attest another model that is as new as `own`. */
function prevails(own: Attestation | undefined, claims: readonly Attestation[], f: number): boolean {
  // Attestations of step 0 have no digest of their model.
  if (own === undefined || own.step === 0) return false
  return claims.filter(({ step, digest }) => step >= own.step && digest !== own.digest).length <= f
}
