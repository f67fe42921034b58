/**
 * The result of a run, and the journal of a sweep: a file with one result per line, as JSON.
 *
 * Each run appends its line when it ends. After the sweep the file is rewritten in the order of the scenario, so the
 * bytes do not depend on which run ended first. If a run has several lines, the rewritten file keeps only the last.
 * Results of other scenarios stay in the file.
 */

import { appendFile, open, readFile } from 'node:fs/promises'
import * as z from 'zod'
import type { AttackCounts } from '../attack/attack-log.ts'
import { migratePooledScores } from '../results/scores/outdated-scores.ts'
import { type PooledScores, pooledScoresSchema } from '../results/scores/pooled-scores.ts'
import { writeFileAtomic } from '../util/write-file.ts'
import { scenarioError } from './errors.ts'
import type { MeasuredContraction, WorkCounts } from './run-measurements.ts'

/** How a run ended. */
export type RunOutcome =
  /** The run completed all steps. */
  | 'done'
  /** Vectors became infinite or NaN. */
  | 'diverged'
  /** Honest members waited for messages that never came. */
  | 'stalled'
  /** The run did not start. `RunResult.sentence` gives the reason. */
  | 'refused'

export interface RunResult {
  /** Digest of the settings, including the seed. Runs with equal digests have equal results. */
  readonly digest: string
  readonly arm: number
  readonly label: string
  readonly seed: number
  readonly outcome: RunOutcome
  /** Why the run was refused or ended early; null if `outcome` is `done`. */
  readonly sentence: string | null
  /** Whether a proof covers the settings. `impossible`: no run with these settings can start. */
  readonly standing: 'proven' | 'outside-proof' | 'impossible'
  /**
   * The quality of the trained models on all test samples. Leaves out attackers, and members that did not complete the
   * last step. Null if the run ended early.
   */
  readonly final: FinalMeasurement | null
  /** The measurements taken during the run, in the order of the steps. The last step's measurement is in `final`. */
  readonly curve: readonly CurvePoint[]
  /**
   * The number of steps that the slowest member completed. Only members whose models are measured count.
   */
  readonly steps: number
  /**
   * The number of exchanges in which too few vectors arrived for the proof to apply. Summed over the members whose
   * models are measured.
   */
  readonly unprovenRounds: number
  /**
   * The number of exchanges in which trimmed mean replaced the rule because too few vectors arrived. Summed over the
   * members whose models are measured.
   */
  readonly fallbackRounds: number
  /**
   * The number of steps in which a member refused to update its model. Summed over the members whose models are
   * measured.
   */
  readonly refusedSteps: number
  /**
   * How much aggregation reduced the spread among honest members, for gradients and for models. The value is null if
   * the run ended early, or if there were fewer than two vectors to compare.
   */
  readonly contraction: Readonly<Record<'gradient' | 'model', MeasuredContraction | null>>
  /**
   * Counts of the honest members' gradients, messages and bytes. Present even if the run ended early; null for a
   * refused run.
   */
  readonly work: WorkCounts | null
  readonly virtualMs: number
  /**
   * Hash of all deliveries. Two runs have the same hash if the same members received the same messages at the same
   * times. Null for a refused run.
   */
  readonly traceHash: string | null
  /** The largest epsilon that an honest member has spent. Absent without `privacy`, and for a refused run. */
  readonly epsilon?: number
  /** What each attacker did. Absent without attackers. */
  readonly attackers?: readonly AttackerResult[]
  /** The rules and attacks of the arm that did not act, such as `agreement.rule`. Absent if all did. */
  readonly unused?: readonly string[]
  /** The warnings about the members' scripts, or their private model. Absent if there is none. */
  readonly warnings?: readonly string[]
}

export interface AttackerResult extends AttackCounts {
  /** The attacker's index in the member list. */
  readonly member: number
  readonly attack: string
  /** Why the run may say nothing about this attack, such as ATTACK_DID_NOTHING or ATTACK_BLIND. */
  readonly warnings: readonly string[]
}

