/** Sets of rounds, as sorted ranges with gaps between them: `[[1, 5], [9, 20]]`. */
import * as z from 'zod'
import type { Step } from '../../messaging/mesh.ts'
import { maxRecordedRanges } from '../../peer/limits/statements.ts'

export const roundsSchema = z
  .array(z.tuple([z.int().min(1), z.int().max(2 ** 32)]))
  .max(maxRecordedRanges)
  .refine((all) => all.every(([from, to], i) => from <= to && from > (all[i - 1]?.[1] ?? -1) + 1))
export type Rounds = z.infer<typeof roundsSchema>

/** Adds `round` to the set, or removes it. Returns by how much the set has grown. */
export function setRound(rounds: Rounds, round: Step, isIn: boolean): number {
  const i = rounds.findLastIndex(([from]) => from <= round)
  const [before, after] = [rounds[i], rounds[i + 1]]
  if (isIn === (before !== undefined && round <= before[1])) return 0
  const replace = (start: number, count: number, ...ranges: Rounds) =>
    rounds.splice(start, count, ...ranges.filter(([from, to]) => from <= to))
  if (before !== undefined && !isIn) {
    replace(i, 1, [before[0], round - 1], [round + 1, before[1]])
    return -1
  }
  const left = before?.[1] === round - 1 ? before : undefined
  const right = after?.[0] === round + 1 ? after : undefined
  replace(left ? i : i + 1, (left ? 1 : 0) + (right ? 1 : 0), [left?.[0] ?? round, right?.[1] ?? round])
  return 1
}

/** Returns the rounds that more than `f` of the sets contain. */
export function confirmedRounds(sets: readonly Rounds[], f: number): Rounds {
  const changes = new Map<Step, number>()
  for (const [from, to] of sets.flat()) {
    changes.set(from, (changes.get(from) ?? 0) + 1)
    changes.set(to + 1, (changes.get(to + 1) ?? 0) - 1)
  }
  const rounds: Rounds = []
  let [count, from] = [0, 0]
  for (const [round, change] of [...changes].sort(([a], [b]) => a - b)) {
    if (count <= f) from = round
    else if (count + change <= f) rounds.push([from, round - 1])
    count += change
  }
  return rounds
}

export const countRounds = (rounds: Rounds): number =>
  rounds.reduce((sum, [from, to]) => sum + to - from + 1, 0)

/** Returns the rounds from `first` to `last` that the set lacks. */
export function gapsIn(rounds: Rounds, first: Step, last: Step): Rounds {
  return [0, ...rounds.map(([, to]) => to)]
    .map((end, i): [Step, Step] => [
      Math.max(first, end + 1),
      Math.min(last, (rounds[i]?.[0] ?? last + 1) - 1),
    ])
    .filter(([from, to]) => from <= to)
}
