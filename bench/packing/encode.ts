/**
 * For updates.py: encodes each site's updates as a daemon does, and writes them to files. The simulator would keep n
 * models for each of the n sites, which is too much for these models. So the sites share one model here.
 *
 * Python first sends the initial model. In each round it sends all trained models, and receives the next model.
 */
import { writeFileSync } from 'node:fs'
import { asInRounds } from '../../src/protocols/local-steps/round-rule.ts'
import { memoryStore } from '../../src/protocols/local-steps/round-store.ts'
import { errorFeedback } from '../../src/protocols/local-steps/updates/error-feedback.ts'
import { encodeUpdate, positionAt, updateFormatOf } from '../../src/protocols/local-steps/updates/updates.ts'
import { combineFor } from '../../src/protocols/run-options.ts'
import { subtract } from '../../src/protocols/vectors.ts'
import { loadVector } from '../../src/util/stored-data.ts'
import { initSwarm } from '../../test/harness/init-swarm.ts'
import { receiveVector, sendVector } from '../fedavg/pipe.ts'

const { rounds, path, ...shape } = JSON.parse(process.argv[2] ?? '')
const plan = { ...initSwarm().plan, ...shape }
const format = updateFormatOf(4, plan)
const combine = combineFor(plan)
let model = await receiveVector(plan.dimension)
const position = positionAt(model)
const sites = Array.from({ length: plan.n }, () => ({
  position,
  // The run is longer than the part that is measured, because its last round would have smaller scales.
  feedbackFor: errorFeedback(memoryStore(plan.dimension, format), { ...plan, steps: rounds + 1 }),
}))
for (let round = 1; round <= rounds; round++) {
  const differences: Float32Array[] = []
  for (const [index, site] of sites.entries()) {
    const trained = await receiveVector(plan.dimension)
    const sent = encodeUpdate(site.position, trained, format, site.feedbackFor(round, model))
    if (sent === undefined) throw new RangeError(`Site ${index} has no finite update in round ${round}.`)
    writeFileSync(`${path}${index}`, sent.payload)
    site.position = sent.moved
    differences.push(subtract(model, loadVector(sent.moved.vector)))
  }
  model = subtract(model, await combine(asInRounds(plan), differences, plan.f))
  sendVector(model)
}
