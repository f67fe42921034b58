/**
 * The way into a run without a saved round. After a first start, a late start, a long absence, a change of the roster, and
 * in a continued run, a member gets its round, its model and the optimiser's state here. A first start is the case in which
 * all members attest step 0.
 */

import type { EntryRequest } from '../../local-steps/returning/entry-round.ts'
import type { ResumedRound } from '../../local-steps/saved/round-saver.ts'
import type { Step } from '../../messaging/mesh.ts'
import type { Attestation, StepModel } from './model-source.ts'
import type { ResumeOptions, Resumption } from './resume-model.ts'

type TransferRequest = Pick<
  ResumeOptions,
  'wantedStep' | 'mayAskAgain' | 'isPatient' | 'onMissing' | 'signal'
>

/** Returns the model from which this member trains next, given its `own`. */
export type StateTransfer = (own: StepModel, request: TransferRequest) => Promise<Resumption>

export interface RejoinOptions {
  readonly steps: Step
  readonly transfer: StateTransfer
  /** See `chooseEntryRound`. @default the earliest round, because the protocol lets a member enter in any */
  readonly chooseRound?: ((request: EntryRequest) => Promise<Step | undefined>) | undefined
}

export interface RejoinRequest extends Omit<TransferRequest, 'wantedStep' | 'mayAskAgain'> {
  readonly entry: EntryRequest
  /** Whether the others have taken the round before the earliest one without this member. */
  readonly hasMissedRound: boolean
  /** Called with the round, before its model is downloaded. */
  readonly onRound?: (step: Step) => void
}

export interface Start extends Resumption {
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

/** After this many attested models that have not arrived, a member takes a median. An attacker could withhold each. */
const maxAttempts = 3

/** Returns undefined if this member must wait for the next round, and ask again then. */
export async function rejoin(
  own: StepModel,
  { entry, hasMissedRound, onRound, isPatient, ...request }: RejoinRequest,
  { steps, transfer, chooseRound }: RejoinOptions,
): Promise<Start | undefined> {
  let { earliest } = entry
  for (let attempt = 1; ; attempt++) {
    const step = chooseRound ? await chooseRound({ ...entry, earliest }) : earliest
    if (step === undefined) return undefined
    earliest = step
    onRound?.(step)
    const isUnderWay = hasMissedRound || step > entry.earliest
    const resumption = await transfer(own, {
      ...request,
      wantedStep: Math.min(step, steps) - 1,
      mayAskAgain: chooseRound !== undefined && attempt < maxAttempts,
      // Members that are training do not wait long for this one.
      isPatient: () => !isUnderWay && isPatient(),
    })
    if (resumption.isSuperseded) continue
    // A member that has finished keeps its result. It only repeats the last step to help the others.
    const model = own.step < steps ? resumption.model : own
    const isBehind = isUnderWay || Math.min(model.step, steps - 1) >= step
    // Too few members hold the model before this round, but those would train from it. Once the round is skipped, they
    // choose a model like all others.
    const wouldSplit =
      !isBehind && model.step < step - 1 && resumption.claims.some((claim) => claim.step === step - 1)
    if (wouldSplit && chooseRound !== undefined && entry.yielded === 0 && step < steps) return undefined
    return { ...resumption, step, model, isBehind, isTransferred: model !== own }
  }
}
