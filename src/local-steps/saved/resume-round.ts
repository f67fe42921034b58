/** Decides whether a restarted member goes on from its saved round, or downloads the others' model instead. */

import { attestedStep, attestersOf, type Claim, newestFirst } from '../../daemon/recovery/claims.ts'
import { attestationOf } from '../../daemon/recovery/model-digest.ts'
import type { Attestation, StepModel } from '../../daemon/recovery/model-source.ts'
import { pollMembers } from '../../daemon/recovery/poll-members.ts'
import type { Start } from '../../daemon/recovery/rejoin.ts'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import type { AttestationAnswer } from '../../peer/services/attestations.ts'
import type { Witnesses } from '../returning/recent-rounds.ts'
import type { EarlierRound } from './earlier-round.ts'

export interface ResumeRoundOptions {
  readonly earlier: Pick<EarlierRound, 'step' | 'hasUpdate' | 'resume'>
  readonly witnesses: Witnesses
  readonly steps: Step
  /** How many missed rounds this member computes from their updates, because that is no larger than a download. */
  readonly maxReplayed: number
}

/** Returns undefined if the others have another model, or are too far ahead. */
export async function resumeRound(
  own: StepModel,
  { earlier, witnesses, steps, maxReplayed }: ResumeRoundOptions,
  signal: AbortSignal,
): Promise<Start | undefined> {
  const attestation = await attestationOf(own)
  const claims = await collectClaims(attestation, witnesses, signal)
  const completed = attestedStep(claims, witnesses.f)
  const [attested] = attestersOf(claims, witnesses.f)
  if (attested?.step === own.step && attested.digest !== attestation.digest) return undefined

  // With its update, a member can take the round as usual, even if the others have just ended it.
  const hasMissed = completed > own.step + Number(earlier.hasUpdate)
  const canReplay = attested !== undefined && completed < steps && completed - own.step <= maxReplayed
  if (hasMissed && !canReplay) return undefined
  return {
    ...{
      step: earlier.step,
      model: own,
      claims,
      hasOlderMembers: false,
      isBehind: false,
      isTransferred: false,
    },
    resumed: await earlier.resume(hasMissed ? completed : undefined),
    // The closing agreement has its own guarantee.
    expected: completed < steps ? attested : undefined,
  }
}

/** A member of an earlier release that cannot attest does not count. */
function collectClaims(own: Attestation, witnesses: Witnesses, signal: AbortSignal): Promise<Claim[]> {
  const { self, trainers, quorum, ask, isConnected, graceMs, clock } = witnesses
  const peers = trainers.filter((peer) => peer !== self)
  return pollMembers<AttestationAnswer, Claim[]>({
    peers,
    ask: (peer) => ask(peer),
    ifUnsupported: {},
    isFinal: ({ model }) => model !== undefined,
    decide(answers, waitedMs) {
      const isComplete = peers.filter(isConnected).every((peer) => answers.get(peer)?.model)
      const enough = quorum - Number(trainers.includes(self))
      if (answers.size < enough || (!isComplete && waitedMs < graceMs)) return undefined
      const models = [...answers].flatMap(([peer, { model }]) => (model ? [[peer, model] as const] : []))
      return newestFirst(new Map<PeerId, Attestation>(models).set(self, own), trainers)
    },
    clock,
    signal,
  })
}
