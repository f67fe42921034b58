/** What a member collects for its statement during a run. It is stored, so that it outlives restarts and removals. */
import * as z from 'zod'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { maxRecordedRanges } from '../../peer/limits/statements.ts'
import { digestSchema } from '../../peer/membership/swarm-document.ts'
import { measurementSchema, type PublishedCheck } from '../../peer/services/published-metrics.ts'
import { runLinkSchema } from './lineage.ts'
import { confirmedRounds, type Rounds, roundsSchema, setRound } from './rounds.ts'
import { maxSignedScripts, type Observation, observationSchema } from './statement.ts'

export const journalName = 'journal.json'

export const journalSchema = z.object({
  roster: digestSchema,
  firstWeights: digestSchema.optional(),
  source: runLinkSchema,
  /** The rounds that this member has observed. */
  watched: roundsSchema.optional(),
  /** The rounds that the model lacks, because the swarm has resumed from an earlier one. */
  lacking: roundsSchema.optional(),
  hasDiscarded: z.boolean().optional(),
  hasUnchangedRounds: z.boolean().optional(),
  scripts: z.array(digestSchema).max(maxSignedScripts),
  /** `weighed` counts the rounds of `meanWeight`, the last of which is `weighedStep`. */
  members: z.array(observationSchema.extend({ weighed: z.int(), weighedStep: z.int() })),
  /** The final model's result on this member's test data, for the model card. It is neither signed nor sent. */
  result: z
    .object({
      peer: z.string().optional(),
      weights: digestSchema,
      samples: z.number(),
      metrics: z.record(z.string(), z.number()),
    })
    .optional(),
  /** The last results that members have published, for the model card and for later starts. */
  published: z.record(z.string(), measurementSchema).optional(),
  /** The codes of the findings that each member has last published about itself. */
  reported: z.record(z.string(), z.array(z.string())).optional(),
  /** The codes that each member has published at any time, also in the runs that this one continues. */
  everReported: z.record(z.string(), z.array(z.string())).optional(),
  /** Whether each member's last label check has reached a result. A member of 0.4.0 has no value. */
  checked: z.record(z.string(), z.boolean().optional()).optional(),
})
export type Journal = z.infer<typeof journalSchema>

export function entryOf({ members }: Journal, peer: PeerId): Journal['members'][number] {
  const known = members.find((one) => one.peer === peer)
  const entry = known ?? { peer, rounds: [], trained: 0, ignored: 0, faults: {}, weighed: 0, weighedStep: 0 }
  if (known === undefined) members.push(entry)
  return entry
}

/** Notes whether `peer` has trained in `step`. A later call for the same step corrects an earlier one. */
export function noteTraining(journal: Journal, peer: PeerId, step: Step, hasTrained: boolean): void {
  const entry = entryOf(journal, peer)
  entry.trained += setRound(entry.rounds, step, hasTrained)
  entry.rounds.splice(0, entry.rounds.length - Math.floor(maxRecordedRanges / journal.members.length))
}

export function noteLacking(journal: Journal, rounds: Rounds): void {
  journal.lacking = confirmedRounds([journal.lacking ?? [], rounds], 0).slice(-maxRecordedRanges)
}

/** Notes that the swarm goes on from the model of `modelStep`, without the rounds of `gap`. */
export function noteResumption(journal: Journal, modelStep: Step, gap: Rounds[number] | undefined): void {
  // Later gaps belong to models that nobody trains from any more.
  const earlier = (journal.lacking ?? []).filter(([, to]) => to < modelStep)
  journal.lacking = earlier.length > 0 ? earlier : undefined
  if (gap !== undefined) noteLacking(journal, [gap])
}

export function noteWeight(journal: Journal, peer: PeerId, step: Step, weight: number): void {
  const entry = entryOf(journal, peer)
  if (step <= entry.weighedStep || !Number.isFinite(weight)) return
  const { meanWeight = 0, weighed } = entry
  entry.meanWeight = meanWeight + (weight - meanWeight) / (weighed + 1)
  entry.weighed = weighed + 1
  entry.weighedStep = step
}

/** More than medoid has codes. A member that keeps inventing codes must not fill the journal. */
const maxCodesOfMember = 32

export function noteCheck(journal: Journal, peer: PeerId, { codes, isChecked }: PublishedCheck): void {
  const known = everReportedIn(journal)
  const ever = [...new Set([...(known[peer] ?? []), ...codes])].slice(0, maxCodesOfMember)
  journal.everReported = { ...known, [peer]: ever }
  journal.reported = { ...journal.reported, [peer]: codes }
  journal.checked = { ...journal.checked, [peer]: isChecked }
}

/** A journal of 0.4.0 has only the last codes. */
export function everReportedIn({ reported, everReported }: Partial<Journal>): Record<PeerId, string[]> {
  return { ...reported, ...everReported }
}

export function observationsIn({ members }: Journal): Observation[] {
  return members.map(({ weighed, weighedStep, ...observation }) => observation)
}
