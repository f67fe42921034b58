/** The guard's sentence on a proven swarm, in full and in short. A daemon's status carries only the full text. */

interface AssessedSizes {
  readonly n: number
  readonly f: number
  /** u, if the guarantee depends on it. */
  readonly late?: number
  /** What n counts, if the protocol has servers. */
  readonly role?: 'workers'
}

/** Returns a sentence such as `n = 4, f = 1, u = 0: ...`. */
export function provenStanding({ n, f, late, role }: AssessedSizes, guarantee: string): string {
  const sizes = [role === undefined ? `n = ${n}` : `n = ${n} ${role}`, `f = ${f}`]
  if (late !== undefined) sizes.push(`u = ${late}`)
  return `${sizes.join(', ')}: ${guarantee}`
}

const ownRuleCaveat = 'no proof covers your own rule'

export function withOwnRuleCaveat(standing: string): string {
  return `${standing}; ${ownRuleCaveat}`
}

/** LEARN's sentences begin with their profile (profile.ts). */
const ofLearn = /^[^:]*: (?:practical|proven|garfield): /

function summaryOf(standing: string): string {
  if (standing.endsWith(ownRuleCaveat))
    return `${ownRuleCaveat}. medoid check lists what holds regardless of it`
  if (ofLearn.test(standing))
    return 'honest models provably stay together. That they learn under attack is not proven'
  return 'these settings have proven guarantees. medoid check lists them'
}

/** Keeps only n and f of a `provenStanding`. Outside the proof, the text gives the reason, and stays. */
export function shortStanding(standing: string, outsideProof: boolean): string {
  if (outsideProof) return standing
  return standing.replace(/(?:, u = \d+)?: .*/s, `: ${summaryOf(standing)}`)
}
