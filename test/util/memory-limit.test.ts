import assert from 'node:assert/strict'
import { totalmem } from 'node:os'
import { test } from 'node:test'
import { memoryLimit } from '../../src/util/memory-limit.ts'

test("a container's limit counts if it is below the machine's memory", (t) => {
  const constrained = t.mock.method(process, 'constrainedMemory')
  const limits = [2 ** 28, 0, 2 ** 64].map((bytes) => {
    constrained.mock.mockImplementation(() => bytes)
    return memoryLimit()
  })
  assert.deepEqual(limits, [2 ** 28, totalmem(), totalmem()])
})
