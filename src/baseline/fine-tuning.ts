/** The result of `--personalise`, which fine-tunes the swarm's model and trains no baseline. */
import { listMembers } from '../dashboard/large-swarm.ts'
import type { ShownVerdict } from '../status/run-content.ts'
import { type Measured, sentencesOf, tableOf } from './compare-with-swarm.ts'
import type { OwnModel } from './personalised-model.ts'

export interface FineTuning {
  /** Whether a fine-tuned model has beaten the swarm's by more than chance, and so is the personalised model. */
  readonly hasWon: boolean
  /** The swarm's model and the best candidate, on the held-out samples. */
  readonly heldOut: { readonly together: Measured; readonly best: Measured }
  /** The swarm's model and the personalised one, on the test samples. Null if the member has none. */
  readonly test: { readonly samples: number; readonly together: Measured; readonly own: Measured } | null
}

export interface FineTuningResult extends Pick<FineTuning, 'heldOut'> {
  readonly ownModel: OwnModel
  /** The personalised model on the test samples. */
  readonly own: Measured | undefined
}

/** Returns the rounds of `--personalise`: at most a quarter of the run's, but at least one. */
export const fineTuningRounds = (steps: number): number => Math.max(1, Math.floor(steps / 4))

/** Returns the result of the member `name` as text, for the terminal and the dashboard. */
export function showFineTuning(name: string, fineTuning: FineTuning): ShownVerdict {
  const { heldOut, test } = fineTuning
  const accuracy = (score: Measured | undefined) => score?.accuracy?.toFixed(3) ?? ''
  const loss = (score: Measured | undefined) => score?.loss?.toPrecision(4) ?? ''
  const deciding = heldOut.best.accuracy === null ? loss : accuracy
  const cells = {
    peer: name,
    'test samples': test?.samples ? `${test.samples}` : '',
    together: accuracy(test?.together),
    own: accuracy(test?.own),
    'loss together': loss(test?.together),
    'loss own': loss(test?.own),
    'held out: together': deciding(heldOut.together),
    'held out: best': deciding(heldOut.best),
  }
  return { cells, sentence: fineTuningSentence([name], fineTuning) }
}

/** Returns a table with a row for each member, and a sentence for each outcome. The keys are the members' names. */
export function fineTuningLines(results: ReadonlyMap<string, FineTuning>): string[] {
  const table = tableOf(Array.from(results, ([name, result]) => showFineTuning(name, result)))
  return [...table, '', ...sentencesOf(results, fineTuningSentence)]
}

function fineTuningSentence(names: readonly string[], { hasWon }: FineTuning): string {
  return hasWon
    ? `On the held-out samples of ${listMembers(names)}, fine-tuning clearly beat the global model in accuracy or in loss, so use the personalised one there. Only --baseline shows whether it beats training alone.`
    : `On the held-out samples of ${listMembers(names)}, fine-tuning did not beat the global model by more than chance, so the personalised model there is the global one.`
}
