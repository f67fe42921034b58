/** Chooses whether a new swarm's model `table` encodes its numbers by ramps. bench/trees/README.md has the measurements. */
import { hasRamps, tableParameter, withRamps } from '../../../model/built-in/table-text.ts'
import type { SwarmSettings } from '../../../swarm-file/swarm-schema.ts'
import { splitName } from '../../../util/parameter.ts'
import { givenIn } from './given-value.ts'

export const defaultRamps = 24

/** Whether ramps have cost a swarm of this kind accuracy in the measurements. */
function isHarmedByRamps({ f, agreement, data }: SwarmSettings): boolean {
  // Under LEARN's median, they let one attacker ruin the model of a small table.
  const isLearnWithoutMda = splitName(agreement.protocol).name === 'learn' && !/\bmda\b/.test(agreement.rule)
  return data.predict === 'number' || (isLearnWithoutMda && f > 0)
}

/** Whether ramps suit a swarm whose model is `table`. */
function suitsRamps(settings: SwarmSettings): boolean {
  const { weights, task, data, privacy } = settings
  const hasStandardisedNumbers =
    task.data === 'own' && data.kind === 'table' && data.normalise !== 'none' && data.encoding !== 'one-hot'
  // Weights fit only the model that they were made for, and a private swarm's noise grows with the number of parameters.
  const mayGrow = weights === 'none' && privacy === undefined
  return hasStandardisedNumbers && mayGrow && !isHarmedByRamps(settings)
}

/** Whether `medoid init` adds ramps. A model with parameters stays as written, because programs rely on its tensors. */
export const wantsRamps = (settings: SwarmSettings): boolean =>
  settings.model === 'table' && suitsRamps(settings)

/** Returns the assignment that replaces `ramps=0` by a model without that parameter. It must follow the user's. */
export function declinedRamps({ model }: SwarmSettings): string[] {
  return tableParameter(model, 'ramps') === 0 ? [`model=${withRamps(`${model}`, 0)}`] : []
}

/** Returns the assignment of the model that `medoid init` writes, if that is not the user's. It must follow the user's. */
export function rampsDefaults(settings: SwarmSettings): string[] {
  return wantsRamps(settings) ? [`model=${withRamps('table', defaultRamps)}`] : declinedRamps(settings)
}

/** Returns a one-line note on when to turn the ramps off, if the model has any. */
export function rampsNote({ model }: SwarmSettings): string[] {
  if (!hasRamps(model)) return []
  return [
    `the model ${model} encodes each number by ramps. With over 50 numeric columns, they can lower the accuracy and multiply the traffic, so choose ramps=0 there`,
  ]
}

/** Returns a one-line note if the model lacks ramps only because the user has given it other parameters. */
export function missingRampsNote(settings: SwarmSettings, set: readonly string[]): string[] {
  const stated = givenIn(set)('model') ?? ''
  const isOpen = splitName(stated).name === 'table' && tableParameter(stated, 'ramps') === undefined
  // A user who asks for no layers wants a linear model.
  const isLinear = tableParameter(stated, 'layers') === 0
  if (!isOpen || isLinear || hasRamps(settings.model) || !suitsRamps(settings)) return []
  return [
    `${stated} has no ramps, which help on many tables. To get them, name ${withRamps(stated, defaultRamps)}`,
  ]
}
