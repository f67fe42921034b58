/** A site's single cases, as its own daemon, a rehearsal or a simulation knows them. */
import type { ScoredCases } from '../../data/cases.ts'
import { crossEntropyOf, writeLogOdds } from '../../data/log-odds.ts'

export type SingleCases = Omit<ScoredCases, 'predicted'>

/** Returns the scores that `predict` gives at the site. */
export function calibratedCases(cases: SingleCases): SingleCases {
  const { classes, labels, offsets } = cases
  if (offsets === undefined) return cases

  const logOdds = new Float64Array(cases.logOdds.length)
  for (let start = 0; start < logOdds.length; start += classes.length) {
    const logits = offsets.map(
      (offset, label) => offset - crossEntropyOf(Number(cases.logOdds[start + label])),
    )
    writeLogOdds(logits, logOdds.subarray(start, start + classes.length))
  }
  return { classes, labels, logOdds }
}
