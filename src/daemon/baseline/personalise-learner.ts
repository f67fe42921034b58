/** Makes the personalised model of a member with a built-in or ONNX model. */
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { onnxName } from '../../model/files/trained-model.ts'
import type { LocalLearner } from '../../model/learner-options.ts'
import { keepForeignModel } from '../state/foreign-files.ts'
import { makeWorkFolder, modelPath } from '../state/state-directory.ts'
import { buildCandidate, type Checkpoints, globalCandidate, type Ingredients } from './blends.ts'
import { chooseEntrant, type Entrant, measureCandidates } from './contest.ts'
import { type LoneMember, testLearner, trainCheckpoints, withLearner } from './lone-learner.ts'
import {
  type OwnModel,
  ownModelOf,
  ownNotes,
  ownOnnxName,
  ownPath,
  type Personalised,
} from './personalised-model.ts'

/** More held-out samples would hardly change the choice. */
const maxHeldOut = 5000

/**
 * Trains without a part of the training samples, chooses on that part, and saves the model.
 *
 * @param baseline the training alone on all samples. With it, a model that is trained alone competes too, and the
 *   chosen training is repeated with all samples
 * @throws MODEL_*, DATA_*, and the reason of `signal`
 */
export async function personaliseLearner(
  member: LoneMember,
  baseline?: { readonly checkpoints: Checkpoints | undefined },
): Promise<Personalised> {
  const { ingredients, entrants, samples } = await measureOnHeldOut(
    member,
    baseline?.checkpoints !== undefined,
  )
  const [global] = entrants as [Entrant]
  const canChoose = entrants.some(({ heldOut }) => !heldOut.hasDiverged)
  const winner = canChoose ? chooseEntrant(entrants, member.metric) : undefined
  const chosen: OwnModel = winner
    ? ownModelOf(member.data, winner, samples)
    : { ...globalCandidate, heldOut: samples, path: ownPath(member.data) }

  return withLearner(member, { from: 'swarm' }, async (learner) => {
    const together = await testLearner(learner)
    const isFineTuned = chosen.from === 'swarm' && chosen.rounds > 0
    const final: Ingredients = baseline
      ? {
          ...ingredients,
          swarm: isFineTuned ? await trainCheckpoints(member, learner, 'swarm') : undefined,
          first: baseline.checkpoints,
        }
      : ingredients
    const model = buildCandidate(chosen, final)
    // If the repeated training has diverged, the swarm's model is the best.
    const { averaged, share, ...choice } = chosen
    const ownModel = model === final.global ? { ...choice, ...globalCandidate } : chosen
    await learner.load(model)
    await saveOwnModel(member, learner, ownModel)
    const heldOut = { together: global.heldOut, best: (winner ?? global).heldOut }
    return { ownModel, heldOut, own: await testLearner(learner), together }
  })
}

/** The swarm has trained on the held-out samples too, which favours its model. */
async function measureOnHeldOut(member: LoneMember, trainsAlone: boolean) {
  const heldOutOf = (learner: LocalLearner) => Math.min(learner.summary.testSamples, maxHeldOut)
  const train = async (learner: LocalLearner, from: OwnModel['from']) =>
    heldOutOf(learner) > 0 ? trainCheckpoints(member, learner, from) : undefined
  const first = trainsAlone
    ? await withLearner(member, { from: 'first', validates: true }, (learner) => train(learner, 'first'))
    : undefined
  return withLearner(member, { from: 'swarm', validates: true }, async (learner) => {
    const samples = heldOutOf(learner)
    const global = await learner.parameters()
    const together = await testLearner(learner, samples)
    const ingredients = {
      layout: learner.summary.layout,
      global,
      swarm: await train(learner, 'swarm'),
      first,
    }
    const entrants = await measureCandidates(ingredients, together, async (model) => {
      await learner.load(model)
      return testLearner(learner, samples)
    })
    return { ingredients, entrants, samples }
  })
}

/** A learner saves under the names of the swarm's files, so it saves to another directory first. */
async function saveOwnModel(
  { data, swarm }: LoneMember,
  learner: LocalLearner,
  own: OwnModel,
): Promise<void> {
  await using aside = await makeWorkFolder(data)
  await learner.save(aside.path, await ownNotes(data, own, swarm.settings.privacy !== undefined))
  await rename(join(aside.path, onnxName), join(data, ownOnnxName))
  await keepForeignModel(data, 'own.safetensors')
  await rename(modelPath(aside.path), own.path)
}
