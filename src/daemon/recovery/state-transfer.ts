/**
 * State transfer: decides from which model a member trains after a restart, an absence, a change of the roster, or in a
 * continued run.
 *
 * Assumes: at most f of the training members are attackers.
 * Guarantees:
 * - The result is no older than the newest model that f + 1 reachable honest members hold.
 * - It is an honest member's model, or lies between honest members' models in each coordinate. So does the state of a
 *   server optimiser, which is part of the model in all that follows.
 * - Attackers can delay the result, but only for a bounded time.
 * How:
 *   1. Each member attests the step and the digest of its model. Let s be the (f+1)-th highest step.
 *   2. If f + 1 members attest the same model of step s, download it from one of them, and check its digest.
 *   3. Otherwise the newest models differ. Keep the own model if it is as new as s, and else take the coordinate-wise
 *      median of the 2f + 1 newest ones.
 * Why the median is new enough: attackers take at most f of the 2f + 1 places, so the f + 1 newest honest models are
 *   among them. A median of 2f + 1 values lies within the range of any f + 1 of them.
 */
import type { Milliseconds, Step } from '../../messaging/mesh.ts'
import { attestedStep, attestersOf, type Claim, newestFirst, usualLead } from '../../peer/services/claims.ts'
import { distance } from '../../protocols/vectors.ts'
import {
  type AttestationOptions,
  collectAttestations,
  type Unanswered,
  type WaitMsFor,
} from './collect-attestations.ts'
import { type AttestedDownloadOptions, downloadAttested } from './download-attested.ts'
import { downloadAll } from './download-models.ts'
import { fileTimeoutMs, medianModel, modelBytes } from './handover.ts'
import { attestationOf, digestOfModel } from './model-digest.ts'
import type { ModelHolders } from './model-holders.ts'
import type { StepModel } from './model-source.ts'

export interface ResumeOptions extends AttestationOptions, Omit<AttestedDownloadOptions, 'dimension'> {
  readonly holders: ModelHolders
  /** How long to wait for an answer or a download that could lead to a newer model. */
  readonly patienceMs: Milliseconds
  /** Whether this member may still wait so long. */
  readonly isPatient: () => boolean
  /** Whether the caller asks again if its round may be outdated: after an outage, or a failed download. @default false */
  readonly mayAskAgain?: boolean
  /** A model of this step is as new as this member needs. */
  readonly wantedStep: Step
  /**
   * Whether the members should resume from the very same model. A member then also gives up a model of the same step,
   * and a newer one that too few others hold. Otherwise it only takes a newer model.
   */
  readonly needsSameModel: boolean
  /** The step with which the run began. No older model replaces a member's own, or shapes its new one. */
  readonly oldestStep: Step
}

export interface Resumption {
  /** The member's own model, unless it has downloaded one. */
  readonly model: StepModel
  /** What the training members have attested, the newest first. */
  readonly claims: readonly Claim[]
  /** Whether `model` may lack training that f + 1 members have attested. @default false */
  readonly isOutdated?: boolean
  /** Whether the caller must ask again (`mayAskAgain`). @default false */
  readonly isSuperseded?: boolean
}

export type TransferRequest = Pick<
  ResumeOptions,
  'wantedStep' | 'mayAskAgain' | 'isPatient' | 'onMissing' | 'signal'
>

/** Returns the model from which this member trains next, given its `own`. */
export type StateTransfer = (own: StepModel, request: TransferRequest) => Promise<Resumption>

/** The result for a member that need not ask anybody. */
export const keeping = (model: StepModel): Resumption => ({ model, claims: [] })

export async function resumeModel(own: StepModel, options: ResumeOptions): Promise<Resumption> {
  const { f, trainers, clock } = options
  const patientUntil = clock.now() + options.patienceMs
  const patienceLeft = () => (options.isPatient() ? Math.max(0, patientUntil - clock.now()) : 0)
  let wasCutOff = false
  const onMissing: ResumeOptions['onMissing'] = (missing, lacksQuorum) => {
    wasCutOff ||= lacksQuorum
    options.onMissing(missing, lacksQuorum)
  }
  const collect = async (usesDigests: boolean) => {
    const patienceMs = patienceLeft()
    const waitMs: WaitMsFor = (answers, unanswered) =>
      waitMsFor(unanswered, own, newestFirst(answers, trainers), {
        ...{ ...options, usesDigests },
        patienceMs: options.isPatient() ? patienceMs : 0,
      })
    const attestation = await attestationOf(own)
    const attestations = await collectAttestations(attestation, waitMs, { ...options, onMissing })
    return { claims: newestFirst(attestations, trainers) }
  }

  const first = await collect(true)
  if (options.mayAskAgain && wasCutOff && attestedStep(first.claims, f) > own.step)
    return { ...first, model: own, isSuperseded: true }
  const attested = await takeAttested(own, first.claims, options)
  if (attested !== undefined) return { ...first, model: attested }
  let model = own
  for (let attempt = 0; ; attempt++) {
    // If the attested model has not arrived, the first answers may be too few for a median.
    const isComplete = attempt === 0 && attestersOf(first.claims, f).length === 0
    const { claims } = isComplete ? first : await collect(false)
    const isNewer = attestedStep(claims, f) > attestedStep(first.claims, f)
    if (options.mayAskAgain && isNewer && attestersOf(claims, f).length > 0)
      return { model: own, claims, isSuperseded: true }
    // A member that has withheld its answer must not have used up the time for an honest one's download.
    const patienceMs = attempt === 0 && options.isPatient() ? options.patienceMs : patienceLeft()
    const median = await takeMedian(own, claims, { ...options, patienceMs })
    if (median.step > model.step) model = median
    // A holder may disconnect during its download, so the others are asked again. An attacker could do so for ever.
    const isOld = model.step < attestedStep(claims, f)
    if (!isOld || attempt > f) return { model, claims, isOutdated: isOld || model.isBlend === true }
  }
}

