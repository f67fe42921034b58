import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maxStretch } from '../../../../src/messaging/deadlines/patience.ts'
import { never, play, type Rounds } from '../timed-rounds.ts'

const second = 1000
const early = () => 0
const slowMember = (factor: number) => (member: number) => (member === 2 ? factor : 1) * 6 * second

/** Checks that member 2 is shut out without the setting, and never with it. */
async function assertProtected(rounds: Rounds): Promise<void> {
  const isMissed = async (waitForSlow: boolean) =>
    (await play({ ...rounds, waitForSlow })).missing.includes(2)
  assert.deepEqual([await isMissed(false), await isMissed(true)], [true, false])
}

test('an attacker that is early from the first round on shuts out no slow machine', async () => {
  for (const factor of [6, 100])
    await assertProtected({ rounds: 12, computeMs: slowMember(factor), lagMs: early })
})

test('an attacker that turns early shuts out no slow machine', async () => {
  const lagMs = (round: number) => (round > 5 ? early() : 30 * second)
  await assertProtected({ rounds: 12, computeMs: slowMember(6), lagMs })
})

test('a peer that an attacker has let go before the others still waits for a slow one', async () => {
  const heldMs = (member: number, round: number) => (member > 0 && round === 4 ? 200 * second : 0)
  const computeMs = (member: number, round: number) => heldMs(member, round) + slowMember(10)(member)
  await assertProtected({ rounds: 6, computeMs, lagMs: early })
})

test('an early attacker shuts out no slow link, even on a slow machine', async () => {
  const transferMs = (member: number) => (member === 2 ? 60 * second : 0)
  for (const factor of [1, 50])
    await assertProtected({ rounds: 12, computeMs: slowMember(factor), transferMs, lagMs: early })
})

test('an attacker that is ever slower costs at most the bound, and is named', async () => {
  const lagMs = (round: number) => 60 * second * round
  for (const rounds of [1, 2, 6]) {
    const { ms, named, missing } = await play({
      rounds,
      waitForSlow: true,
      computeMs: () => second,
      lagMs,
    })
    assert.ok(ms < 10 * second + rounds * (maxStretch + 6) * second, `${ms} ms`)
    assert.deepEqual([named, missing.filter((member) => member !== 3)], [[3], []])
  }
})

test('a slow member that hangs costs about four of its rounds, and then little', async () => {
  const lagMs = (round: number) => (round > 3 ? never : 50 * second)
  const msOf = async (rounds: number) =>
    (await play({ rounds, waitForSlow: true, computeMs: () => 10 * second, lagMs })).ms
  const [before, hung, later] = [await msOf(3), await msOf(4), await msOf(30)]
  assert.ok(hung - before > 3 * 60 * second && hung - before < 4.5 * 60 * second, `${hung - before} ms`)
  assert.ok(later - hung < 26 * 30 * second, `${later - hung} ms`)
})

test('the setting changes nothing if all members are equally fast, or under a fixed deadline', async () => {
  for (const rounds of [
    { rounds: 5, computeMs: () => second },
    { rounds: 5, computeMs: () => second, deadlineMs: 5000, lagMs: () => never },
  ])
    assert.deepEqual(await play({ ...rounds, waitForSlow: true }), await play(rounds))
})

test('a huge size that cannot explain a wait is named without the setting too, and a large site is not', async () => {
  const rounds = { rounds: 2, computeMs: () => second, lagMs: () => 25 * second }
  assert.deepEqual((await play({ ...rounds, sizes: [100, 100, 100, 4e9] })).named, [3])
  assert.deepEqual((await play({ ...rounds, sizes: [100, 100, 100, 3000] })).named, [])
})
