import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freeBytes } from '../../../../src/util/machine/disk-space.ts'

test('free blocks have the size frsize, and bsize only if Node.js does not tell that', () => {
  assert.equal(freeBytes({ bavail: 10, bsize: 2 ** 20, frsize: 4096 }), 40_960)
  assert.equal(freeBytes({ bavail: 10, bsize: 512 }), 5120)
})
