/**
 * The one way into a run. After a start, a restart, an absence or a change of the roster, a member gets its round, its
 * model and the optimiser's state here. A first start is the case in which all members attest step 0.
 */

import type { Step } from '../../messaging/mesh.ts'
import {
  type Attestation,
  type Attestations,
  attestedStep,
  attestersOf,
  type Claim,
  newestFirst,
} from '../../peer/services/claims.ts'
import { otherTrainers, pollWitnesses, type Witnesses } from '../../peer/services/witnesses.ts'
import type { ResumedRound } from '../../protocols/round-saver.ts'
import type { EntryRequest } from '../exact-returns/entry-round.ts'
import type { SavedStart } from '../saved-rounds/open-resuming.ts'
import { attestationOf } from './model-digest.ts'
import type { StepModel } from './model-source.ts'
import { keeping, type Resumption, type StateTransfer, type TransferRequest } from './state-transfer.ts'

/**
 * - `saved`: the member's own model is the one for its round.
 * - `replayed`: from its own model, it computes the rounds that it has missed.
 * - `downloaded`: it has got the others' model.
 * - `estimated`: its model may lack training of the others, which the protocol must make up for.
 */
export type ModelReason = 'saved' | 'replayed' | 'downloaded' | 'estimated'

export interface Start extends Resumption {
  readonly reason: ModelReason
  /** The round in which this member trains next. */
  readonly step: Step
  /** Whether the others have trained on without this member. Otherwise all start or resume together. */
  readonly isBehind: boolean
  /** Whether `model` replaces this member's own. */
  readonly isTransferred: boolean
  /** Present if this member goes on in the round of an earlier process. */
  readonly resumed?: ResumedRound | undefined
  /** A model that the others hold already, and at which this member must arrive. */
  readonly expected?: Attestation | undefined
}

export interface StartRequest extends Omit<TransferRequest, 'wantedStep' | 'mayAskAgain'> {
  /** Present until this member has skipped a round. */
  readonly saved?: SavedStart | undefined
  readonly entry: EntryRequest
  /** Whether the others have taken the round before the earliest one without this member. */
  readonly hasMissedRound: boolean
  /** Whether more than f members, this one included, publish nothing before `step`. The round before then lacks a quorum. */
  readonly areManySkippingTo: (step: Step) => boolean
  /** Called as soon as this member knows from which round on it needs the others' updates. */
  readonly fetchUpdatesFrom: (step: Step) => void
}

export interface StartOptions {
  readonly steps: Step
  readonly transfer: StateTransfer
  /** See `chooseEntryRound`. @default the earliest round, because the protocol lets a member enter in any */
  readonly chooseRound?: ((request: EntryRequest) => Promise<Step | undefined>) | undefined
  /** Whether every step ends with an exchange of models. @default false */
  readonly exchangesModels?: boolean
}

/** Returns undefined if this member must skip its saved round or let the next one pass, and ask again then. */
export async function chooseModel(
  own: StepModel,
  request: StartRequest,
  options: StartOptions,
): Promise<Start | undefined> {
  const { saved, fetchUpdatesFrom } = request
  const start = await (saved
    ? resumeRound(own, saved, request, options)
    : transferModel(own, request, options))
  if (start === undefined) return undefined
  if (start.resumed?.missedUntil !== undefined) return { ...start, reason: 'replayed' }
  const isOlder = start.isBehind && start.model.step < start.step - 1
  // With an older model, the protocol must catch up from the others' updates.
  if (isOlder) fetchUpdatesFrom(1)
  if (isOlder || start.isOutdated) return { ...start, reason: 'estimated' }
  return { ...start, reason: start.isTransferred ? 'downloaded' : 'saved' }
}

