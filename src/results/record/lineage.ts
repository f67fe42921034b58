/**
 * The runs behind a model. A statement lists all runs that its own continues, so one record covers them, also for
 * members that have left since.
 */
import * as z from 'zod'
import { nameSchema } from '../../peer/membership/names.ts'
import { digestSchema, peerIdSchema } from '../../peer/membership/swarm-document.ts'
import { agreed, safeMedian } from './witnesses.ts'

/**
 * How many members a statement lists for all earlier runs together. They take about 300 kB of it.
 *
 * Beyond that, the oldest runs are shown as unknown.
 */
export const maxEarlierMembers = 1024
const count = z.int().min(0)

export const spendingSchema = z.object({
  epsilon: z.number().min(0),
  delta: z.number().min(0),
  isDeclared: z.boolean(),
})
export type Spending = z.infer<typeof spendingSchema>

export const runLinkSchema = z.object({ swarm: digestSchema, step: count }).optional()
export type RunLink = z.infer<typeof runLinkSchema>

export const runSummarySchema = z.object({
  swarm: digestSchema,
  step: count,
  continues: runLinkSchema,
  /** The run of `study add --from`. Unlike with `continues`, the rounds count from 1 again. */
  source: runLinkSchema,
  /** Of a run of a study: whether it began with the setting `weights`. */
  hasWeights: z.boolean().optional(),
  isPrivate: z.boolean(),
  /** Whether all rounds were observed. Otherwise `trained` is a lower bound. */
  isExact: z.boolean(),
  members: z
    .array(
      z.object({
        peer: peerIdSchema,
        name: nameSchema.optional(),
        trained: count,
        privacy: spendingSchema.optional(),
      }),
    )
    .max(maxEarlierMembers),
})
export type RunSummary = z.infer<typeof runSummarySchema>

export const predecessorOf = (run: Pick<RunSummary, 'continues' | 'source'> | undefined): RunLink =>
  run?.continues ?? run?.source

/**
 * Returns the run of `link` and its predecessors, newest first, as far as more than f signers list them.
 *
 * @param lists the earlier runs of each signer
 */
export function agreeOnRuns(
  link: RunLink,
  lists: readonly (readonly RunSummary[])[],
  f: number,
): RunSummary[] {
  const unread = lists.map((list) => new Map(list.map((run) => [run.swarm, run])))
  const runs: RunSummary[] = []
  while (link !== undefined) {
    const { swarm, step } = link
    const told = unread.flatMap((list) => list.get(swarm) ?? [])
    for (const list of unread) list.delete(swarm)
    const terms = agreed(
      told.map(({ continues, source, hasWeights, isPrivate }) => ({
        continues,
        source,
        hasWeights,
        isPrivate,
      })),
      f,
    )
    if (terms === undefined) break
    const exact = told.filter(({ isExact }) => isExact)
    const entries = told.flatMap((run) => [
      ...new Map(run.members.map((one) => [one.peer, { ...one, run }])).values(),
    ])
    let isExact = exact.length > f
    const members = [...Map.groupBy(entries, ({ peer }) => peer)].flatMap(([peer, all]) => {
      if (all.length <= f) return []
      const counted = safeMedian(
        all.map(({ trained, run }) => (run.isExact ? trained : undefined)),
        f,
      )
      isExact &&= counted !== undefined
      const trained = counted ?? all.map((one) => one.trained).sort((a, b) => b - a)[f] ?? 0
      return {
        peer,
        name: agreed(
          all.map(({ name }) => name),
          f,
        ),
        trained,
        privacy: agreed(
          all.map(({ privacy }) => privacy),
          f,
        ),
      }
    })
    runs.push({ swarm, step, ...terms, isExact, members })
    link = predecessorOf(terms)
  }
  return runs
}

/**
 * Returns what each member has trained and spent in all `runs`. Epsilons add up, and so do deltas.
 *
 * @param isComplete whether no other run is behind the model
 */
export function totalsOf(runs: readonly RunSummary[], isComplete: boolean) {
  const entries = runs.flatMap((run) => run.members.map((member) => ({ ...member, run })))
  // Without the rounding, 0.1 and 0.2 would give 0.30000000000000004.
  const sum = (values: readonly number[]) => Number(values.reduce((a, b) => a + b, 0).toPrecision(12))
  return Array.from(
    Map.groupBy(entries, ({ peer }) => peer),
    ([peer, all]) => {
      const spent = all.flatMap(({ privacy }) => privacy ?? [])
      const total = {
        epsilon: sum(spent.map(({ epsilon }) => epsilon)),
        delta: sum(spent.map(({ delta }) => delta)),
        isDeclared: spent.some(({ isDeclared }) => isDeclared),
      }
      const known = isComplete && spent.length === all.length ? total : ('unknown' as const)
      return {
        peer,
        name: all.find(({ name }) => name)?.name,
        trained: sum(all.map(({ trained }) => trained)),
        isExact: isComplete && all.every(({ run }) => run.isExact),
        privacy: all.every(({ run }) => run.isPrivate) ? known : ('none' as const),
      }
    },
  )
}
