import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemberOptimiser } from '../../../src/protocols/local-steps/optimiser/member-optimiser.ts'
import { memoryStore } from '../../../src/protocols/local-steps/round-store.ts'
import { parseServerOptimiser } from '../../../src/protocols/parse-optimiser.ts'

/** A member with the model of round 7 catches up with the others' result of `step`. */
async function catchUp(text: string, step: number) {
  const options = { serverOptimiser: parseServerOptimiser(text), steps: 20, f: 0, modelStep: 7 }
  const optimiser = new MemberOptimiser(memoryStore(1, { bits: 4 }), { trainedNormOf: () => 1 }, options)
  const round = { before: Float32Array.of(0), after: Float32Array.of(1), received: ['a'] }
  const [weight] = await optimiser.catchUp(step, round)
  return { isOptimised: weight !== 1, hasState: optimiser.report().optimiserState !== undefined }
}

for (const text of ['nesterov', 'adam'])
  test(`one missed round enters ${text}, and several missed rounds do not`, async () => {
    assert.deepEqual(await catchUp(text, 8), { isOptimised: true, hasState: true })
    assert.deepEqual(await catchUp(text, 9), { isOptimised: false, hasState: false })
  })
