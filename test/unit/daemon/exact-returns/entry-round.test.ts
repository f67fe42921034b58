import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseEntryRound, type EntryOptions } from '../../../../src/daemon/exact-returns/entry-round.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { answered, failed } from '../../../../src/peer/membership/json-call.ts'

interface Scene extends Partial<EntryOptions> {
  readonly earliest?: number
  readonly yielded?: number
  /** When the member `far` is not connected. */
  readonly awayMs?: readonly [number, number]
  /** When the others complete round 6. */
  readonly doneMs?: number
  readonly fails?: (peer: string, ms: number) => boolean
}

/** The others have completed round 6, and `fast` says that it has fixed its update of round 7. */
function choose({
  yielded = 0,
  awayMs: [fromMs, untilMs] = [0, 0],
  doneMs = 0,
  fails,
  earliest = 7,
  ...changes
}: Scene = {}) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const isConnected = (peer: string) => peer !== 'far' || clock.now() < fromMs || clock.now() >= untilMs
  const answerOf = (peer: string) => ({
    model: { step: clock.now() < doneMs ? 5 : 6, digest: 'a' },
    unawareStep: peer === 'fast' ? 7 : 6,
  })
  const options: EntryOptions = {
    ...{ self: 'self', trainers: ['self', 'fast', 'slow', 'far'], f: 1, quorum: 3, steps: 20 },
    ...{ graceMs: 2_500, settlingMs: 30_000, clock, isConnected },
    rules: { reached: 6, maySkipAlone: () => true },
    isActive: () => true,
    firstStepOf: (peer) => Number(isConnected(peer)),
    ask: async (peer) =>
      isConnected(peer) && !fails?.(peer, clock.now()) ? answered(answerOf(peer)) : failed,
    ...changes,
  }
  const { signal } = new AbortController()
  return virtual.until(chooseEntryRound({ earliest, yielded, enter() {}, signal }, options))
}

test('a member lets one round pass for an update that is already fixed, and no second one', async () => {
  assert.equal(await choose(), undefined)
  assert.equal(await choose({ yielded: 1 }), 7)
})

test('a member lets a second round pass if an honest member has fixed its update, and no third one', async () => {
  const ask = async () => answered({ model: { step: 6, digest: 'a' }, unawareStep: 7 })
  assert.equal(await choose({ ask, yielded: 1 }), undefined)
  assert.equal(await choose({ ask, yielded: 2 }), 7)
})

test('a liar cannot make a member yield while all resume together', async () => {
  assert.equal(await choose({ firstStepOf: () => 7 }), 7)
})

test('a member takes a round that needs it, but not because a connection is a little late', async () => {
  assert.equal(await choose({ awayMs: [0, Number.POSITIVE_INFINITY] }), 7)
  assert.equal(await choose({ awayMs: [0, 3_000] }), undefined)
})

test('a connection that breaks for a moment does not end the wait for the model', async () => {
  assert.equal(await choose({ awayMs: [20_000, 35_000], doneMs: 60_000 }), undefined)
})

test('failed calls do not pass for members that are not training', async () => {
  assert.equal(await choose({ earliest: 3, yielded: 2, fails: (_, ms) => ms < 60_000 }), 7)
})

test('a member whose calls always fail does not hold up a return', async () => {
  for (const doneMs of [0, Number.POSITIVE_INFINITY])
    assert.equal(await choose({ doneMs, fails: (peer) => peer === 'fast' }), 7)
})
