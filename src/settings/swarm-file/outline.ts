/**
 * The settings of a swarm whose script needs common statistics before it can build its model.
 *
 * The founder first signs an *outline*, which lacks the model. Members gather under it, and agree on the statistics. The
 * founder then starts its script, and signs the complete settings. Both have one swarm id, so only the model can differ.
 */
import { hasLateModel } from '../../peer/membership/swarm-document.ts'
import { swarmError } from './errors.ts'
import { isFold } from './fold.ts'
import type { SwarmSettings } from './swarm-schema.ts'

export const isOutline = (settings: SwarmSettings): boolean =>
  hasLateModel(settings) && settings.firstModel === 'any'

/** Up to 0.13.0, a founder signed the first model, frozen weights and facts of a start with means of 0 and deviations of 1. */
export const hasPlaceholderModel = ({ scriptModel }: SwarmSettings): boolean =>
  scriptModel?.statistics !== undefined && !scriptModel.afterStatistics

/** Refuses a late model that its outline does not allow. @throws SWARM_BAD_VALUE */
export function checkLateModel(settings: SwarmSettings): void {
  if (!hasLateModel(settings)) return
  const { model, modelFile, lookupTables, scriptModel } = settings
  const refuse = (field: string, allowed: string) =>
    swarmError({ code: 'SWARM_BAD_VALUE', field, value: 'set', allowed })

  if (typeof model !== 'number') throw refuse('model', 'a number, because of scriptModel.afterStatistics')
  if (Array.isArray(lookupTables) && scriptModel?.wishedTables === undefined)
    throw refuse('lookupTables', 'absent, unless scriptModel.wishedTables is set')
  if (modelFile.bytes > 0 && isFold(settings))
    throw refuse('modelFile', 'absent, because each site of a fold builds the first model itself')
}