/** Returns undefined if the others have another model, or are too far ahead. */
async function resumeRound(
  own: StepModel,
  { earlier, witnesses, areModelsEqual, maxReplayed }: SavedStart,
  { entry: { signal }, fetchUpdatesFrom }: StartRequest,
  { steps }: StartOptions,
): Promise<Omit<Start, 'reason'> | undefined> {
  const attestation = await attestationOf(own)
  const claims = await collectClaims(attestation, witnesses, signal)
  const completed = attestedStep(claims, witnesses.f)
  // Where models differ by design, another digest proves nothing, and no replay can be checked.
  // They do under the rule `history` and the policy `quorum`.
  const [attested] = areModelsEqual ? attestersOf(claims, witnesses.f) : []
  if (attested?.step === own.step && attested.digest !== attestation.digest) return undefined

  // The closing agreement has its own guarantee.
  const expected = completed < steps ? attested : undefined
  // With its update, a member can take the round as usual, even if the others have just ended it.
  const hasMissed = completed > own.step + Number(earlier.hasUpdate)
  if (hasMissed && (expected === undefined || completed - own.step > maxReplayed)) return undefined
  const resumed = await earlier.resume(hasMissed ? completed : undefined)
  signal.throwIfAborted()
  fetchUpdatesFrom(earlier.step)
  return {
    ...keeping(own),
    step: earlier.step,
    claims,
    isBehind: false,
    isTransferred: false,
    resumed,
    expected,
  }
}

function collectClaims(own: Attestation, witnesses: Witnesses, signal: AbortSignal): Promise<Claim[]> {
  const { self, trainers, quorum, isConnected, graceMs } = witnesses
  return pollWitnesses<Claim[]>(witnesses, {
    isFinal: ({ model }) => model !== undefined,
    decide(answers: Attestations, waitedMs) {
      const isComplete = otherTrainers(witnesses).every(
        (peer) => answers.get(peer)?.model || !isConnected(peer),
      )
      const enough = quorum - Number(trainers.includes(self))
      if (answers.size < enough || (!isComplete && waitedMs < graceMs)) return undefined
      return newestFirst(new Map(answers).set(self, { model: own }), trainers)
    },
    signal,
  })
}

/** After this many attested models that have not arrived, a member takes a median. An attacker could withhold each. */
const maxAttempts = 3

/** Returns undefined if this member must wait for the next round. */
async function transferModel(
  own: StepModel,
  { entry, hasMissedRound, areManySkippingTo, fetchUpdatesFrom, isPatient, onMissing, signal }: StartRequest,
  { steps, transfer, chooseRound, exchangesModels }: StartOptions,
): Promise<Omit<Start, 'reason'> | undefined> {
  let { earliest } = entry
  for (let attempt = 1; ; attempt++) {
    const step = chooseRound ? await chooseRound({ ...entry, earliest }) : earliest
    if (step === undefined) return undefined
    earliest = step
    // The others' updates may leave their window while the model is on its way.
    fetchUpdatesFrom(step)
    const isUnderWay = hasMissedRound || step > entry.earliest
    const resumption = await transfer(own, {
      wantedStep: Math.min(step, steps) - 1,
      mayAskAgain: chooseRound !== undefined && attempt < maxAttempts,
      // Members that are training do not wait long for this one.
      isPatient: () => !isUnderWay && isPatient(),
      onMissing,
      signal,
    })
    if (resumption.isSuperseded) continue
    // A member that has finished keeps its result. It only repeats the last step to help the others.
    const newest = own.step < steps ? resumption.model : own
    // Only the end of the protocol makes a model final.
    const model = newest.step < steps ? newest : { ...newest, step: steps - 1 }
    const isRoundBeforeHeld = resumption.claims.some((claim) => claim.step >= step - 1)
    // A round looks complete once its updates are announced, but a sender may have failed before its upload.
    const isGivenUp = !isRoundBeforeHeld && areManySkippingTo(step)
    const isBehind = (isUnderWay && !isGivenUp) || model.step >= step
    // Too few members hold the model before this round, but those would train from it. Once the round is skipped, they
    // choose a model like all others.
    const wouldSplit =
      !isBehind && model.step < step - 1 && resumption.claims.some((claim) => claim.step === step - 1)
    if (wouldSplit && chooseRound !== undefined && entry.yielded === 0 && step < steps) return undefined
    // The others may have ended the step during the transfer. Training for it would make this member late for the next.
    const next = exchangesModels ? Math.max(step, model.step + 1) : step
    return { ...resumption, step: next, model, isBehind, isTransferred: newest !== own }
  }
}
