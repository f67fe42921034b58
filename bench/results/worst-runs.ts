/** The README's worst cases. They come from the whole journal, so that a worse run on any task replaces them. */
import { lowest } from './format.ts'
import type { Line } from './lines.ts'
import { lowIds, predicted, unclamped, undefended, unmeasured, unmeasuredDefault } from './plan.ts'

const learn = ['learn-mda', lowIds, 'learn-median']

/** The scores of these tasks are no accuracies of a classifier. */
const otherScores = /^(?:movielens|landmine|autoencoder|gpt)/

export function worstQuotesOf(lines: readonly Line[]): Record<string, string> {
  const worstOf = (methods: readonly string[]) =>
    lowest(lines.filter(({ task, method }) => methods.includes(method) && !otherScores.test(task)))

  return {
    worstDefault: worstOf(['default', predicted('default')]),
    worstLearn: worstOf(learn),
    worstUndefended: worstOf([
      unmeasuredDefault,
      unmeasured,
      ...learn.map(undefended),
      ...learn.map(unclamped),
    ]),
  }
}
