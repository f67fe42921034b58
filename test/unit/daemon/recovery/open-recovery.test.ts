/** What a process makes of the files of an earlier one, and the order in which it writes its own. */
import assert from 'node:assert/strict'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import type { Recovery } from '../../../../src/daemon/recovery/open-recovery.ts'
import type { KeptState } from '../../../../src/daemon/recovery/recovery-inputs.ts'
import { roundFile } from '../../../../src/daemon/saved-rounds/round-file.ts'
import { writeCheckpoint } from '../../../../src/daemon/state/checkpoint.ts'
import {
  checkpointPath,
  readReservation,
  writeReservation,
} from '../../../../src/daemon/state/state-directory.ts'
import { privateRule } from '../../../../src/settings/defaults/private-training.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { isFrozen } from '../../../../src/util/typed-array.ts'
import { begun, commitOf } from '../saved-rounds/state-directory.ts'
import { membershipWith, modelOf, othersHold, run, stopped, swarm, swarmWith } from './stopped-member.ts'

test('a new process finds the saved round, and knows whether the models of its swarm are equal', async (t) => {
  const { open } = await stopped(t)
  const { saved } = (await open()).resuming ?? assert.fail()
  assert.deepEqual([saved?.earlier.step, saved?.areModelsEqual], [5, true])
  const agreement = { ...swarm.settings.agreement, rule: privateRule }
  const { resuming } = await open({
    swarm: resolveSwarm({ defaults: 'plain', ...swarm.settings, agreement }),
  })
  assert.equal(resuming?.saved?.areModelsEqual, false)
})

for (const [who, changes] of [
  ['that has its model from memory', () => ({ kept: { latest: modelOf(4), steps: 10 } })],
  ['that has finished', () => ({ kept: { latest: modelOf(10), steps: 10 } })],
  ['that saves no rounds', () => ({ swarm: swarmWith({ saveEverySteps: 0 }) })],
  ['that attacks', () => ({ isHonest: false })],
  ['whose run has been ended', () => ({ isEnded: true })],
] as const)
  test(`a process ${who} removes the saved round, and cannot train it for free`, async (t) => {
    const { data, open, isPrepaid } = await stopped(t)
    const { rules } = await open(changes())
    assert.deepEqual(
      [rules.isResuming, await roundFile(data).read(), await isPrepaid(5)],
      [false, undefined, false],
    )
  })

test('a process whose floor is beyond its saved round skips all that it has reserved', async (t) => {
  const { data, open } = await stopped(t)
  await writeReservation(data, { run, floor: 6, changes: 0 })
  assert.deepEqual((await open()).rules.start(), { is: 'wait', from: 7, why: 'start' })
})

test('a process that has lost its floor neither resumes nor trains', async (t) => {
  const { data, open } = await stopped(t)
  await writeReservation(data, { run: 'cd'.repeat(16), floor: 4, changes: 0 })
  const { rules } = await open()
  assert.deepEqual([rules.isResuming, rules.isFloorLost], [false, true])
})

test('a message is in the saved round, and its step on disk, when it is signed', async (t) => {
  const { data, resume, events } = await stopped(t)
  const { tag, bytes } = commitOf(5)
  await (await resume()).mesh.publish(tag, bytes)
  assert.deepEqual(events, ['sign with floor 5'])
  assert.deepEqual((await roundFile(data).read())?.messages[0]?.tag, tag)
})

test('a process that cannot write its floor fails, and signs nothing', async (t) => {
  const { data, resume, events } = await stopped(t)
  const { mesh } = await resume()
  await rm(join(data, 'floor.json'))
  await mkdir(join(data, 'floor.json'))
  const { tag, bytes } = commitOf(5)
  await assert.rejects(mesh.publish(tag, bytes), { code: 'DAEMON_CANNOT_RECORD' })
  assert.deepEqual(events, ['fail'])
})

test('the next round begins with the record on disk, and then the checkpoint', async (t) => {
  const { resume, events, checkpointStep } = await stopped(t)
  const { onModel, resuming } = await resume()
  onModel(modelOf(5))
  await resuming?.beginRound(begun(6))
  assert.deepEqual([events, await checkpointStep()], [['flush the record at checkpoint 4'], 5])
})

