/** What a restarted member does with its saved round, and when it must refuse it. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { positionsPath, writePositions } from '../../../../src/daemon/saved-rounds/positions-file.ts'
import { payloadPath, roundFile } from '../../../../src/daemon/saved-rounds/round-file.ts'
import { ruleStatePath } from '../../../../src/daemon/state/rule-state-file.ts'
import {
  begun,
  commitOf,
  openLocalTensors,
  openStateDirectory,
  readRuleRounds,
  type StateDirectory,
  updateOf,
  writeRuleRounds,
} from './state-directory.ts'

/** A process begins round 5, pays for its training, and dies during it or after it has stored the update. */
async function crash(member: StateDirectory, when: 'in training' | 'with update'): Promise<StateDirectory> {
  const rounds = member.start({ floor: () => 4 })
  await rounds.beginRound(begun(5))
  member.chargeStep()
  if (when === 'with update') await rounds.store([commitOf(5), updateOf(5)])
  return member
}

const crashed = async (t: TestContext, when: Parameters<typeof crash>[1]) =>
  crash(await openStateDirectory(t), when)

async function takeUp(...[member, ...stored]: [StateDirectory, ...Parameters<StateDirectory['restart']>]) {
  const earlier = (await member.restart(...stored)) ?? assert.fail('the round is refused')
  await earlier.takeUp()
  return earlier
}

test('a member goes on with its stored update, which it does not reveal by itself', async (t) => {
  const member = await crashed(t, 'with update')
  const earlier = await takeUp(member, 4, 5)
  const { step, update, senders } = await earlier.resume(undefined)
  assert.deepEqual({ step, update, senders }, { step: 5, update: updateOf(5).bytes, senders: ['present'] })
  assert.deepEqual(member.sent, ['commit 5'])
  assert.deepEqual([earlier.isResent(commitOf(5).tag), earlier.isResent(updateOf(5).tag)], [true, false])
})

test('a round is refused if the member may have signed beyond it', async (t) => {
  const member = await crashed(t, 'with update')
  assert.equal(await member.restart(4, 6), undefined)
  assert.equal(await member.restart(4, 5, { reserved: undefined }), undefined)
  assert.equal(await member.restart(4, 5, { reserved: { floor: 5, changes: 1 } }), undefined)
})

test('a round is refused if its file lacks some of its messages', async (t) => {
  const member = await crashed(t, 'with update')
  const file = roundFile(member.data)
  await file.write({ ...((await file.read()) ?? assert.fail()), since: 6 })
  assert.equal(await member.restart(4, 5), undefined)
})

test('a round of another run or roster is refused', async (t) => {
  const member = await crashed(t, 'with update')
  for (const other of [{ run: 'next' }, { changes: 1 }])
    assert.equal(await member.restart(4, 5, other), undefined)
})

test('a round needs the checkpoint from just before or after it, and the positions of that checkpoint', async (t) => {
  const member = await crashed(t, 'with update')
  const usable: string[] = []
  for (const positionsStep of [3, 4, 5, 6]) {
    await writePositions(member.data, positionsStep, [])
    for (const modelStep of [3, 4, 5, 6])
      if (await member.restart(modelStep, 5)) usable.push(`model ${modelStep}, positions ${positionsStep}`)
  }
  assert.deepEqual(usable, [
    'model 4, positions 4',
    'model 4, positions 5',
    'model 5, positions 5',
    'model 5, positions 6',
  ])
  await rm(positionsPath(member.data))
  assert.equal(await member.restart(4, 5), undefined)
})

test('a round whose update is damaged or lost is refused with a warning', async (t) => {
  const member = await crashed(t, 'with update')
  const earlier = await takeUp(member, 4, 5)
  const path = payloadPath(member.data, updateOf(5).tag)
  await writeFile(path, updateOf(6).bytes)
  await assert.rejects(earlier.resume(undefined), { code: 'DAEMON_FILE_DAMAGED' })
  assert.equal(await member.restart(4, 5), undefined)
  await rm(path)
  assert.equal(await member.restart(4, 5), undefined)
  assert.equal(member.warnings.filter((line) => line.includes('DAEMON_ROUND_NOT_RESUMED')).length, 2)
})

