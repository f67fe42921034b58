import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type PayloadMemory, StepMemory } from '../../../../src/peer/pull/payload.ts'

/** Tracks allocated memory. */
function counting(): PayloadMemory & { readonly out: Set<Uint8Array> } {
  const out = new Set<Uint8Array>()
  return {
    out,
    allocate(byteLength) {
      const memory = new Uint8Array(byteLength)
      out.add(memory)
      return memory
    },
    release(memory) {
      assert.ok(out.delete(memory), 'released once')
    },
  }
}

test('the memory of a step is released once, when the step is forgotten', () => {
  const memory = counting()
  const steps = new StepMemory(memory)
  const [first, second, third] = [steps.allocate(1, 8), steps.allocate(1, 16), steps.allocate(2, 8)]
  steps.forgetBefore(1)
  assert.deepEqual(memory.out, new Set([first, second, third]))
  steps.forgetBefore(2)
  assert.deepEqual(memory.out, new Set([third]))
  assert.deepEqual([steps.isForgotten(1), steps.isForgotten(2)], [true, false])
  steps.forgetBefore(1)
  steps.forgetBefore(3)
  assert.equal(memory.out.size, 0)
})

test('a payload for a forgotten step gets memory from the heap', () => {
  const memory = counting()
  const steps = new StepMemory(memory)
  steps.forgetBefore(5)
  assert.equal(steps.allocate(4, 8).byteLength, 8)
  assert.equal(memory.out.size, 0)
})
