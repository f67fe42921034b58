/**
 * Reads conformance cases. A case has an input and the answer of a published implementation to this input.
 * test/fixtures/vectors/README.md describes the fields.
 */

import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { conformanceError } from './errors.ts'

const maxText = 200
const numberSchema = z.union([z.number(), z.enum(['NaN', 'Infinity', '-Infinity']).transform(Number)])
const vectorSchema = z.array(numberSchema).min(1)
const rowsSchema = z.array(vectorSchema).min(1)
const wholeSchema = z.int().min(0).max(1_000_000_000)

export const caseSchema = z.object({
  id: z.string().min(1).max(maxText),
  rule: z.string().min(1).max(maxText),
  params: z.record(z.string(), z.unknown()).default({}),
  /** Number of vectors. For attacks: number of honest vectors. */
  n: wholeSchema.optional(),
  d: wholeSchema.optional(),
  f: wholeSchema.nullish().transform((f) => f ?? undefined),
  input: rowsSchema.optional(),
  /** The file whose `input` this case uses. */
  inputRef: z
    .string()
    .max(maxText)
    .regex(/^\w[\w-]*(?:\/\w[\w-]*)*\.json$/, 'is not the path of a JSON file below the cases')
    .optional(),
  expected: z.union([vectorSchema, rowsSchema]).optional(),
  conformance: z.enum(['canonical', 'variant', 'informational']).optional(),
  tol: z.number().positive().optional(),
  accept: rowsSchema.optional(),
  acceptPerCoord: rowsSchema.optional(),
  acceptPerRow: z.array(rowsSchema).min(1).optional(),
  /** Only in `alie-z` cases: the expected strength z of the attack ALIE, for each n and f. */
  rows: z
    .array(z.object({ n: wholeSchema, f: wholeSchema, z: z.number() }))
    .min(1)
    .optional(),
})

export type ParsedCase = z.infer<typeof caseSchema>

/** A case with its input loaded. */
export interface Case extends ParsedCase {
  readonly file: string
  /** The input: n vectors of dimension d. Empty if the case has no input. */
  readonly vectors: readonly Float32Array[]
}

/**
 * Attaches `input` to a parsed test case, as float32 vectors. Checks that `input` has n rows of d float32 values.
 *
 * @throws CONFORMANCE_BAD_CASE
 */
export function attachInput(file: string, parsed: ParsedCase, input: readonly (readonly number[])[]): Case {
  const bad = (field: string, reason: string) =>
    conformanceError({ code: 'CONFORMANCE_BAD_CASE', file, id: parsed.id, field, reason })
  const { n, d } = parsed
  if (input.length > 0 && input.length !== n) throw bad('n', `is ${n}, and there are ${input.length} rows`)
  for (const [i, row] of input.entries()) {
    if (row.length !== d) throw bad(`input.${i}`, `has ${row.length} numbers, and d is ${d}`)
    const wide = row.findIndex((x) => !Object.is(Math.fround(x), x))
    if (wide >= 0) throw bad(`input.${i}.${wide}`, `${row[wide]} is no float32`)
  }
  // A case for `alie-z` has its expected values in `rows`.
  const expected = parsed.expected ?? parsed.rows?.map(({ z }) => z)
  return { ...parsed, expected, file, vectors: input.map((row) => Float32Array.from(row)) }
}

/**
 * Returns the parameter `name` of a case, after a check with `schema`.
 *
 * @throws CONFORMANCE_BAD_CASE
 */
export function readParameter<T>(one: Case, name: string, schema: z.ZodType<T>): T {
  const read = schema.safeParse(one.params[name])
  if (read.success) return read.data
  const { file, id } = one
  const reason = read.error.issues[0]?.message ?? 'is not what it should be'
  throw conformanceError({ code: 'CONFORMANCE_BAD_CASE', file, id, field: `params.${name}`, reason })
}

/** Maximum size of a case file in bytes. The limit exists because a file is read into memory as a whole. */
const maxFileBytes = 256 * 1024 * 1024

const fileSchema = z.array(z.unknown())
const inputSchema = z.object({ input: caseSchema.shape.input.unwrap() })

/**
 * Returns the names of all *.json files in a folder, sorted.
 *
 * @throws CONFORMANCE_NO_CASES
 */
export async function listCaseFiles(directory: string): Promise<string[]> {
  const names = await readdir(directory).catch((): string[] => [])
  const files = names.filter((name) => name.endsWith('.json')).sort()
  if (files.length === 0) throw conformanceError({ code: 'CONFORMANCE_NO_CASES', directory })
  return files
}

/**
 * Reads one file, an array of cases.
 *
 * @param contents the parsed file, if the caller has read it already
 * @throws CONFORMANCE_UNREADABLE, CONFORMANCE_BAD_CASE
 */
export async function readCases(directory: string, file: string, contents?: unknown): Promise<Case[]> {
  const parsed = parseCaseFile(file, fileSchema, contents ?? (await readCaseFile(directory, file)))
  const inputs = new Map<string, number[][]>()
  const cases: Case[] = []
  for (const [i, raw] of parsed.entries()) {
    const one = parseCaseFile(file, caseSchema, raw, nameOf(raw, i))
    cases.push(
      attachInput(file, one, one.input ?? (await readReferredInput(directory, one.inputRef, inputs))),
    )
  }
  return cases
}

async function readReferredInput(
  directory: string,
  path: string | undefined,
  inputs: Map<string, number[][]>,
) {
  if (path === undefined) return []
  const known = inputs.get(path)
  if (known !== undefined) return known
  const { input } = parseCaseFile(path, inputSchema, await readCaseFile(directory, path))
  inputs.set(path, input)
  return input
}

export async function readCaseFile(directory: string, file: string): Promise<unknown> {
  const path = join(directory, file)
  try {
    const { size } = await stat(path)
    if (size > maxFileBytes) throw new RangeError(`it has ${size} bytes, more than ${maxFileBytes}`)
    return JSON.parse(await readFile(path, 'utf8'))
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw conformanceError({ code: 'CONFORMANCE_UNREADABLE', file, reason }, { cause: error })
  }
}

export function parseCaseFile<T>(file: string, schema: z.ZodType<T>, value: unknown, id?: string): T {
  const read = schema.safeParse(value)
  if (read.success) return read.data
  const issue = read.error.issues[0]
  const reason = issue?.message ?? 'is not what it should be'
  const field = issue?.path.join('.') ?? ''
  if (id === undefined)
    throw conformanceError({
      code: 'CONFORMANCE_UNREADABLE',
      file,
      reason: field ? `${field}: ${reason}` : reason,
    })
  throw conformanceError({ code: 'CONFORMANCE_BAD_CASE', file, id, field, reason })
}

function nameOf(raw: unknown, position: number): string {
  const named = z.object({ id: z.string() }).safeParse(raw)
  return named.success ? named.data.id : `number ${position}`
}
