/** What is measured: the default rules and the classic ones, each at a size where somebody would use it. */

export interface BenchCase {
  /** As `parseRule` reads it. */
  readonly rule: string
  /** The rule's name in torch_rules.py, where it is written there. */
  readonly torch?: string
  readonly n: number
  readonly d: number
  readonly f: number
}

const [few, many] = [
  { n: 11, d: 10_000_000, f: 2 },
  { n: 20, d: 1_756_426, f: 4 },
]

export const benchCases: readonly BenchCase[] = [
  { rule: 'average', torch: 'average', ...few, f: 0 },
  { rule: 'median', torch: 'median', ...few },
  { rule: 'trmean', torch: 'trmean', ...few },
  { rule: 'lenient>clamp', ...few },
  { rule: 'arc>caf>clamp', ...few },
  { rule: 'multikrum', torch: 'multikrum', ...many },
  { rule: 'nnm>trmean', torch: 'nnm>trmean', ...many },
]
