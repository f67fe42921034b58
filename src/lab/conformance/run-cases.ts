/** Runs conformance cases: compares medoid's results with those of published implementations. */

import { parsePreAggregator, parseRule } from '../../gar/pipeline.ts'
import { ruleTable } from '../../gar/rule-table.ts'
import { CodedError, isCodedError } from '../../util/coded-error.ts'
import { holdsAccountantCases, runAccountantCases } from './accountant-cases.ts'
import { alieStrengths, isAttackCase, runAttackCase } from './attack-case.ts'
import { type Case, listCaseFiles, readCaseFile, readCases } from './read-cases.ts'
import { ruleCallOf } from './rule-case.ts'
import type { RuleRunner } from './rule-runner.ts'

export interface OutcomeCounts {
  passed: number
  failed: number
  skipped: number
}

/**
 * Runs every case of a folder, and yields the results in the order of files and cases.
 *
 * @throws CONFORMANCE_NO_CASES, CONFORMANCE_UNREADABLE, CONFORMANCE_BAD_CASE
 */
export async function* runConformance(
  directory: string,
  runner: RuleRunner,
): AsyncGenerator<CaseResult, void, undefined> {
  for (const file of await listCaseFiles(directory)) {
    const contents = await readCaseFile(directory, file)
    if (holdsAccountantCases(contents)) yield* runAccountantCases(file, contents)
    else for (const one of await readCases(directory, file, contents)) yield await runCase(one, runner)
  }
}

export function countOutcomes(results: readonly CaseResult[]): OutcomeCounts {
  const counts: OutcomeCounts = { passed: 0, failed: 0, skipped: 0 }
  for (const { outcome } of results) counts[outcome]++
  return counts
}

export interface CaseResult {
  readonly id: string
  readonly file: string
  /**
   * The kind of answer that this test case expects (test/fixtures/vectors/README.md):
   * - `canonical`: the answer under the recommended definition.
   * - `variant`: the answer under another implementation's convention.
   * - `informational`: an answer that medoid need not match.
   *
   * Absent if the case has no single expected answer.
   */
  readonly conformance: Case['conformance']
  readonly outcome: 'passed' | 'failed' | 'skipped'
  /** For a failed case: medoid's answer. */
  readonly ours?: unknown
  /** For a failed case: the expected answer. */
  readonly expected?: unknown
  /** Why the case was skipped, or the error that was thrown. */
  readonly reason?: string
}

/**
 * Runs medoid's rule or attack on one test case, and compares the result with the expected answer.
 *
 * @throws CONFORMANCE_BAD_CASE
 */
export async function runCase(one: Case, runner: RuleRunner): Promise<CaseResult> {
  const { id, file, conformance, expected } = one
  const result = { id, file, conformance }
  if (conformance === undefined) return { ...result, outcome: 'skipped', reason: 'has no single expectation' }
  if (conformance === 'informational')
    return { ...result, outcome: 'skipped', reason: 'shows what an implementation does, not to be matched' }
  try {
    const ours = await answerTo(one, runner)
    if (isAccepted(one, ours)) return { ...result, outcome: 'passed' }
    return { ...result, outcome: 'failed', ours: toNumbers(ours), expected }
  } catch (error) {
    if (!(error instanceof Error) || isCodedError(error, 'CONFORMANCE_BAD_CASE')) throw error
    // medoid has no such rule or parameter, so there is nothing to compare.
    if (error instanceof CodedError && notOffered.has(error.code))
      return { ...result, outcome: 'skipped', reason: error.message }
    return { ...result, outcome: 'failed', expected, reason: error.message }
  }
}

const notOffered = new Set(['GAR_UNKNOWN_RULE', 'GAR_UNKNOWN_PARAMETER', 'GAR_BAD_VALUE'])

async function answerTo(one: Case, runner: RuleRunner): Promise<CaseAnswer> {
  if (one.rule === 'alie-z') return alieStrengths(one)
  if (isAttackCase(one)) return runAttackCase(one)
  const { text, extra, calls } = ruleCallOf(one)
  const f = one.f ?? 0
  if (ruleTable.get(one.rule)?.kind === 'pre-aggregator')
    return parsePreAggregator(text, runner.kernels)(one.vectors, f, extra)
  const pipeline = parseRule(text)
  let { start } = extra
  let result: Float32Array = new Float32Array()
  for (let call = 0; call < calls; call++) {
    result = await runner.run(pipeline, one.vectors, f, { ...extra, start })
    start = result
  }
  return result
}

/**
 * medoid's answer to a conformance test case. Its form depends on what the case tests:
 * - a rule or an attack: one vector;
 * - a pre-aggregator: several vectors;
 * - the formula for the strength z of the attack ALIE: one z for each pair of n and f that the case lists.
 */
export type CaseAnswer = Float32Array | readonly Float32Array[] | readonly number[]

/** The default tolerance. It covers the error of rounding a float64 result to float32 once. */
const defaultTolerance = 1e-7

/** Returns whether medoid's answer is one of the answers that the case accepts. */
export function isAccepted(one: Case, ours: CaseAnswer): boolean {
  return isRows(ours) ? agreesOnRows(one, ours) : agreesOnVector(one, ours)
}

/** Converts the result of a test case to ordinary arrays of numbers, for reports. */
export function toNumbers(answer: CaseAnswer): readonly number[] | readonly (readonly number[])[] {
  return isRows(answer) ? answer.map((row) => Array.from(row)) : Array.from(answer)
}

function isRows(answer: CaseAnswer): answer is readonly Float32Array[] {
  return Array.isArray(answer) && answer[0] instanceof Float32Array
}

function agreesOnVector(one: Case, ours: ArrayLike<number>): boolean {
  const { accept, acceptPerCoord, expected = [], tol } = one
  if (acceptPerCoord !== undefined)
    return (
      acceptPerCoord.length === ours.length &&
      acceptPerCoord.every((values, k) => values.some((b) => isNear(ours[k], b, tol)))
    )
  return (accept ?? [expected]).some((answer) => isNearVector(ours, answer, tol))
}

function agreesOnRows({ acceptPerRow, expected = [], tol }: Case, ours: readonly Float32Array[]): boolean {
  const accepted = acceptPerRow ?? expected.map((row) => [row])
  return (
    accepted.length === ours.length &&
    ours.every((row, i) => accepted[i]?.some((answer) => isNearVector(row, answer, tol)) === true)
  )
}

function isNearVector(ours: ArrayLike<number>, theirs: unknown, tol?: number): boolean {
  if (!Array.isArray(theirs) || theirs.length !== ours.length) return false
  return theirs.every((b, k) => isNear(ours[k], b, tol))
}

/**
 * Whether medoid's number `a` is close enough to the expected number `b`: |a - b| <= tol (1 + |b|). Numbers that are
 * not finite must be equal.
 */
function isNear(a: number | undefined, b: unknown, tol = defaultTolerance): boolean {
  if (typeof b !== 'number' || a === undefined) return false
  return Number.isFinite(b) ? Math.abs(a - b) <= tol * (1 + Math.abs(b)) : Object.is(a, b)
}
