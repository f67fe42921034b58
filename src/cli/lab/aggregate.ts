/** `medoid aggregate`: aggregates vectors by a rule, and explains the result. */

import { checkOutputFile, writeOutputFile } from '../../daemon/state/output-file.ts'
import { encodeNpy } from '../../data/formats/npy.ts'
import {
  type AggregateOptions,
  extraInputsOf,
  parseRuleOptions,
  withParameters,
} from '../../gar/aggregate.ts'
import { type Explanation, explain, type MeasuredDistances } from '../../gar/explain.ts'
import { defaultKernels, kernelsByName } from '../../gar/kernels/default-kernels.ts'
import type { Kernels } from '../../gar/kernels/kernels.ts'
import { createAggregator } from '../../gar/threads/aggregator.ts'
import { isScriptPath, type RuleFile, readRuleFile } from '../../settings/script-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { type ByteInput, fileInput, type InputVectors, readVector, readVectors } from './vector-input.ts'

export interface AggregateFlags {
  readonly rule: string
  readonly f: number
  /** Parameters of the rule, as `name=value`. In a chain such as `nnm>trmean`, they apply to the last rule. */
  readonly param: readonly string[]
  /** The index or id of the input that counts as the member's own vector, for rules that need one, such as `monna`. */
  readonly own?: string
  /** The file with the vector from which an iterative rule starts. */
  readonly start?: string
  readonly seed?: number
  readonly threads: number
  readonly kernels?: Kernels['name']
  readonly explain: boolean
  /** The .npy file for the result. */
  readonly out?: string
  readonly json: boolean
}

export interface AggregateContext {
  readonly stdin: AsyncIterable<Uint8Array>
  readonly print: (line: string) => void
}

/**
 * Reads vectors from `path` and prints their aggregate. Reads standard input if `path` is undefined or `-`.
 *
 * @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT, COMMAND_NOT_WRITTEN, AGGREGATOR_BAD_THREADS, GAR_NO_SIMD, and the
 *   errors of `readVectors` and `aggregate`
 */
export async function aggregateVectors(
  path: string | undefined,
  flags: AggregateFlags,
  { stdin, print }: AggregateContext,
): Promise<void> {
  if (flags.explain && (flags.threads > 1 || flags.kernels !== undefined))
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--explain and --threads or --kernels' })
  await checkOutputFile(flags.out)
  const input: ByteInput =
    path === undefined || path === '-' ? { name: 'standard input', chunks: stdin } : fileInput(path)
  const given = await readVectors(input)
  if (isScriptPath(flags.rule)) return printOwn(await readRuleFile(flags.rule), given, flags, print)
  const options = await optionsOf(flags, given)
  const explanation = flags.explain ? explain(given.vectors, options) : undefined
  const result = explanation?.result ?? (await combined(given.vectors, options, flags))
  if (flags.out !== undefined) await writeOutputFile(flags.out, encodeNpy(result))
  const answer = { flags, given, options, result, explanation }
  for (const line of flags.json ? [asJson(answer)] : asText(answer)) print(line)
}

/**
 * Aggregates with a rule from the user's own file, and prints the result.
 *
 * @throws COMMAND_CONFLICT if an option works only with built-in rules
 */
async function printOwn(
  { rule }: RuleFile,
  given: InputVectors,
  flags: AggregateFlags,
  print: (line: string) => void,
): Promise<void> {
  const { f, json, out } = flags
  const others = [
    flags.explain && '--explain',
    flags.param.length > 0 && '--param',
    flags.threads > 1 && '--threads',
    flags.kernels !== undefined && '--kernels',
  ].filter((option) => option !== false)
  if (others.length > 0)
    throw commandError({ code: 'COMMAND_CONFLICT', options: `--rule with a file and ${others.join(', ')}` })
  const { vectors, ids } = given
  const { own, start, seed } = await optionsOf(flags, given)
  const result = rule.aggregate(vectors, f, extraInputsOf({ own, start, seed }))
  if (out !== undefined) await writeOutputFile(out, encodeNpy(result))
  const shown = out === undefined ? { result: [...result] } : { out }
  if (json)
    print(
      JSON.stringify({
        rule: rule.text,
        n: vectors.length,
        d: result.length,
        f,
        ...(ids && { ids }),
        ...shown,
      }),
    )
  else print(out === undefined ? JSON.stringify([...result]) : `wrote ${out}`)
}

async function optionsOf(flags: AggregateFlags, given: InputVectors): Promise<AggregateOptions> {
  const { f, seed } = flags
  const options = {
    rule: ruleOf(flags),
    f,
    seed,
    own: flags.own === undefined ? undefined : positionOf(flags.own, given),
    start: flags.start === undefined ? undefined : await readVector(fileInput(flags.start)),
  }
  // The cast is safe: the values are checked when the rule is parsed.
  return options as AggregateOptions
}

/** Returns the text of `--rule` with the `--param` values appended. Does not check for duplicates. */
function ruleOf({ rule, param }: AggregateFlags): string {
  const misspelled = param.find((pair) => !/^[^=\s,:>]+=[^,>]+$/.test(pair))
  if (misspelled !== undefined)
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--param',
      value: misspelled,
      allowed: 'name=value',
    })
  return withParameters(rule, param)
}

