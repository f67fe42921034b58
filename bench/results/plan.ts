/** The runs behind the README and RESULTS.md, in order of importance. */

/** A task of ../robustness/tasks.ts, a method of ../robustness/methods.ts, and an attack or `none`. */
export interface Case {
  readonly task: string
  readonly method: string
  readonly attack: string
}

export interface PlannedRun extends Case {
  readonly seed: number
}

/** No default was chosen with these seeds. Whoever tunes one must use others. */
const fiveSeeds = [101, 102, 103, 104, 105]

export const signFlip = 'sign-flip:scale=10'
export const margin = 'margin:claim=huge,samples=all'
export const ascent = 'ascent:claim=huge,samples=all'

/**
 * Attackers who can predict the batches know each honest update before they commit to their own. A swarm without
 * commitments gives them the same knowledge. LEARN has none anyway.
 */
export const predicted = (method: string): string => `${method} agreement.commitReveal=false`

/** Whether the journal keeps the learning curve of a run. */
export const isPlotted = ({ task, attack }: Case): boolean => task === 'five-sites' && attack === signFlip

function runs(task: string, methods: string[], attacks: string[], seeds = fiveSeeds): PlannedRun[] {
  return methods.flatMap((method) =>
    attacks.flatMap((attack) => seeds.map((seed) => ({ task, method, attack, seed }))),
  )
}

export const plan: readonly PlannedRun[] = [
  ...runs('five-sites', ['fedavg', 'default', 'median', 'learn-mda'], ['none', signFlip]),
  ...runs('five-sites', [predicted('default'), predicted('median')], [margin, ascent]),
  ...runs('sizes', ['fedavg', 'default'], ['none']),
  ...runs('five-sites', ['learn-mda'], [margin]),
]
