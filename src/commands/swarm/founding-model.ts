/** Chooses the first model of a founder with a script: that of its stored run, of `weights`, or of the script itself. */
import { digestOfScriptModel, modelFileOf, readScriptModel } from '../../daemon/learner/script-model.ts'
import { readRunState } from '../../daemon/state/run-state.ts'
import { chooseTables } from '../../daemon/swarm/choose-tables.ts'
import { oldestAdmitted } from '../../daemon/swarm/features.ts'
import type { ResolvedSwarm } from '../../daemon/swarm/resolve-swarm.ts'
import type { SwarmSettings } from '../../daemon/swarm/swarm-schema.ts'
import { readScriptWeights } from '../../model/files/state-dict.ts'
import type { ExternalLearner } from '../../model/learner.ts'
import { type StatedFacts, sharedFactsSchema } from '../../model/trainer/stated-facts.ts'
import { printable } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { bytesOf } from '../../util/typed-array.ts'

/** What a founder signs about its script's model. */
export type FoundingModel = Pick<ExternalLearner, 'dimension' | 'firstModel' | 'script'> &
  Partial<Pick<SwarmSettings, 'lookupTables' | 'modelFile'>>

/**
 * Loads `weights` into the script, if the swarm names any.
 *
 * @param stored the settings of the run to which the founder returns
 * @throws MODEL_OTHER_WEIGHTS, and the errors of `readWeights`
 */
export async function foundingModel(
  learner: ExternalLearner & { readonly facts?: StatedFacts },
  swarm: ResolvedSwarm,
  { stored, log }: { readonly stored?: SwarmSettings | undefined; readonly log?: Log },
): Promise<FoundingModel> {
  const { weights, privacy } = swarm.settings
  const { dimension, layout } = learner
  const stated = Object.fromEntries(Object.entries(learner.facts ?? {}).filter(([, one]) => !one.advisory))
  const maySign = privacy === undefined && oldestAdmitted(swarm) === '0.4.0' && Object.keys(stated).length > 0
  const facts = stored ? stored.scriptModel?.facts : maySign && sharedFactsSchema.parse(stated)
  const script = learner.script && { ...learner.script, ...(facts && { facts }) }
  const trained = layout.filter(({ end }) => end <= dimension - (learner.script?.buffers ?? 0))
  const lookupTables = chooseTables(swarm, { layout: trained, tables: learner.tables }, stored)
  const own = { lookupTables, dimension, script, firstModel: learner.firstModel }
  if (weights !== 'none') {
    const model = await learner.parameters()
    const unused = await readScriptWeights(weights, layout, model, script?.buffers ?? 0)
    if (unused.length > 0)
      log?.warn('the script keeps its own values of the tensors in weights that it does not exchange', {
        tensors: printable(unused.join(', ')),
      })
    await learner.load(model, { isLent: true })
    return {
      ...own,
      firstModel: await digestOfScriptModel(learner, bytesOf(model)),
      modelFile: modelFileOf(learner),
    }
  }
  if (stored !== undefined) return { ...own, firstModel: stored.firstModel, modelFile: stored.modelFile }
  // A script may have seen private records before it joins. A model that all members build alike cannot depend on them.
  return privacy === undefined && swarm.oldestMember !== 'f7370257'
    ? { ...own, modelFile: modelFileOf(learner) }
    : own
}

/** Whether `data` has an unfinished run whose first model fits the script, whatever values the script starts with. */
export async function awaitsScript(
  data: string,
  stored: SwarmSettings,
  script: ExternalLearner,
): Promise<boolean> {
  const { kind } = await readRunState(data)
  return kind !== 'finished' && (await readScriptModel(data, script, stored.firstModel)) !== undefined
}
