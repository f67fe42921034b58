/** The order in which a member writes its round, so that the files fit together after a crash at any moment. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readdir } from 'node:fs/promises'
import { test } from 'node:test'
import { openPositions } from '../../../../src/daemon/saved-rounds/positions-file.ts'
import { payloadPath, readPayload, roundFile } from '../../../../src/daemon/saved-rounds/round-file.ts'
import type { SavedRounds } from '../../../../src/daemon/saved-rounds/saved-rounds.ts'
import { begun, commitOf, openStateDirectory, updateOf } from './state-directory.ts'

const savedFiles = async (data: string) =>
  (await readdir(data)).filter((name) => name.startsWith('medoid-round'))

async function storedTags(data: string): Promise<string[] | undefined> {
  return (await roundFile(data).read())?.messages.map(({ tag }) => `${tag.kind} ${tag.step}`)
}

async function playRound(rounds: SavedRounds, step: number, train = () => {}): Promise<void> {
  await rounds.beginRound(begun(step))
  train()
  await rounds.store([commitOf(step), updateOf(step)])
  await rounds.endExchange(begun(step))
}

function manualClock() {
  const clock = { time: 0, now: () => clock.time, sleep: () => new Promise<void>(() => {}) }
  return Object.assign(clock, { hold: <T>(work: Promise<T>) => work })
}

test("the positions are written before the checkpoint, and both before the round's file", async (t) => {
  const { data, start } = await openStateDirectory(t)
  const seen: unknown[] = []
  const saveModel = async () => void seen.push((await openPositions(data))?.step, await storedTags(data))
  await start({ saveModel }).beginRound(begun(5))
  assert.deepEqual([seen, await storedTags(data)], [[4, undefined], []])
})

test('a round is not saved from a model that is not the result of the round before', async (t) => {
  const { data, start } = await openStateDirectory(t)
  await playRound(start({ hasModelOf: () => false }), 5)
  await playRound(start({ steps: 4 }), 5)
  assert.deepEqual(await savedFiles(data), [])
})

test('a stored message is never replaced, and the floor covers it', async (t) => {
  const { data, start } = await openStateDirectory(t)
  const rounds = start({ floor: () => 4 })
  await rounds.beginRound(begun(5))
  await rounds.store([commitOf(5)])
  await rounds.store([{ ...commitOf(5), bytes: Uint8Array.of(9) }])
  const { floor, messages } = (await roundFile(data).read()) ?? assert.fail()
  assert.deepEqual([floor, messages.map(({ payload }) => payload)], [5, [btoa('\x05')]])
})

test('the file keeps the messages of the round before, which others may lack, and no older ones', async (t) => {
  const { data, start } = await openStateDirectory(t)
  const clock = manualClock()
  const rounds = start({ clock })
  for (const step of [5, 6, 7])
    await playRound(rounds, step, () => {
      clock.time += 60_000
    })
  assert.deepEqual(await storedTags(data), ['commit 6', 'update 6', 'commit 7', 'update 7'])
  assert.equal((await roundFile(data).read())?.since, 6)
  assert.equal(existsSync(payloadPath(data, updateOf(5).tag)), false)
  assert.equal((await openPositions(data))?.step, 7)
})

test("a private member's training stays prepaid until its update is on disk, and no longer", async (t) => {
  const member = await openStateDirectory(t)
  const withheld = member.withheld()
  const release = withheld.release.bind(withheld)
  const storedAtRelease: unknown[] = []
  withheld.release = async () => {
    storedAtRelease.push(await storedTags(member.data))
    await release()
  }
  const rounds = member.start({ withheld })
  await rounds.beginRound(begun(5))
  member.chargeStep()
  await rounds.store([commitOf(5)])
  assert.equal(await member.isPrepaid(5), true)
  await rounds.store([updateOf(5)])
  assert.deepEqual([await member.isPrepaid(5), storedAtRelease], [false, [['commit 5', 'update 5']]])
})

test('a member that cannot store a message removes its round before it signs, and warns', async (t) => {
  const member = await openStateDirectory(t)
  let isFull = false
  const rounds = member.start({ floor: () => (isFull ? assert.fail('the disk is full') : 4) })
  await rounds.beginRound(begun(5))
  member.chargeStep()
  isFull = true
  await rounds.store([commitOf(5), updateOf(5)])
  assert.deepEqual([await savedFiles(member.data), rounds.isSaving], [[], false])
  assert.equal(await member.isPrepaid(5), false)
  assert.match(member.warnings.join(), /DAEMON_ROUND_NOT_SAVED/)
})

test('a member that can neither store a message nor remove its round must not sign', async (t) => {
  const { data, start } = await openStateDirectory(t)
  const rounds = start()
  await rounds.beginRound(begun(5))
  await mkdir(payloadPath(data, updateOf(5).tag))
  await assert.rejects(rounds.store([updateOf(5)]), { code: 'DAEMON_CANNOT_RECORD' })
})

test('a discarded round is gone, and is not saved again without the messages that were signed in it', async (t) => {
  const { data, start } = await openStateDirectory(t)
  const rounds = start()
  await playRound(rounds, 5)
  await rounds.discard()
  await rounds.beginRound(begun(5))
  assert.deepEqual(await savedFiles(data), [])
})

// A process saves its first round, so round 6 follows a saved round, and round 7 an unsaved one.
for (const step of [6, 7])
  test(`a stop in the short round ${step} also saves the round before, which others may lack`, async (t) => {
    const { data, start } = await openStateDirectory(t)
    const rounds = start()
    const update = updateOf(step - 1)
    if (step === 7) await playRound(rounds, 5)
    await rounds.beginRound(begun(step - 1))
    await rounds.store([commitOf(step - 1), update])
    await rounds.endExchange(begun(step - 1))
    // The next round reuses this memory.
    update.bytes.fill(0)
    await rounds.beginRound(begun(step))
    assert.deepEqual(await savedFiles(data), [])
    await rounds.save()

    const { since, messages } = (await roundFile(data).read()) ?? assert.fail()
    assert.equal(since, step - 1)
    assert.deepEqual(await Promise.all(messages.map((message) => readPayload(data, message))), [
      commitOf(step - 1).bytes,
      updateOf(step - 1).bytes,
    ])
  })

test('a stop saves nothing of an earlier round that was interrupted', async (t) => {
  const { data, start } = await openStateDirectory(t)
  const rounds = start()
  await playRound(rounds, 5)
  await rounds.beginRound(begun(6))
  await rounds.store([commitOf(6), updateOf(6)])
  await rounds.beginRound(begun(7))
  await rounds.save()
  assert.deepEqual([(await roundFile(data).read())?.since, await storedTags(data)], [7, []])
})
