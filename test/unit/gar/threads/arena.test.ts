import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { Arena, alignment, FreeList } from '../../../../src/gar/threads/arena.ts'

const pageBytes = 2 ** 16

test('blocks are aligned, do not overlap, and keep their contents while the memory grows', () => {
  fc.assert(
    fc.property(
      fc.array(fc.record({ floats: fc.integer({ min: 1, max: 100_000 }), release: fc.boolean() }), {
        maxLength: 40,
      }),
      (wanted) => {
        const arena = new Arena()
        const kept: Float32Array[] = []
        for (const [mark, { floats, release }] of wanted.entries()) {
          const address = arena.allocate(floats * 4)
          assert.equal(address % alignment, 0)
          const view = arena.floats(address, floats).fill(mark)
          if (release) arena.release(address)
          else kept.push(view)
        }
        for (const view of kept) assert.ok(view.every((value) => value === view[0]))
        assert.equal(new Set(kept.map((view) => view[0])).size, kept.length)
        assert.ok(kept.every((view) => arena.blockOf(view) === view.byteOffset))
        for (const view of kept) arena.release(view.byteOffset)
        assert.equal(arena.usedBytes, 0)
      },
    ),
    { numRuns: 30 },
  )
})

test('views from before the memory grew still refer to the same memory', () => {
  const arena = new Arena()
  const address = arena.allocate(64)
  const before = arena.floats(address, 16)
  const { buffer } = arena.memory
  arena.allocate(100 * pageBytes)
  assert.notEqual(arena.memory.buffer, buffer)
  const after = arena.floats(address, 16)
  after[3] = 7
  assert.equal(before[3], 7)
  assert.ok(arena.contains(before) && arena.contains(after))
  assert.ok(!arena.contains(new Float32Array(4)))
})

test('released memory is reused before the memory grows', () => {
  const arena = new Arena()
  arena.release(arena.allocate(3 * pageBytes))
  const { byteLength } = arena.memory.buffer
  for (let i = 0; i < 100; i++) arena.release(arena.allocate(100 * pageBytes))
  assert.equal(arena.memory.buffer.byteLength, byteLength)
})

test('memory that others add by growing is not allocated', () => {
  const arena = new Arena()
  const first = arena.allocate(pageBytes / 2)
  const theirs = arena.memory.grow(3) * pageBytes
  const blocks = Array.from({ length: 8 }, () => arena.allocate(2 ** 23))
  assert.ok(blocks.every((address) => address + 2 ** 23 <= theirs || address >= theirs + 3 * pageBytes))
  assert.equal(new Set([first, ...blocks]).size, 9)
  const view = arena.floats(first, 4)
  arena.memory.grow(1)
  assert.ok(arena.contains(view) && arena.contains(new Float32Array(arena.memory.buffer, first, 4)))
})

test('if the memory is full, the error has the requested and the used size, and existing blocks stay valid', () => {
  const arena = new Arena({ maxPages: 2 })
  const address = arena.allocate(pageBytes)
  const wantedBytes = pageBytes + alignment
  assert.throws(() => arena.allocate(wantedBytes), {
    code: 'AGGREGATOR_MEMORY_FULL',
    problem: { code: 'AGGREGATOR_MEMORY_FULL', wantedBytes, usedBytes: pageBytes },
  })
  arena.release(address)
  assert.ok(arena.allocate(wantedBytes) > 0)
})

test('a block with several users is released when the last of them releases it', () => {
  const arena = new Arena()
  const address = arena.allocate(64)
  const view = arena.floats(address, 16)
  arena.beginUse(address)
  arena.beginUse(address)
  arena.release(address)
  assert.equal(arena.blockOf(view), undefined)
  arena.endUse(address)
  assert.notEqual(arena.allocate(64), address)
  arena.endUse(address)
  assert.equal(arena.allocate(64), address)
})

test('only the start of a block counts as allocated, with at most the length of the block', () => {
  const arena = new Arena()
  const address = arena.allocate(64)
  assert.equal(arena.blockOf(arena.floats(address, 16)), address)
  assert.equal(arena.blockOf(arena.floats(address, 8)), address)
  assert.equal(arena.blockOf(arena.floats(address + 4, 8)), undefined)
  assert.equal(arena.blockOf(arena.floats(address, 17)), undefined)
  assert.equal(arena.blockOf(new Float32Array(16)), undefined)
})

const end = 1000

/** Random sequences of allocations (a size) and releases (the index of an allocated range). */
const steps = fc.array(
  fc.oneof(fc.record({ take: fc.integer({ min: 1, max: 200 }) }), fc.record({ give: fc.nat(20) })),
  { maxLength: 60 },
)

test('allocated ranges never overlap, and after all releases the memory is one free range', () => {
  fc.assert(
    fc.property(steps, (actions) => {
      const list = new FreeList()
      list.give(0, end)
      const taken: { from: number; to: number }[] = []
      for (const action of actions) {
        if ('take' in action) {
          const from = list.take(action.take)
          if (from === undefined) {
            assert.ok(longestGap(taken) < action.take, 'there was room')
            continue
          }
          const to = from + action.take
          assert.ok(from >= 0 && to <= end)
          assert.ok(taken.every((other) => other.to <= from || to <= other.from))
          taken.push({ from, to })
        } else if (taken.length > 0) {
          const [range] = taken.splice(action.give % taken.length, 1)
          if (range) list.give(range.from, range.to)
        }
      }
      for (const { from, to } of taken) list.give(from, to)
      assert.equal(list.take(end), 0)
    }),
  )
})

function longestGap(taken: readonly { from: number; to: number }[]): number {
  const sorted = [...taken, { from: end, to: end }].sort((a, b) => a.from - b.from)
  return Math.max(...sorted.map(({ from }, i) => from - (sorted[i - 1]?.to ?? 0)))
}

test('the first free range that is large enough is used', () => {
  const list = new FreeList()
  list.give(0, 10)
  list.give(20, 100)
  list.give(200, 230)
  assert.equal(list.take(30), 20)
  assert.equal(list.take(10), 0)
  assert.equal(list.take(30), 50)
  assert.equal(list.take(30), 200)
  assert.equal(list.take(30), undefined)
})
