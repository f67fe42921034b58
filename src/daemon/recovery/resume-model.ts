/**
 * State transfer: decides from which model a member trains after a restart, an absence, a change of the roster, or in a
 * continued run.
 *
 * Assumes: at most f of the training members are attackers.
 * Guarantees:
 * - The result is no older than the newest model that f + 1 reachable honest members hold.
 * - It is an honest member's model, or lies between honest members' models in each coordinate.
 * - Attackers can delay the result, but only for a bounded time.
 * How:
 *   1. Each member attests the step and the digest of its model. Let s be the (f+1)-th highest step.
 *   2. If f + 1 members attest the same model of step s, download it from one of them, and check its digest.
 *   3. Otherwise the newest models differ. Keep the own model if it is as new as s, and else take the coordinate-wise
 *      median of the 2f + 1 newest ones.
 * Why the median is new enough: attackers take at most f of the 2f + 1 places, so the f + 1 newest honest models are
 *   among them. A median of 2f + 1 values lies within the range of any f + 1 of them.
 */
import type { PeerId, Step } from '../../mesh/mesh.ts'
import { type AttestationOptions, type Attestations, collectAttestations } from './collect-attestations.ts'
import { type DownloadOptions, downloadAll, downloadFirst } from './download-models.ts'
import { digestOfModel, medianModel } from './handover.ts'
import type { Attestation, ModelHolders } from './model-holders.ts'
import type { StepModel } from './model-source.ts'

export interface ResumeOptions extends AttestationOptions {
  readonly holders: ModelHolders
  /** The largest number of attackers among `trainers`. */
  readonly f: number
  /** A model of this step is as new as this member needs. */
  readonly wantedStep: Step
  /**
   * Whether the members should resume from the very same model. A member then also gives up a model of the same step,
   * and a newer one that too few others hold. Otherwise it only takes a newer model.
   */
  readonly needsSameModel: boolean
  /** No member gives up its model for one that is older than this step, with which the run began. */
  readonly oldestStep: Step
}

export interface Resumption {
  /** The member's own model, unless it has downloaded one. */
  readonly model: StepModel
  /** Whether more than f members have a release without state transfer. Attackers alone cannot fake that. */
  readonly hasOlderMembers: boolean
}

/** An attestation that counts. */
interface Claim extends Attestation {
  readonly peer: PeerId
}

export async function resumeModel(own: StepModel, options: ResumeOptions): Promise<Resumption> {
  const { f, trainers } = options
  const attestation = { step: own.step, digest: digestOfModel(own) }
  const isSettled = (attestations: Attestations, awaited: number) =>
    isChoiceSettled(own, newestFirst(attestations, trainers), awaited, options)
  for (let attempt = 0; ; attempt++) {
    const attestations = await collectAttestations(attestation, isSettled, options)
    const claims = newestFirst(attestations, trainers)
    const step = attestedStep(claims, f)
    const model = (await takeAttested(own, claims, options)) ?? (await takeMedian(own, claims, options))
    // A holder may disconnect during its download, so the others are asked again. An attacker could do so for ever.
    if (model.step < step && attempt <= f) continue
    const older = [...attestations.values()].filter(({ digest }) => digest === undefined)
    return { model, hasOlderMembers: older.length > f }
  }
}

/** Members that get the same attestations put them in the same order. */
function newestFirst(attestations: Attestations, trainers: readonly PeerId[]): Claim[] {
  const claims = trainers.flatMap((peer) => {
    const attestation = attestations.get(peer)
    return attestation ? { ...attestation, peer } : []
  })
  return claims.sort((a, b) => b.step - a.step)
}

/** Returns the (f+1)-th highest step. At least one honest member holds a model that is so new. */
function attestedStep(claims: readonly Claim[], f: number): Step {
  return claims[f]?.step ?? 0
}

/**
 * Returns the claims of the members that attest the same model of `attestedStep`, or none unless they are more than f. An
 * older model is no choice, because attackers can attest that of one outdated member.
 */
function attestersOf(claims: readonly Claim[], f: number): readonly Claim[] {
  const step = attestedStep(claims, f)
  const candidates = claims.filter((claim) => claim.step === step && claim.digest !== undefined)
  const groups = [...Map.groupBy(candidates, ({ digest }) => digest).values()]
  const [largest = []] = groups.sort((a, b) => b.length - a.length)
  return largest.length > f ? largest : []
}

function isChoiceSettled(
  own: StepModel,
  claims: readonly Claim[],
  awaited: number,
  { f, wantedStep }: ResumeOptions,
): boolean {
  const step = attestedStep(claims, f)
  const newer = step >= wantedStep ? 0 : claims.filter((claim) => claim.step > step).length
  // A median needs all of the newest honest models, because attackers may have claimed the attested step.
  const needsMedian = step > own.step && attestersOf(claims, f).length === 0
  return newer + awaited <= f && !needsMedian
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
  if (own.step === step && digestOfModel(own) === digest) return own

  const peers = attesters.map(({ peer }) => peer).filter((peer) => peer !== self)
  const isAttested = (model: StepModel) => model.step === step && digestOfModel(model) === digest
  return downloadFirst(peers.slice(0, f + 1), isAttested, downloadOptions(own, options))
}

async function takeMedian(
  own: StepModel,
  claims: readonly Claim[],
  options: ResumeOptions,
): Promise<StepModel> {
  const { f } = options
  if (attestedStep(claims, f) <= own.step) return own
  const isNewer = ({ step }: { readonly step: Step }) => step > own.step
  const newest = claims.filter(isNewer).slice(0, 2 * f + 1)
  const peers = newest.map(({ peer }) => peer)
  const models = (await downloadAll(peers, downloadOptions(own, options))).filter(isNewer)
  if (models.length <= f) return own
  // The own model is honest, so it can stand in for each model that is missing or no newer.
  return medianModel(
    Array.from({ length: 2 * f + 1 }, (_, i) => models[i] ?? own),
    f,
  )
}

function downloadOptions({ parameters }: StepModel, options: ResumeOptions): DownloadOptions {
  return { ...options, bytes: parameters.byteLength }
}
