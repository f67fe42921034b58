/**
 * Errors in reading conformance cases: tests that compare medoid with published implementations. A case that runs and
 * fails is reported as a result, not as an error.
 */
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'

export type ConformanceProblem =
  | { readonly code: 'CONFORMANCE_NO_CASES'; readonly directory: string }
  | { readonly code: 'CONFORMANCE_UNREADABLE'; readonly file: string; readonly reason: string }
  | BadCase

interface BadCase {
  readonly code: 'CONFORMANCE_BAD_CASE'
  readonly file: string
  /** The id of the case. For a case without an id, its position in the file. */
  readonly id: string
  /** The path of the invalid field, such as `expected.3`; empty if the case itself is invalid. */
  readonly field: string
  readonly reason: string
}

export const conformanceSentences: Sentences<ConformanceProblem> = {
  /** The directory has no conformance cases. */
  CONFORMANCE_NO_CASES: ({ directory }) =>
    `There are no cases in ${printable(directory)}. Give a directory with *.json files, such as test/fixtures/vectors.`,
  /** A file of cases cannot be read. */
  CONFORMANCE_UNREADABLE: ({ file, reason }) =>
    `Cannot read ${printable(file)}: ${printable(reason)}. Give a JSON array of cases.`,
  /** A case is not in [the required format](test/fixtures/vectors/README.md). */
  CONFORMANCE_BAD_CASE: ({ file, id, field, reason }) =>
    `${printable(file)}, case ${printable(id, 80)}${field === '' ? '' : `, ${printable(field, 80)}`}: ` +
    `${printable(reason)}. Compare the case with test/fixtures/vectors/README.md.`,
}

export const conformanceError = createErrorFactory(conformanceSentences)