/** Converts the value of `--own` to an index into the input vectors. Does not check the index's upper bound. */
function positionOf(own: string, { ids }: InputVectors): number {
  const position = ids === undefined ? Number(/^\d{1,9}$/.test(own) ? own : Number.NaN) : ids.indexOf(own)
  if (position >= 0) return position
  const allowed = ids === undefined ? 'a position, counted from 0' : 'one of the ids of the input'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--own', value: own, allowed })
}

async function combined(
  vectors: readonly Float32Array[],
  options: AggregateOptions,
  { threads, kernels }: AggregateFlags,
): Promise<Float32Array> {
  if (threads === 1) {
    const chosen = kernels === undefined ? defaultKernels() : kernelsByName(kernels)
    return parseRuleOptions(options).withKernels(chosen)(vectors, options.f, extraInputsOf(options))
  }
  const aggregator = createAggregator({ threads, ...(kernels && { kernels }) })
  try {
    return await aggregator.aggregate(vectors, options)
  } finally {
    await aggregator.close()
  }
}

interface Answer {
  readonly flags: AggregateFlags
  readonly given: InputVectors
  readonly options: AggregateOptions
  readonly result: Float32Array
  readonly explanation: Explanation | undefined
}

/** Returns the answer as lines of text. Each number has enough digits to restore the same float32 value. */
function asText({ flags, given, result, explanation }: Answer): string[] {
  const { vectors, ids } = given
  return [
    ...(explanation ? [...explanationLines({ explanation, n: vectors.length, f: flags.f, ids }), ''] : []),
    ...(flags.out === undefined ? [JSON.stringify([...result])] : [`wrote ${flags.out}`]),
  ]
}

function asJson({ flags, given, options, result, explanation }: Answer): string {
  const { vectors, ids } = given
  return JSON.stringify({
    rule: parseRuleOptions(options).text,
    n: vectors.length,
    d: result.length,
    f: flags.f,
    ...(ids && { ids }),
    ...(flags.out === undefined ? { result: [...result] } : { out: flags.out }),
    ...(explanation && { explanation: plain(explanation) }),
  })
}

/** Converts the explanation to plain JSON data. Leaves out `result`, which is printed separately. */
function plain({ result: _, weights, scores, measured, ...rest }: Explanation) {
  return {
    ...rest,
    ...(weights && { weights: [...weights] }),
    ...(scores && { scores: [...scores] }),
    measured: measured.map((one) => ({ ...one, distances: [...one.distances] })),
  }
}

export interface ExplanationTable {
  readonly explanation: Explanation
  readonly n: number
  readonly f: number
  /** Names of the vectors. @default their positions */
  readonly ids?: readonly string[] | undefined
}

export function explanationLines({ explanation, n, f, ids }: ExplanationTable): string[] {
  const { rule, bound, weights, scores, measured, clamped, result } = explanation
  const columns: [title: string, cells: readonly string[]][] = [
    ['vector', Array.from({ length: n }, (_, i) => ids?.[i] ?? `${i}`)],
    ...(weights ? [['share', Array.from(weights, percent)] as [string, string[]]] : []),
    ...(scores?.length === n ? [['score', Array.from(scores, digits)] as [string, string[]]] : []),
    ...measured.filter(({ stage }) => stage === 0).map((one) => columnOf(one, n)),
  ]
  const widths = columns.map(([title, cells]) => Math.max(title.length, ...cells.map(({ length }) => length)))
  const line = (texts: readonly string[]) =>
    texts
      .map((text, i) => text.padEnd(widths[i] ?? 0))
      .join('  ')
      .trimEnd()
  const rows = Array.from({ length: n }, (_, i) => line(columns.map(([, cells]) => cells[i] ?? '')))
  return [
    `${rule} on n = ${n} vectors, f = ${f} (needs ${bound})`,
    ...(columns.length > 1 ? ['', line(columns.map(([title]) => title)), ...rows] : []),
    ...(weights
      ? []
      : ['', 'The vectors have no overall shares: this rule weights them separately for each coordinate.']),
    ...(scores && scores.length !== n
      ? ['', `scores after pre-aggregation: ${Array.from(scores, digits).join(', ')}`]
      : []),
    ...(scores ? ['', 'The lowest score is the best.'] : []),
    ...(clamped === undefined
      ? []
      : ['', `After the rule, the clamp changed ${clamped} of ${result.length} coordinates.`]),
  ]
}

/**
 * Returns the heading and cells of the distance column that `--explain` prints. For a rule that uses pairwise
 * distances, such as Krum, each cell is one vector's median distance to the others.
 */
function columnOf({ of, distances }: MeasuredDistances, n: number): [string, string[]] {
  if (of !== 'pairs')
    return [
      `distance to ${of === 'zero' ? 'zero' : `the ${of}`}`,
      Array.from(distances.subarray(0, n), digits),
    ]
  const rows = Math.sqrt(distances.length)
  const middles = Array.from({ length: n }, (_, i) => {
    const others = distances
      .slice(i * rows, i * rows + n)
      .filter((_, j) => j !== i)
      .sort()
    return others.length === 0 ? '' : digits(others[others.length >> 1] ?? 0)
  })
  return ['median distance to others', middles]
}

function percent(share: number): string {
  return share === 0 ? '-' : `${Number((100 * share).toPrecision(4))} %`
}

function digits(value: number): string {
  return Number(value.toPrecision(4)).toString()
}