test('a member sends nothing again in a step that is not reserved under this roster', async (t) => {
  const member = await crashed(t, 'with update')
  const earlier = await takeUp(member, 4, 4)
  await earlier.resume(6)
  assert.deepEqual([earlier.hasUpdate, member.sent], [true, []])

  const rounds = member.start({ changes: 1 })
  await rounds.beginRound(begun(5))
  await rounds.store([commitOf(5), updateOf(5)])
  await takeUp(member, 4, 5, { changes: 1 })
  assert.deepEqual(member.sent, [])
})

test('the update of a round that the others have ended is revealed, and not used again', async (t) => {
  const member = await crashed(t, 'with update')
  const { update, missedUntil } = await (await takeUp(member, 4, 5)).resume(6)
  assert.deepEqual([update, missedUntil, member.sent], [undefined, 6, ['commit 5', 'update 5']])
})

test("a member that combines a round again gets the rule's state from before it", async (t) => {
  const member = await openStateDirectory(t)
  await writeRuleRounds(member.data, 4)
  await crash(member, 'with update')
  await writeRuleRounds(member.data, 5)
  await takeUp(member, 4, 5)
  assert.equal(await readRuleRounds(member.data), 4)
})

test("the rule's state stays if the checkpoint has the round, or if the earlier state is damaged", async (t) => {
  const member = await openStateDirectory(t)
  await writeRuleRounds(member.data, 4)
  await crash(member, 'with update')
  await writeRuleRounds(member.data, 5)
  await writePositions(member.data, 5, [])
  await takeUp(member, 5, 5)
  assert.equal(await readRuleRounds(member.data), 5)
  await writeFile(join(member.data, 'medoid-round-rule.safetensors'), 'damaged')
  await takeUp(member, 4, 5)
  assert.equal(await readRuleRounds(member.data), 5)
})

test("a member that repeats round 1 removes the rule's state of that round", async (t) => {
  const member = await openStateDirectory(t)
  await member.start().beginRound(begun(1))
  await writeRuleRounds(member.data, 1)
  await takeUp(member, 0, 0)
  assert.equal(existsSync(ruleStatePath(member.data)), false)
})

for (const [when, trainings] of [
  ['in training', 4],
  ['with update', 5],
] as const)
  test(`after a crash ${when}, the local tensors have ${trainings} trainings`, async (t) => {
    const member = await openStateDirectory(t)
    const local = await openLocalTensors(member.data)
    await local.write(4)
    await crash(member, when)
    await local.write(5)
    await takeUp(member, 4, 4)
    assert.equal(await local.read(), trainings)
  })

test('a private member need not pay twice for a training that has never left it', async (t) => {
  const member = await crashed(t, 'in training')
  const withheld = member.withheld()
  await takeUp(member, 4, 4, { withheld })
  assert.deepEqual([withheld.takePrepaid(1), withheld.takePrepaid(1)], [true, false])
})

test('a private member that finds its update removes the mark before it sends, or a backup would train for free', async (t) => {
  const member = await openStateDirectory(t)
  await member.withheld().begin(5)
  member.chargeStep()
  // The process has died between the write of its update and the removal of the mark.
  const rounds = member.start({ withheld: undefined })
  await rounds.beginRound(begun(5))
  await rounds.store([commitOf(5), updateOf(5)])
  assert.equal(await member.isPrepaid(5), true)

  const withheld = member.withheld()
  const release = withheld.release.bind(withheld)
  withheld.release = () => release().then(() => void member.sent.push('released'))
  await takeUp(member, 4, 5, { withheld })
  assert.deepEqual([await member.isPrepaid(5), member.sent], [false, ['released', 'commit 5']])
})
