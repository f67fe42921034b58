/**
 * Finds the members that cheated in a step of BTARD. Nobody has to trust an accusation: all peers recompute the
 * disputed values from messages that they agree on. So all honest peers ban the same members.
 */
import type { PeerId } from '../../../messaging/mesh.ts'
import {
  type CheckValues,
  type ColumnLimits,
  centeredClip,
  computeCheckValues,
  computeColumnCheckValues,
  findSuspectColumns,
} from './centered-clip.ts'
import { type GradientComputer, hashPart, splitIntoParts } from './gradient-parts.ts'
import type { Ban, Offence } from './membership.ts'
import type { Accusations, Commitment } from './messages.ts'

export interface Transcript {
  readonly contributors: readonly PeerId[]
  readonly commitments: ReadonlyMap<PeerId, Commitment>
  /** The aggregated gradient, cut into parts. Part j was aggregated by the member `contributors[j]`. */
  readonly columns: readonly Float32Array[]
  readonly directions: readonly Float64Array[]
  readonly checkValues: ReadonlyMap<PeerId, CheckValues>
  readonly limits: ColumnLimits
}

export function findFalseCheckValues(
  { contributors, columns, directions, checkValues, limits }: Transcript,
  owner: PeerId,
  parts: ReadonlyMap<PeerId, Float32Array>,
): PeerId[] {
  const j = contributors.indexOf(owner)
  const column = columns[j] ?? new Float32Array()
  return contributors.filter((peer) => {
    const part = parts.get(peer)
    if (part === undefined) return false
    const [product, distance] = computeColumnCheckValues(part, column, directions[j] ?? [], limits.tau)
    const published = checkValues.get(peer)
    return !Object.is(published?.[j], product) || !Object.is(published?.[columns.length + j], distance)
  })
}

export async function checkTarget(
  transcript: Transcript,
  target: PeerId,
  gradients: GradientComputer,
): Promise<PeerId[]> {
  return findOffence(transcript, target, await gradients.compute(target)) === undefined ? [] : [target]
}

function findOffence(
  { commitments, columns, directions, checkValues, limits }: Transcript,
  contributor: PeerId,
  gradient: Float32Array,
): Offence | undefined {
  const parts = splitIntoParts(columns.length, gradient)
  const committed = commitments.get(contributor)?.parts ?? []
  if (!parts.every((part, j) => hashPart(part) === committed[j])) return 'gradient'
  const published = checkValues.get(contributor) ?? new Float64Array()
  const correct = computeCheckValues(parts, columns, directions, limits.tau)
  return correct.every((value, i) => Object.is(value, published[i])) ? undefined : 'scalars'
}

/**
 * Returns the members to ban. Checks each accusation by recomputing the accused member's gradient. A true accusation
 * bans the accused member, and a false one bans the accusers.
 *
 * If nobody is accused, recomputes any suspicious parts of the aggregate instead. Each part was aggregated by a single
 * member, which may have cheated.
 */
export async function judgeAccusations(
  transcript: Transcript,
  accusations: ReadonlyMap<PeerId, Accusations>,
  gradients: GradientComputer,
): Promise<readonly Ban[]> {
  const { contributors, columns, checkValues, limits } = transcript
  const accusersOf = (peer: PeerId) =>
    [...accusations].filter(([, { accused }]) => accused.includes(peer)).map(([accuser]) => accuser)
  const accused = contributors.filter((peer) => accusersOf(peer).length > 0)
  const bans: Ban[] = []
  for (const peer of accused) {
    const offence = findOffence(transcript, peer, await gradients.compute(peer))
    if (offence !== undefined) bans.push({ peer, offence })
    else for (const accuser of accusersOf(peer)) bans.push({ peer: accuser, offence: 'accusation' })
  }
  if (accused.length > 0) return bans
  const suspects = findSuspectColumns([...checkValues.values()], columns, limits)
  return suspects.length === 0 ? [] : recomputeColumns(transcript, suspects, gradients)
}

/**
 * Finds out who cheated when parts of the aggregated gradient look wrong. Recomputes all gradients and the suspect
 * parts, and returns a ban for each member that published a wrong value.
 *
 * A suspect part may turn out to be correct. The member that computed it is then not banned.
 *
 * @param suspects the indices of the suspect parts
 */
async function recomputeColumns(
  transcript: Transcript,
  suspects: readonly number[],
  gradients: GradientComputer,
): Promise<readonly Ban[]> {
  const { contributors, columns, limits } = transcript
  const bans: Ban[] = []
  const inputs = new Map(suspects.map((j) => [j, [] as Float32Array[]]))
  for (const peer of contributors) {
    const gradient = await gradients.compute(peer)
    const offence = findOffence(transcript, peer, gradient)
    if (offence !== undefined) bans.push({ peer, offence })
    const parts = splitIntoParts(columns.length, gradient)
    for (const [j, column] of inputs) column.push(parts[j] ?? new Float32Array())
  }
  // Columns cannot be checked if a contributor committed to a wrong gradient: the owners received parts of that
  // gradient, not of the correct one.
  if (bans.some(({ offence }) => offence === 'gradient')) return bans
  for (const [j, parts] of inputs) {
    const correct = centeredClip(parts, limits)
    if (hashPart(correct) !== hashPart(columns[j] ?? new Float32Array()))
      bans.push({ peer: contributors[j] ?? '', offence: 'aggregate' })
  }
  return bans
}
