/** The minimum count without `--min-count`. The dashboard names it too, so this file imports nothing. */
export const defaultMinCount = 10
