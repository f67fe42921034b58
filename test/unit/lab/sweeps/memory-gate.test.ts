import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { type Admission, MemoryGate } from '../../../../src/lab/sweeps/memory-gate.ts'

test('no more runs start than the cores allow, and memory is not blamed', async () => {
  const gate = new MemoryGate(1000, () => assert.fail('memory suffices'), 2)
  const admitted: Admission[] = []
  for (let run = 0; run < 4; run++)
    void gate.enter().then((admission) => {
      admitted.push(admission)
      admission.setBytes(1)
    })
  await setImmediate()
  assert.equal(admitted.length, 2)

  admitted[0]?.[Symbol.dispose]()
  await setImmediate()
  assert.equal(admitted.length, 3)
})

for (const [bytes, jobs] of [
  [100, 4],
  [300, 2],
  [5000, 1],
  [undefined, 1],
] as const)
  test(`of four runs of ${bytes} bytes, ${jobs} share 1000 bytes, and the next follows when one ends`, async () => {
    const limits: number[] = []
    const gate = new MemoryGate(1000, (limit) => limits.push(limit))
    const admitted: Admission[] = []
    for (let run = 0; run < 4; run++) void gate.enter().then((admission) => admitted.push(admission))
    await setImmediate()
    assert.equal(admitted.length, 1)

    for (const admission of admitted) {
      admission.setBytes(bytes)
      await setImmediate()
    }
    assert.equal(admitted.length, jobs)
    assert.deepEqual(limits, jobs < 4 ? [jobs] : [])

    admitted[0]?.[Symbol.dispose]()
    await setImmediate()
    assert.equal(admitted.length, Math.min(4, jobs + 1))
  })