export interface Measurement {
  /** Mean loss over the measured members; null if it is not finite. */
  readonly loss: number | null
  /** Mean share of correctly classified samples, 0 to 1; null without classes. */
  readonly accuracy: number | null
  /** The lowest accuracy among the measured members. */
  readonly leastAccuracy: number | null
  /** The largest L2 distance between two honest models at the end of the step. */
  readonly spread: number
  /** A script's further metrics, as means over the measured members that report them; null if one is not finite. */
  readonly metrics?: Readonly<Record<string, number | null>>
}

/** The result of the final model on the test data of one honest site. */
export interface SiteMeasurement extends Pick<Measurement, 'loss' | 'accuracy' | 'metrics'> {
  /** Counted from 1 among the members that train, in the order of `task.datasets`. */
  readonly site: number
  /** The number of test samples. Absent if it is unknown. */
  readonly samples?: number
}

export type ReferenceMeasurement = Pick<
  FinalMeasurement,
  'loss' | 'accuracy' | 'leastAccuracy' | 'pooledScores'
>

export interface FinalMeasurement extends Measurement {
  /** What results of medoid up to 0.11.0 have in place of `bySite`. */
  readonly byMember?: readonly Pick<Measurement, 'loss' | 'accuracy' | 'metrics'>[]
  /**
   * The result at each honest site that has finished. Under a protocol with servers, it is the mean over the honest
   * servers' models. Absent unless `task.datasets` or `trainer` is set, and in results of medoid up to 0.11.0.
   */
  readonly bySite?: readonly SiteMeasurement[]
  /** The results of all cases of the sites in the means. Absent unless they have class scores on test data of their own. */
  readonly pooledScores?: PooledScores
  /** With `evaluation.reference`: the result of one model that was trained on all honest members' data together. */
  readonly reference?: ReferenceMeasurement
  /** With a `trainer`: the digest of the first measured member's weights, as a daemon signs it. */
  readonly model?: string
  /**
   * For each measured member: the share of the test samples of other classes that its model gives the attacker's class
   * once they carry the trigger, or null if there are no such samples. Absent if no attacker plants a backdoor.
   */
  readonly backdoorSuccess?: readonly (number | null)[]
}

export interface CurvePoint extends Measurement {
  readonly step: number
  /** The backdoor's success at the first measured member. Absent if no attacker plants one. */
  readonly backdoor?: number | null
}

/**
 * The format version of the journal, the file with one result per line. Raise the version when the fields or their
 * meaning change. Lines of other versions are kept, but not read.
 */
export const journalFormat = 4

const number = z.number().nullable()
const metrics = z.record(z.string(), number).exactOptional()
const measurement = z.strictObject({
  loss: number,
  accuracy: number,
  leastAccuracy: number,
  spread: z.number(),
  metrics,
})

const contraction = z
  .strictObject({
    agreements: z.int(),
    unshrunk: z.int(),
    factor: number,
    before: z.number(),
    after: z.number(),
  })
  .nullable()