test('a blend of old and new models is no start for a saved round', async (t) => {
  const { data, resume, checkpointStep } = await stopped(t)
  const { onModel, resuming } = await resume()
  onModel({ ...modelOf(5), isBlend: true })
  await resuming?.beginRound(begun(6))
  assert.deepEqual([await roundFile(data).read(), await checkpointStep()], [undefined, 4])
})

const continues = { swarm: 'ef'.repeat(32), run: 'cd'.repeat(16), step: 3, members: [] }
const continued = { ...swarm, settings: { ...swarm.settings, continues } }
const admittedLater = membershipWith({ changes: [] })

test('a process loads its model from memory, or else the checkpoint, or else keeps the initial one', async (t) => {
  const { data, open, loaded } = await stopped(t)
  assert.equal((await open({ kept: { latest: modelOf(6) } })).savedStep, 6)
  assert.equal((await open()).savedStep, 4)
  await rm(checkpointPath(data))
  assert.equal((await open()).savedStep, 0)
  assert.deepEqual(loaded, [6, 4])
})

test('a process keeps the first and the latest model for the next roster', async (t) => {
  const kept: KeptState = {}
  const { onModel } = await (await stopped(t)).open({ kept })
  assert.deepEqual([kept.firstModel, kept.latest?.step, kept.steps], [modelOf(0).parameters, 4, 10])
  assert.ok(kept.returns)

  onModel(modelOf(5))
  assert.equal(kept.latest?.step, 5)
})

test('a continued run starts from the own result of the earlier one, and otherwise from a download', async (t) => {
  const { data, open, loaded } = await stopped(t)
  const options = { swarm: continued, ...othersHold(modelOf(3, 77)) }

  await writeCheckpoint(data, modelOf(3), { run: continues.run, steps: 3 })
  await open(options)
  await open({ ...options, membership: admittedLater })
  await writeCheckpoint(data, modelOf(2), { run: continues.run, steps: 3 })
  await open(options)
  assert.deepEqual(loaded, [3, 77, 77])
})

test('an added member downloads a model at once only if it has none', async (t) => {
  const { data, open } = await stopped(t)
  const options = { membership: admittedLater, ...othersHold(modelOf(10)) }
  assert.equal((await open(options)).savedStep, 4)

  await rm(checkpointPath(data))
  assert.equal((await open(options)).result?.step, 10)
  assert.equal((await open({ ...options, isEnded: true })).savedStep, 9)
})

test('after a vote to end, a model is final only if it was computed for that end', async (t) => {
  const { data, open } = await stopped(t)
  for (const [step, steps, expected] of [
    [10, 20, 9],
    [4, 20, 4],
    [10, 10, 10],
  ] as const) {
    await writeCheckpoint(data, modelOf(step), { run, steps })
    assert.equal((await open({ isEnded: true })).savedStep, expected)
    assert.equal((await open({ isEnded: true, kept: { latest: modelOf(step), steps } })).savedStep, expected)
  }
})

test('a finished member repeats the last step after a change of the roster, but not after a restart', async (t) => {
  const { data, open } = await stopped(t)
  const latest = modelOf(10)
  await writeCheckpoint(data, latest, { run, steps: 10 })
  assert.equal((await open()).result, undefined)

  const { result, rules, resuming } = await open({ changes: 1, kept: { latest, steps: 10 } })
  assert.deepEqual([result, isFrozen(latest.parameters), resuming], [latest, true, undefined])
  assert.deepEqual(rules.start(), { is: 'wait', from: 10, why: 'start' })
})

test('a missing floor is a loss only if training has begun', async (t) => {
  const { data, open, warnings } = await stopped(t)
  await rm(join(data, 'floor.json'))
  const { rules } = await open({ membership: membershipWith({ hasBegun: false }) })
  assert.deepEqual([rules.isFloorLost, warnings], [false, []])

  await open()
  assert.match(warnings.join(), /DAEMON_LOST_FLOOR/)
})

