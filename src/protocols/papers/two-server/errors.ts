import { createErrorFactory, type Sentences } from '../../../util/coded-error.ts'

export type TwoServerProblem =
  | { readonly code: 'AGREEMENT_TWO_SERVER_COORDINATES'; readonly rule: string; readonly asked: string }
  | {
      readonly code: 'AGREEMENT_TWO_SERVER_OVERFLOW'
      readonly clipNorm: number
      readonly fractionBits: number
      readonly dimension: number
      /** The largest `clipNorm` that avoids the overflow with the same `fractionBits`; 0 if there is none. */
      readonly largestClipNorm: number
    }
  | { readonly code: 'AGREEMENT_TWO_SERVER_UNCHECKED'; readonly n: number; readonly f: number }
  | {
      readonly code: 'AGREEMENT_TWO_SERVER_TOO_FEW'
      readonly step: number
      readonly n: number
      readonly f: number
      readonly accepted: number
    }

export const twoServerSentences: Sentences<TwoServerProblem> = {
  /** The rule needs more than the distances between vectors. */
  AGREEMENT_TWO_SERVER_COORDINATES: ({ rule, asked }) =>
    `The rule ${rule} needs ${asked}, but the two servers only learn distances between vectors. Use a rule such as krum, multikrum, mda or nnm>multikrum.`,
  /** `clipNorm` and `fractionBits` could overflow 64 bits. */
  AGREEMENT_TWO_SERVER_OVERFLOW: ({ clipNorm, fractionBits, dimension, largestClipNorm }) =>
    `Squares of vectors with ${dimension} coordinates, norms up to ${clipNorm} and ${fractionBits} fraction bits could overflow 64 bits. ` +
    (largestClipNorm > 0
      ? `Clip to at most ${largestClipNorm.toPrecision(3)}, or use fewer fraction bits.`
      : 'Use fewer fraction bits.'),
  /** Without the range check, nothing is proven against attackers. */
  AGREEMENT_TWO_SERVER_UNCHECKED: ({ n, f }) =>
    `n = ${n}, f = ${f}: without the range check an attacker can add 2^63 to a coordinate without changing any distance. Enable the check, declare f = 0, or pass --outside-proof to start without a proof.`,
  /** Fewer than n - f workers sent a valid vector in time. */
  AGREEMENT_TWO_SERVER_TOO_FEW: ({ step, n, f, accepted }) =>
    `Round ${step} needs valid vectors of ${n - f} of ${n} workers (f = ${f}), but only ${accepted} arrived. Use a longer deadline, or declare a larger f.`,
}

export const twoServerError = createErrorFactory(twoServerSentences)
