import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OwnBase } from '../../../../../src/protocols/local-steps/returning/own-base.ts'
import type { LocalStepsRun } from '../../../../../src/protocols/local-steps/stages.ts'

/** A process that begins in round 5, while no other member returns. */
function baseOf(options: object, isExact = false): OwnBase {
  return new OwnBase({
    mesh: { self: 'self' },
    store: { format: { isExact } },
    exchange: {},
    timer: { exchange: (work: () => unknown) => work() },
    options: { firstStep: 5, returns: { shouldRebase: async () => false }, ...options },
  } as unknown as LocalStepsRun)
}

test('a new process rebases its updates until a round has used one', async () => {
  const base = baseOf({})
  assert.deepEqual([await base.rebasesIn(5), await base.rebasesIn(6)], [true, true])
  base.noteUsed(6)
  assert.equal(await base.rebasesIn(7), false)
})

test('a member with a saved round rebases only if its own position is outdated', async () => {
  assert.equal(await baseOf({ resumed: { senders: ['self'] } }).rebasesIn(5), false)
  assert.equal(await baseOf({ resumed: { senders: ['other'] } }).rebasesIn(5), true)
})

test('a member does not rebase exact updates', async () => {
  assert.equal(await baseOf({}, true).rebasesIn(5), false)
})
