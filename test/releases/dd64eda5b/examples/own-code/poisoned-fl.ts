/**
 * After PoisonedFL (CVPR 2025), from a description: push each weight the same way in all rounds, so that small pushes
 * add up. It needs no honest update. The original adapts every 50 rounds, which is longer than a default run.
 *
 *     medoid rehearse --swarm swarm.yaml --attack ./examples/own-code/poisoned-fl.ts
 */
import type { AttackFactory } from 'medoid/protocol'
import { seededRandom } from 'medoid/protocol'

/** The push starts at this multiple of the model's last step. */
const firstScale = 8
/** If the model has not followed for `checkEvery` rounds, the scale shrinks by `shrink`, down to `leastScale`. */
const [checkEvery, shrink, leastScale] = [4, 0.7, 0.5]
/** The 99 % quantile of the normal distribution. */
const significant = 2.33

export const attack: AttackFactory = () => {
  // All attackers draw the same signs.
  const random = seededRandom(1, 'signs')
  let scale = firstScale
  let past: { signs: Float32Array; previous: Float32Array; checked: Float32Array } | undefined
  return ({ phase, round, model, own }) => {
    if (phase !== 'gradient') return own
    past ??= { signs: model.map(() => (random.uniform() < 0.5 ? -1 : 1)), previous: model, checked: model }
    const { signs, previous, checked } = past
    if (round % checkEvery === 0) {
      // A sign test: have more weights moved with the push than chance explains?
      const lead = signs.reduce(
        (sum, sign, k) => sum + sign * Math.sign((checked[k] ?? 0) - (model[k] ?? 0)),
        0,
      )
      if (lead < significant * Math.sqrt(signs.length)) scale = Math.max(leastScale, shrink * scale)
      past.checked = model
    }
    past.previous = model
    return signs.map((sign, k) => scale * sign * Math.abs((model[k] ?? 0) - (previous[k] ?? 0)))
  }
}
