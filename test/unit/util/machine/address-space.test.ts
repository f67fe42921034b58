import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Arena } from '../../../../src/gar/threads/arena.ts'
import {
  addressSpaceOptions,
  affordableThreads,
  parseAddressSpaceLimit,
  requireAddressSpace,
  wasmMemoryBytes,
} from '../../../../src/util/machine/address-space.ts'

const gibibyte = 2 ** 30
const none = Number.POSITIVE_INFINITY

test('the soft limit counts', () => {
  const limitOf = (soft: string) =>
    parseAddressSpaceLimit(`Max data size   5   5   bytes\nMax address space   ${soft}   unlimited   bytes\n`)
  assert.deepEqual([limitOf('1024'), limitOf('unlimited'), parseAddressSpaceLimit('')], [1024, none, none])
})

test('without a limit, Node.js gets no option, and memories and pools keep their size', () => {
  assert.deepEqual(addressSpaceOptions(none), [])
  assert.deepEqual([wasmMemoryBytes([]), affordableThreads(none)], [4 * gibibyte, none])
})

test('memories and pools get a share of the limit', () => {
  const limits = [16 * gibibyte, 1024 * gibibyte]
  const sizes = limits.map((limit) => wasmMemoryBytes(addressSpaceOptions(limit)))
  assert.deepEqual(sizes, [gibibyte, 4 * gibibyte])
  assert.deepEqual([gibibyte, ...limits].map(affordableThreads), [1, 4, 256])
})

test('a small memory still has room for vectors', () => {
  const arena = new Arena({ maxPages: 64, sparePages: 4096 })
  arena.allocate(2 ** 20)
  assert.throws(() => arena.allocate(2 ** 21), { code: 'AGGREGATOR_MEMORY_FULL' })
})

test('the error names the value for ulimit', () => {
  requireAddressSpace(gibibyte, gibibyte)
  assert.throws(
    () => requireAddressSpace(2 * gibibyte, gibibyte),
    /MACHINE_TOO_LITTLE_ADDRESS_SPACE: .*ulimit -v 2097152 or more/,
  )
})
