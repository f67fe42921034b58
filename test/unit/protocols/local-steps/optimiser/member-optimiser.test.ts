import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemberOptimiser } from '../../../../../src/protocols/local-steps/optimiser/member-optimiser.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { parseServerOptimiser } from '../../../../../src/protocols/parse-optimiser.ts'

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

test('momentum leads by at most 2 S b / (1 - b), whatever the results of the rule are', async () => {
  // src/agreement/PROOFS.md, "With a server optimiser": S = 1 and b = 0.5 give 2.
  const largestLead = async (result: number) => {
    const optimiser = new MemberOptimiser(
      memoryStore(1, { bits: 4, hasTrainedNorm: true }),
      { trainedNormOf: (peer) => (peer === 'attacker' ? 1e9 : 1) },
      { serverOptimiser: parseServerOptimiser('nesterov:momentum=0.5,decay=0'), steps: 30, f: 1 },
    )
    const round = { before: Float32Array.of(0), received: ['a', 'b', 'attacker'] }
    let largest = 0
    for (let step = 1; step <= 30; step++) {
      const [weight = Number.NaN] = await optimiser.apply(step, round, Float32Array.of(result))
      largest = Math.max(largest, weight - result)
    }
    return largest
  }
  // A result of 2 S reaches the bound over many rounds. One of 2 S / (1 - b) reaches it at once, from no lead.
  for (const result of [2, 4]) assert.ok(Math.abs((await largestLead(result)) - 2) < 1e-4, `${result}`)
  assert.equal(await largestLead(3), 1.5)
  assert.equal(await largestLead(4.5), 0)
})