/** Returns how long further answers are worth waiting for. That is 0 if they cannot change the choice. */
function waitMsFor(
  { connected, absent }: Unanswered,
  own: StepModel,
  claims: readonly Claim[],
  { f, wantedStep, patienceMs, usesDigests, stateVectors }: ResumeOptions & { readonly usesDigests: boolean },
): Milliseconds {
  // At least one of these members is honest, and may only be busy.
  if (connected > f)
    return Math.max(patienceMs, fileTimeoutMs(modelBytes(own.parameters.length, stateVectors)))
  const step = attestedStep(claims, f)
  const countAfter = (step: Step) => claims.filter((claim) => claim.step > step).length
  // An absent member may be starting too. It is worth the wait if it could confirm many rounds.
  // If it returns later still, but within the first round, the swarm may train from two models until the rule has
  // merged them.
  const awaited = connected + (countAfter(step + usualLead) > 0 ? absent : 0)
  if (awaited > 0 && step < wantedStep && countAfter(step) + awaited > f) return patienceMs
  if (step <= own.step || (usesDigests && attestersOf(claims, f).length > 0)) return 0
  // A median needs the newest honest models, because attackers may have claimed `step`. It is safer without a stand-in.
  return connected > 0 || (absent > 0 && countAfter(own.step) <= 2 * f) ? patienceMs : 0
}

/** Returns undefined if no f + 1 members attest the same model of the attested step, or if they do not send it. */
async function takeAttested(
  own: StepModel,
  claims: readonly Claim[],
  options: ResumeOptions,
): Promise<StepModel | undefined> {
  const { self, f, needsSameModel, wantedStep, oldestStep } = options
  const step = attestedStep(claims, f)
  const mayGoBack = own.step < wantedStep && step >= oldestStep
  const mayReplace = step > own.step || (needsSameModel && step > 0 && (step === own.step || mayGoBack))
  if (!mayReplace) return own

  const attesters = attestersOf(claims, f)
  const digest = attesters[0]?.digest
  if (digest === undefined) return undefined
  if (own.step === step && (await digestOfModel(own)) === digest) return own

  const peers = attesters.map(({ peer }) => peer).filter((peer) => peer !== self)
  return downloadAttested(peers, { step, digest }, { ...options, dimension: own.parameters.length })
}

async function takeMedian(
  own: StepModel,
  claims: readonly Claim[],
  options: ResumeOptions,
): Promise<StepModel> {
  const { f, oldestStep } = options
  const attested = attestedStep(claims, f)
  if (attested <= own.step) return own
  const isNewer = ({ step }: { readonly step: Step }) => step > own.step && step >= oldestStep
  const newest = claims.filter(isNewer).slice(0, 2 * f + 1)
  const peers = newest.map(({ peer }) => peer)
  const areEnough = (models: readonly StepModel[]) =>
    haveAgreed(
      models.filter(({ step }) => step >= attested),
      own,
      f,
    )
  const models = (await downloadAll(peers, areEnough, options)).filter(isNewer)
  if (models.length <= f) return own

  // The own model is honest, so it can stand in for each model that is missing or no newer.
  const inputs = Array.from({ length: 2 * f + 1 }, (_, i) => models[i] ?? own)
  if (models.length === inputs.length || haveAgreed(models, own, f)) return medianModel(inputs, f)
  // Attackers may have sent f of the models, and so have chosen where the median lies between the old and the new.
  return own.step < oldestStep ? own : { ...medianModel(inputs, f), isBlend: true }
}

/** Models agree if their distance is at most this share of the training that the own model lacks. */
const maxDisagreement = 0.05

/** Whether more than f models agree. One of them is honest, and the median lies within their range. */
function haveAgreed(models: readonly StepModel[], own: StepModel, f: number): boolean {
  return models.some(({ parameters }) => {
    const radius = maxDisagreement * distance(parameters, own.parameters)
    return models.filter((other) => distance(parameters, other.parameters) <= radius).length > f
  })
}
