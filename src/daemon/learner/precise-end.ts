/**
 * Removes the noise of rotated signs from a run that ends early. Nobody knew that its last round was the last, and a script
 * that has left its loop cannot train again. So each member keeps the model that its script has last proposed. In the
 * step that closes the run, it sends the way from the swarm's model to that one, with the bits of a last step.
 */
import { subtractFrom } from '../../gar/threads/stored-passes.ts'
import type { Step } from '../../messaging/mesh.ts'
import { type Learner, wrapLearner } from '../../model/learner.ts'
import { withPauses } from '../../util/block-pass.ts'

export interface PreciseEnd {
  /** Trains as usual. */
  readonly learner: Learner
  /** Returns the learner for the step that closes a run with the last round `end`. */
  readonly closingLearner: (end: Step) => Learner
}

/** @param script subtracts a direction from its model, without a learning rate */
export function withPreciseEnd(script: Learner, buffers = 0): PreciseEnd {
  const parameters = script.dimension - buffers
  const proposed = new Float32Array(script.dimension)
  let proposedIn: Step | undefined
  let loads = 0
  const subtractFromModel = async (vector: Float32Array, into: Float32Array) =>
    withPauses(subtractFrom.run({ minuend: await script.parameters(into), vector, into }))

  const learner = wrapLearner(script, {
    async gradient(options) {
      const loadsBefore = loads
      const gradient = await script.gradient(options)
      // A script that has left or is late proposes nothing. After a load, the gradient belongs to another model.
      if (loads !== loadsBefore || gradient.every((value) => value === 0)) return gradient

      proposedIn = undefined
      await subtractFromModel(gradient, proposed)
      if (loads === loadsBefore) proposedIn = options.step
      return gradient
    },
    load(model, options) {
      loads++
      return script.load(model, options)
    },
  })

  const closingLearner = (end: Step) =>
    wrapLearner(learner, {
      async gradient() {
        // Scripts that leave their loops at the start of a round make that round the last. An older model is outdated.
        if (proposedIn === undefined || proposedIn < end - 1) return new Float32Array(script.dimension)

        const way = new Float32Array(script.dimension)
        await subtractFromModel(proposed, way)
        return way.fill(0, parameters)
      },
    })
  return { learner, closingLearner }
}
