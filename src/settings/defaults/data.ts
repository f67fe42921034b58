/** Chooses how the members' own data are read and learned. bench/trees/README.md has the measurements. */
import { hasRamps } from '../../model/built-in/table-text.ts'
import { splitName } from '../../util/parameter.ts'
import { hasMeasuringProtocol } from '../defences.ts'
import { type ChosenValues, type CommonSettings, type Draft, samplesOf } from './draft.ts'
import { isSgd } from './training.ts'

const readsOwnData = ({ settings, isForScript }: Draft) => !isForScript && samplesOf(settings) === 'own'

/** Returns the `data.kind` that a built-in model implies. For other models, the founder's files show it. */
export function kindOfModel(draft: Draft): ChosenValues {
  const { name } = splitName(`${draft.settings.model}`)
  const kind = name === 'gpt' ? 'text' : name === 'table' ? 'table' : undefined
  return kind !== undefined && readsOwnData(draft) ? { 'data.kind': kind } : {}
}

/** A fixed weight decay that helps a table of 700 rows harms one of 5,000. */
function weightPriorOfTable({ model, data }: CommonSettings): ChosenValues {
  // With ramps, a model memorises a small table more easily, also in a regression.
  if (hasRamps(model)) return { 'training.weightPrior': 5 }
  return data.predict === 'number' ? {} : { 'training.weightPrior': 3 }
}

/** Returns the choices that were made on real tables and pictures, under `local-steps` and LEARN. */
export function ownDataDefaults(draft: Draft): ChosenValues {
  const { settings } = draft
  const { data, model, weights = 'none', training, privacy } = settings
  if (!readsOwnData(draft) || !hasMeasuringProtocol(settings) || privacy !== undefined) return {}
  // A user's own model or weights expect the pixels that they were made for.
  const isNewModel = /^[a-z]+(?::|$)/.test(`${model}`) && weights === 'none'
  return {
    ...(data.kind === 'table' && isSgd(settings) && weightPriorOfTable(settings)),
    ...(data.kind === 'images' && isNewModel && { 'data.normalise': 'all' }),
    ...(data.kind === 'arrays' && isNewModel && training.loss === 'auto' && { 'data.normalise': 'arrays' }),
  }
}

/** Returns the choices for a swarm whose members may combine the statistics of columns. */
export function statisticsDefaults(draft: Draft): ChosenValues {
  const { n, privacy, data } = draft.settings
  if (n === 1 || privacy !== undefined) return {}
  // Unless the user names a kind of data, the founder's files show it.
  const isImages = data.kind === 'images' && draft.isStated('data.kind')
  const mayHaveColumns = draft.isForScript || (readsOwnData(draft) && data.kind !== 'text' && !isImages)
  return mayHaveColumns ? { 'agreement.sparseColumns': 'auto' } : {}
}
