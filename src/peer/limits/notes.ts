/** Limits on the notes, metrics and facts that members share beside their training messages. */

/** The size in bytes of a script's facts on the wire: 32 names, each with a digest and 16 numbers. */
export const maxStatedFactsBytes = 32 * 1024

/**
 * How many metrics a member may publish besides loss and accuracy. Each is a column of the table of results.
 *
 * Further names are left out, and the sender is warned.
 */
export const maxMetricNames = 32

/** Maximum size in bytes of a message sent by `--publish-metrics`. JSON may need 6 bytes for a character of a name. */
export const maxMetricsBytes = 32 * 1024

/** How long the end of a run waits for members to take the last message of `--publish-metrics`. */
export const metricsTimeoutMs = 3_000

/** Maximum size in bytes of a message sent by `--publish-scores`: 32,768 numbers, and the names of 32 classes. */
export const maxScoresBytes = 512 * 1024

/** How long the end of a run waits for the last f members to take the message of `--publish-scores`. */
export const scoresGraceMs = 1_000

/** How many of the last steps a note lists as missed. Totals cover the earlier ones. */
export const maxNotedSteps = 64

/** A note has fingerprints of this many models. A shorter split is usual after a lost update, and heals by itself. */
export const comparedRounds = 3

/** Maximum size of a note in bytes. It has two lists of steps, with up to 22 bytes for each. */
export const maxNoteBytes = 4096

/** Maximum size of a start note in bytes. It lists at most all members, with 55 bytes for each. */
export const maxStartNoteBytes = 16_384

/** How often a peer looks for notes that have changed. With fast steps, one note then covers many. */
export const notePauseMs = 1_000

/** The longest extension of a deadline that a member can vote for: a week. */
export const maxPatienceMs = 604_800_000
