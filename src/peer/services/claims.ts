/** What the attestations of the training members prove, if at most f of them lie. */
import type { PeerId, Step } from '../../messaging/mesh.ts'

/** What a member says about the model that it holds. */
export interface Attestation {
  readonly step: Step
  readonly digest: string
  /** The latest rounds that the swarm's model lacks, as far as the member knows. */
  readonly lacking?: [from: Step, to: Step][] | undefined
}

/** An attestation that counts. */
export interface Claim extends Attestation {
  readonly peer: PeerId
}

/** Members that stop together can be this many steps apart, which is one block. */
export const usualLead: Step = 2

/** The members' answers. One that is still loading attests no model. */
export type Attestations = ReadonlyMap<PeerId, { readonly model?: Attestation | undefined }>

/** Returns the claims in the order that the other functions need. It is the same at all members. */
export function newestFirst(attestations: Attestations, trainers: readonly PeerId[]): Claim[] {
  const claims = trainers.flatMap((peer) => {
    const { model } = attestations.get(peer) ?? {}
    return model ? { ...model, peer } : []
  })
  return claims.sort((a, b) => b.step - a.step)
}

/** Returns the (f+1)-th highest step. At least one honest member holds a model that is so new. */
export function attestedStep(claims: readonly Claim[], f: number): Step {
  return claims[f]?.step ?? 0
}

/**
 * Returns the claims of the members that attest the same model of `attestedStep`, or none unless they are more than f. An
 * older model is no choice, because attackers can attest that of one outdated member.
 */
export function attestersOf(claims: readonly Claim[], f: number): readonly Claim[] {
  return attestingGroups(claims, f)[0] ?? []
}

/**
 * Returns each group of more than f members that attest one model of `attestedStep`, the largest first.
 *
 * Of two equally large groups, the one with the lowest peer id comes first.
 */
export function attestingGroups(claims: readonly Claim[], f: number): (readonly Claim[])[] {
  const step = attestedStep(claims, f)
  const candidates = claims.filter((claim) => claim.step === step)
  const groups = [...Map.groupBy(candidates, ({ digest }) => digest).values()]
  return groups.filter((group) => group.length > f).sort((a, b) => b.length - a.length)
}
