/** Chooses whether the model `table` encodes its numbers by ramps. bench/trees/README.md has the measurements. */
import { tableParameter, withRamps } from '../../model/built-in/table-text.ts'
import { splitName } from '../../util/parameter.ts'
import { hasMda } from './defences.ts'
import { type ChosenValues, type CommonSettings, type Draft, protocolName, samplesOf } from './draft.ts'

export const defaultRamps = 24

/** With more numeric columns, ramps multiply the traffic, and can lower the accuracy. */
const maxRampColumns = 50

/** Whether ramps have cost a swarm of this kind accuracy in the measurements. */
function isHarmedByRamps(settings: CommonSettings): boolean {
  // Under LEARN's median, they let one attacker ruin the model of a small table.
  const isLearnWithoutMda = protocolName(settings) === 'learn' && !hasMda(settings)
  return settings.data.predict === 'number' || (isLearnWithoutMda && settings.f > 0)
}

/** Whether ramps suit a swarm whose model is `table`. */
function suitsRamps(settings: CommonSettings): boolean {
  const { weights = 'none', data, privacy } = settings
  const isTable = samplesOf(settings) === 'own' && data.kind === 'table'
  const hasStandardisedNumbers = isTable && data.normalise !== 'none' && data.encoding !== 'one-hot'
  // Weights fit only the model that they were made for, and a private swarm's noise grows with the number of parameters.
  const mayGrow = weights === 'none' && privacy === undefined
  return hasStandardisedNumbers && mayGrow && !isHarmedByRamps(settings)
}

/** A model with parameters stays as written, because programs rely on its tensors. */
export function rampsDefault({ settings, isForScript }: Draft): ChosenValues {
  const isWanted = !isForScript && settings.model === 'table' && suitsRamps(settings)
  return isWanted ? { model: `table:ramps=${defaultRamps},rampsUpTo=${maxRampColumns}` } : {}
}

/** Returns a one-line note if the model lacks ramps only because the user has given it other parameters. */
export function missingRampsNote(settings: CommonSettings): string[] {
  const model = `${settings.model}`
  const { name, parameters } = splitName(model)
  const isOpen = name === 'table' && parameters !== '' && tableParameter(model, 'ramps') === undefined
  // A user who asks for no layers wants a linear model.
  const isLinear = tableParameter(model, 'layers') === 0
  if (!isOpen || isLinear || !suitsRamps(settings)) return []
  return [
    `${model} has no ramps, which help on many tables. To get them, name ${withRamps(model, defaultRamps)}`,
  ]
}
