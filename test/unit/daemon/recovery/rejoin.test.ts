import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rejoin, type StateTransfer } from '../../../../src/daemon/recovery/rejoin.ts'
import { keeping } from '../../../../src/daemon/recovery/resume-model.ts'

const modelOf = (step: number) => ({ step, parameters: Float32Array.of(step) })

/** The others are in round 6, and complete another one during each download that fails. */
async function rejoinAfter(failures: number) {
  const { signal } = new AbortController()
  const announced: number[] = []
  let failed = 0
  const transfer: StateTransfer = async (own, { wantedStep, mayAskAgain }) => {
    if (failed === failures || !mayAskAgain) return keeping(modelOf(wantedStep))
    failed += 1
    return { ...keeping(own), isSuperseded: true }
  }
  const start = await rejoin(
    modelOf(2),
    {
      entry: { earliest: 3, yielded: 0, enter() {}, signal },
      hasMissedRound: true,
      isPatient: () => false,
      onMissing() {},
      onRound: (step) => announced.push(step),
      signal,
    },
    { steps: 100, transfer, chooseRound: async () => 6 + failed },
  )
  return { ...start, announced }
}

test('a member whose download the others have overtaken enters a later round, with the model of that round', async () => {
  const { step, model, announced } = await rejoinAfter(1)
  assert.deepEqual({ step, model, announced }, { step: 7, model: modelOf(6), announced: [6, 7] })
})

test('an attacker that withholds every attested model makes a member choose at most three rounds', async () => {
  assert.deepEqual((await rejoinAfter(50)).announced, [6, 7, 8])
})