const fields = z.strictObject({
  digest: z.string(),
  arm: z.int(),
  label: z.string(),
  seed: z.int(),
  outcome: z.enum(['done', 'diverged', 'stalled', 'refused']),
  sentence: z.string().nullable(),
  standing: z.enum(['proven', 'outside-proof', 'impossible']),
  final: measurement
    .extend({
      byMember: z.array(z.strictObject({ loss: number, accuracy: number, metrics })).exactOptional(),
      bySite: z
        .array(
          z.strictObject({
            site: z.int().min(1),
            samples: z.number().exactOptional(),
            loss: number,
            accuracy: number,
            metrics,
          }),
        )
        .exactOptional(),
      pooledScores: pooledScoresSchema.exactOptional(),
      reference: measurement
        .pick({ loss: true, accuracy: true, leastAccuracy: true })
        .extend({ pooledScores: pooledScoresSchema.exactOptional() })
        .exactOptional(),
      model: z.string().exactOptional(),
      backdoorSuccess: z.array(number).exactOptional(),
    })
    .nullable(),
  curve: z.array(measurement.extend({ step: z.int(), backdoor: number.exactOptional() })),
  steps: z.int(),
  unprovenRounds: z.int(),
  fallbackRounds: z.int(),
  refusedSteps: z.int(),
  contraction: z.strictObject({ gradient: contraction, model: contraction }),
  work: z
    .strictObject({
      gradients: z.int(),
      messages: z.number(),
      bytes: z.number(),
      mostMessages: z.number(),
      mostBytes: z.number(),
    })
    .nullable(),
  virtualMs: z.number(),
  traceHash: z.string().nullable(),
  unused: z.array(z.string()).exactOptional(),
  warnings: z.array(z.string()).exactOptional(),
  epsilon: z.number().exactOptional(),
  attackers: z
    .array(
      z.strictObject({
        updates: z.int(),
        forged: z.int(),
        forgedUpdates: z.int().optional(),
        forgedModels: z.int().optional(),
        withheld: z.int(),
        selective: z.int().optional(),
        honestSeen: z.int(),
        blind: z.int(),
        reachedRule: z.int().optional(),
        split: z.int().optional(),
        poisoned: z.int().optional(),
        sawEarlierRounds: z.literal(true).optional(),
        member: z.int(),
        attack: z.string(),
        warnings: z.array(z.string()),
      }),
    )
    .exactOptional(),
}) satisfies z.ZodType<RunResult>

/** The fields that every line in the results file has, whatever its format version. */
const anyLine = z.looseObject({ digest: z.string(), format: z.int().optional() })

export interface JournalLine {
  readonly digest: string
  /** The line without its line feed. */
  readonly text: string
  /** The parsed result. Undefined if the line was written in another version of the journal format. */
  readonly result: RunResult | undefined
}

/**
 * Reads a journal (a file with one run's result per line). Returns a map from each run's digest to its line, or an
 * empty map if there is no file. If an interrupted write left the last line incomplete, removes that line from the
 * file.
 *
 * @throws SCENARIO_BAD_JOURNAL if a complete line is not a result
 */
export async function readJournal(path: string): Promise<Map<string, JournalLine>> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return ''
    throw error
  })
  const whole = text.slice(0, text.lastIndexOf('\n') + 1)
  if (whole.length < text.length) await truncate(path, Buffer.byteLength(whole))
  const lines = whole
    .split('\n')
    .slice(0, -1)
    .map((text, i) => parse(path, text, i + 1))
  return new Map(lines.map((line) => [line.digest, line]))
}

/** Appends a result and flushes it to disk. */
export async function appendToJournal(path: string, result: RunResult): Promise<void> {
  await appendFile(path, `${formatJournalLine(result)}\n`, { flush: true })
}

/** Replaces the content of a journal (a file with one run's result per line) by `lines`. */
export async function writeJournal(path: string, lines: readonly string[]): Promise<void> {
  await writeFileAtomic(path, lines.map((line) => `${line}\n`).join(''))
}

/** Returns a result as one line of JSON, without a line feed. */
export function formatJournalLine(result: RunResult): string {
  return JSON.stringify({ format: journalFormat, ...result })
}

function parse(path: string, text: string, number: number): JournalLine {
  try {
    const value: unknown = JSON.parse(text)
    const { digest, format } = anyLine.parse(value)
    if (format !== journalFormat) return { digest, text, result: undefined }
    // Uses `value` rather than the result of zod, which changes the order of the keys. A line must keep its bytes.
    const { format: _, ...stored } = value as RunResult & { readonly format: number }
    const result = withMigratedScores(stored)
    fields.parse(result)
    return { digest, text, result }
  } catch (cause) {
    throw scenarioError({ code: 'SCENARIO_BAD_JOURNAL', path, line: number }, { cause })
  }
}

function withMigratedScores(result: RunResult): RunResult {
  const { final } = result
  if (!final?.pooledScores) return result
  return { ...result, final: { ...final, pooledScores: migratePooledScores(final.pooledScores) } }
}

async function truncate(path: string, length: number): Promise<void> {
  const file = await open(path, 'r+')
  try {
    await file.truncate(length)
  } finally {
    await file.close()
  }
}
