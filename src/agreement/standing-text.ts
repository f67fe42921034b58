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

/** The sentence of robust local steps begins with its closing agreement (local-steps-row.ts). */
const ofLocalSteps = /^[^:]*: after [^:]* the distance between honest models provably shrinks/

/** With the parameter `every`, that sentence lists the rounds after which members agree too. */
const agreementInterval = /^[^:]*: after rounds (\d+),/

const learningCaveat = 'That they learn under attack is not proven'

function whenModelsAgree(standing: string): string {
  const every = agreementInterval.exec(standing)?.[1]
  if (every === undefined) return 'at the end'
  return every === '1' ? 'after every round' : `every ${every} rounds, and at the end`
}

function summaryOf(standing: string): string {
  if (standing.endsWith(ownRuleCaveat))
    return `${ownRuleCaveat}. medoid check lists what holds regardless of it`
  if (ofLearn.test(standing)) return `honest models provably stay together. ${learningCaveat}`
  if (ofLocalSteps.test(standing))
    return `honest models provably move closer ${whenModelsAgree(standing)}. ${learningCaveat}`
  return 'the swarm is large enough for its protocol. medoid check states what is proven, and for which assumptions'
}

/** Keeps only n and f of a `provenStanding`. Outside the proof, the text gives the reason, and stays. */
export function shortStanding(standing: string, outsideProof: boolean): string {
  if (outsideProof) return standing
  return standing.replace(/(?:, u = \d+)?: .*/s, `: ${summaryOf(standing)}`)
}
