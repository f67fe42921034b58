/** Limits on the signed statements that make up the record of a run. */
import type { Milliseconds } from '../../messaging/mesh.ts'

/** Maximum size of a member's signed statement. It has room for the longest description and all ranges of rounds. */
export const maxStatementBytes = 2_000_000

/** How many ranges of rounds a statement lists, for all members together. Totals cover the earlier ones. */
export const maxRecordedRanges = 32_768

/**
 * How long a finished member waits for the statements of the last f members.
 *
 * The wait begins once n - f statements have arrived. After it, the record lacks the others.
 */
export const statementGraceMs: Milliseconds = 2_000