test('the start of training is recorded only once a floor is on disk', async (t) => {
  const { data, open } = await stopped(t)
  const { reserve } =
    (await open({ membership: membershipWith({ hasBegun: false }) })).resuming ?? assert.fail()
  const stored = async () => JSON.parse(await readFile(join(data, 'swarm.json'), 'utf8'))

  await rm(join(data, 'floor.json'))
  await mkdir(join(data, 'floor.json'))
  await assert.rejects(reserve(5), { code: 'DAEMON_CANNOT_RECORD' })
  await assert.rejects(stored(), { code: 'ENOENT' })

  await rm(join(data, 'floor.json'), { recursive: true })
  await reserve(5)
  assert.equal((await stored()).hasBegun, true)
})

test('a new roster repeats reserved steps, but never lowers the floor on disk', async (t) => {
  const { data, open } = await stopped(t)
  await writeReservation(data, { run, floor: 8, changes: 0 })
  const { rules, resuming } = await open({ changes: 1 })
  assert.deepEqual(rules.start(), { is: 'wait', from: 5, why: 'start' })

  await resuming?.reserve(5)
  assert.deepEqual(await readReservation(data, run), { run, floor: 8, changes: 1 })
})

test('a roster ends only when its last reservation is written', async (t) => {
  const { open, lifetime, events } = await stopped(t)
  const reserving = (await open()).resuming?.reserve(6).then(() => events.push('reserved'))
  await lifetime.cleanup.run()
  events.push('ended')
  await reserving
  assert.deepEqual(events, ['reserved', 'ended'])
})

test('the record is flushed before a checkpoint only while a round is saved', async (t) => {
  const { open, events } = await stopped(t)
  const { save, resuming } = await open()
  await save()
  assert.equal(events.length, 1)

  await resuming?.discard()
  await save()
  assert.equal(events.length, 1)
})

async function takeOthersModel({ transfer, latestModel, onModel }: Recovery, signal: AbortSignal) {
  const { model } = await transfer(latestModel(), {
    wantedStep: 6,
    isPatient: () => true,
    onMissing() {},
    signal,
  })
  onModel(model)
}

for (const [which, model, expected] of [
  ['a newer model replaces', modelOf(6), 6],
  ['another model of the same step replaces', modelOf(4, 77), 77],
  ['an older model leaves', modelOf(3), 4],
  ['the final model leaves', modelOf(10), 4],
] as const)
  test(`the transfer of ${which} the checkpoint`, async (t) => {
    const { open, checkpoint } = await stopped(t)
    const recovery = await open(othersHold(model))
    await takeOthersModel(recovery, t.signal)
    assert.deepEqual(recovery.latestModel(), model)

    await recovery.saveTransferred?.()
    assert.equal((await checkpoint())?.parameters[0], expected)
  })

test('a saved round begins with the transferred model on disk, even if the checkpoint has its step', async (t) => {
  const { open, checkpoint } = await stopped(t)
  const kept: KeptState = {}
  const recovery = await open({ kept, changes: 1, ...othersHold(modelOf(4, 77)) })
  await takeOthersModel(recovery, t.signal)
  await recovery.resuming?.beginRound(begun(5))
  assert.deepEqual([(await checkpoint())?.parameters[0], kept.hasUnsavedTransfer], [77, false])
})

const learn = (saveEverySteps: number) =>
  resolveSwarm({
    defaults: 'plain',
    n: 4,
    f: 1,
    model: 8,
    training: { steps: 10 },
    agreement: { protocol: 'learn' },
    saveEverySteps,
  })

test('LEARN saves a long step, unless its model is a blend or saving is off', async (t) => {
  const { open, time, checkpointStep } = await stopped(t)
  const takeStep = async ({ onModel, saveLongStep }: Recovery, model: StepModel, ms: number) => {
    time.ms += ms
    onModel(model)
    await saveLongStep?.()
    return checkpointStep()
  }

  const recovery = await open({ swarm: learn(100), ...othersHold(modelOf(6)) })
  assert.equal(await takeStep(recovery, modelOf(5), 60_000), 5)
  assert.equal(await takeStep(recovery, modelOf(6), 1), 5)

  time.ms += 60_000
  await takeOthersModel(recovery, t.signal)
  assert.equal(await takeStep(recovery, modelOf(7), 1), 5, 'a wait is no part of the step')

  assert.equal(await takeStep(recovery, { ...modelOf(8), isBlend: true }, 60_000), 5)
  assert.equal(await takeStep(await open({ swarm: learn(0) }), modelOf(6), 60_000), 5)
})
