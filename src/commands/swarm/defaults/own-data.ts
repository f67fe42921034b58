/** The defaults of `medoid init` for the members' own data. */
import type { GivenValue } from './given-value.ts'

/** Returns the assignments that were chosen on real tables and pictures. docs/results.md has the measurements. */
export function ownDataDefaults(given: GivenValue, isSgd: boolean): string[] {
  const kind = given('data.kind') ?? 'images'
  // A user's own model or weights expect the pixels that they were made for.
  const isNewModel = /^[a-z]+(?::|$)/.test(given('model') ?? 'mlp') && (given('weights') ?? 'none') === 'none'
  return [
    // A fixed weight decay that helps a table of 700 rows harms one of 5,000.
    ...(kind === 'table' && isSgd && given('data.predict') !== 'number' ? ['training.weightPrior=3'] : []),
    ...(kind === 'images' && isNewModel ? ['data.normalise=all'] : []),
    ...(kind === 'arrays' && isNewModel && given('training.loss') === undefined
      ? ['data.normalise=arrays']
      : []),
  ]
}
