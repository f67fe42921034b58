/** `medoid conformance`: compares rules, attacks and gradients with the results of published implementations. */
import { readdir } from 'node:fs/promises'
import type { RuleRunner, RuleRunnerOptions } from '../../lab/conformance/rule-runner.ts'
import { createRuleRunner } from '../../lab/conformance/rule-runner.ts'
import type { CaseResult } from '../../lab/conformance/run-cases.ts'
import { countOutcomes, runConformance } from '../../lab/conformance/run-cases.ts'
import type { EngineName } from '../../model/engines/engine.ts'
import { type ExitCode, exitCodes } from '../../util/terminal/exit-codes.ts'
import type { Screen } from '../../util/terminal/terminal.ts'

export interface ConformanceFlags extends RuleRunnerOptions {
  /** The engine that computes gradients. @default cpu */
  readonly engine?: EngineName | undefined
  readonly json: boolean
}

export interface ConformanceContext {
  readonly screen: Screen
  readonly signal: AbortSignal
}

/** Milliseconds before progress is shown. */
const quietMs = 2000

/**
 * Runs the test cases in `directory`, and compares medoid's results with the expected results stored in the cases. If
 * the directory contains ONNX models, the cases test gradients. Otherwise they test rules, attacks or the privacy accountant.
 *
 * @throws CONFORMANCE_*
 */
export async function conformance(
  directory: string,
  { json, engine = 'cpu', ...options }: ConformanceFlags,
  { screen, signal }: ConformanceContext,
): Promise<ExitCode> {
  const files = await readdir(directory).catch((): string[] => [])
  if (files.some((file) => file.endsWith('.onnx')))
    return await gradientConformance(directory, { json, engine }, { screen, signal })
  const combiner = createRuleRunner(options)
  try {
    const results = await allResults(directory, combiner, { screen, signal })
    for (const line of json ? asJson(results) : asText(results, combiner)) screen.print(line)
    return countOutcomes(results).failed === 0 ? exitCodes.ok : exitCodes.failed
  } finally {
    await combiner.close()
  }
}

/** Compares gradients of ONNX models with the gradients that PyTorch computed. */
async function gradientConformance(
  directory: string,
  { json, engine: name }: { readonly json: boolean; readonly engine: EngineName },
  { screen, signal }: ConformanceContext,
): Promise<ExitCode> {
  const { openEngine } = await import('../../model/engines/open-engine.ts')
  const { runGradientCases } = await import('../../model/use/gradient-cases.ts')
  // Cards of NVIDIA otherwise multiply with 10 bits of precision, which is too few for these cases.
  process.env.NVIDIA_TF32_OVERRIDE ??= '0'
  const engine = await openEngine(name)
  const counts = { passed: 0, failed: 0, skipped: 0 }
  for await (const result of runGradientCases(directory, engine)) {
    signal.throwIfAborted()
    counts[result.passed ? 'passed' : 'failed']++
    if (json) screen.print(JSON.stringify(result))
    else if (!result.passed) screen.print(`failed: ${result.name}: ${result.reason}`)
  }
  if (json) screen.print(JSON.stringify(counts))
  else
    for (const line of [`on ${engine.name}`, `${counts.passed} passed, ${counts.failed} failed, 0 skipped`])
      screen.print(line)
  return counts.failed === 0 ? exitCodes.ok : exitCodes.failed
}

async function allResults(directory: string, combiner: RuleRunner, { screen, signal }: ConformanceContext) {
  const results: CaseResult[] = []
  const loud = Date.now() + quietMs
  for await (const result of runConformance(directory, combiner)) {
    signal.throwIfAborted()
    results.push(result)
    if (Date.now() > loud) screen.show([`${result.file}: ${results.length} cases so far`])
  }
  screen.show([])
  return results
}

function asJson(results: readonly CaseResult[]): string[] {
  // JSON has no Infinity and no NaN. The output contains them as strings, like the case files.
  const spell = (_: string, value: unknown) =>
    typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
  return [...results, countOutcomes(results)].map((one) => JSON.stringify(one, spell))
}

function asText(results: readonly CaseResult[], { name }: RuleRunner): string[] {
  const { passed, failed, skipped } = countOutcomes(results)
  return [
    ...results.filter(({ outcome }) => outcome === 'failed').flatMap(failureLines),
    ...skipLines(results),
    `on ${name}`,
    `${passed} passed, ${failed} failed, ${skipped} skipped`,
  ]
}

function failureLines({ id, file, conformance, ours, expected, reason }: CaseResult): string[] {
  const values =
    ours === undefined
      ? [`  ours      none: ${reason}`, `  expected  ${beginning(expected)}`]
      : [`  ours      ${beginning(ours)}`, `  expected  ${beginning(expected)}`, ...farthest(ours, expected)]
  return [`failed: ${id} in ${file}, ${conformance}`, ...values]
}

/** How many numbers of a vector are printed. */
const shown = 6

function beginning(value: unknown): string {
  const numbers = flat(value)
  const more = numbers.length > shown ? `, ... (${numbers.length} numbers)` : ''
  return `${numbers.slice(0, shown).join(', ')}${more}`
}

/** For vectors that are too long to print: describes the coordinate in which the two vectors differ most. */
function farthest(ours: unknown, expected: unknown): string[] {
  const [a, b] = [flat(ours), flat(expected)]
  if (a.length <= shown || a.length !== b.length) return []
  const apart = a.map((x, k) => Math.abs(x - (b[k] ?? 0)))
  const most = apart.indexOf(Math.max(...apart))
  return most < 0 ? [] : [`  farthest  number ${most}: ours ${a[most]}, expected ${b[most]}`]
}

function flat(value: unknown): number[] {
  return Array.isArray(value) ? value.flatMap(flat) : [Number(value)]
}

/** Returns the reasons for skipped cases, one line for each reason, the most frequent reason first. */
function skipLines(results: readonly CaseResult[]): string[] {
  const byReason = Map.groupBy(
    results.filter(({ outcome }) => outcome === 'skipped'),
    ({ reason }) => reason,
  )
  return [...byReason]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([reason, cases]) => {
      const files = [...new Set(cases.map(({ file }) => file))].join(', ')
      return `skipped: ${cases.length} in ${files}: ${reason}`
    })
}
