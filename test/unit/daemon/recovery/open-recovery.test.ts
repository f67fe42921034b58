/** What a process makes of the files of an earlier one, and the order in which it writes its own. */
import assert from 'node:assert/strict'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { privateRule } from '../../../../src/commands/swarm/defaults/private-defaults.ts'
import { type OpenRecoveryOptions, openRecovery } from '../../../../src/daemon/recovery/open-recovery.ts'
import { roundFile } from '../../../../src/local-steps/saved/round-file.ts'
import { readCheckpoint, writeCheckpoint } from '../../../../src/state/checkpoint.ts'
import { readReservation, writeReservation } from '../../../../src/state/state-directory.ts'
import { resolveSwarm } from '../../../../src/swarm-file/resolve-swarm.ts'
import { Cleanup } from '../../../../src/util/cleanup.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { initSwarm, likeScript } from '../../../harness/init-swarm.ts'
import { begun, commitOf, openStateDirectory } from '../../local-steps/saved/state-directory.ts'
import { members } from './saved-start.ts'

const run = 'ab'.repeat(16)
const swarm = initSwarm(likeScript(8), { n: 4, f: 1, training: { steps: 10 } })
const { dimension } = swarm.plan
const modelOf = (step: number) => ({ step, parameters: new Float32Array(dimension).fill(step) })

/** An earlier process has left the checkpoint of round 4, and has begun to train for round 5. */
async function stopped(t: TestContext) {
  const directory = await openStateDirectory(t)
  const { data } = directory
  await writeCheckpoint(data, modelOf(4), { run, steps: 10 })
  await writeReservation(data, { run, floor: 4, changes: 0 })
  await directory.start({ run, floor: () => 4 }).beginRound(begun(5))
  directory.chargeStep()
  const events: string[] = []
  const checkpointStep = async () => (await readCheckpoint(data, run, new Float32Array(dimension)))?.step
  const floor = async () => (await readReservation(data, run))?.floor
  const open = async (changes: Partial<OpenRecoveryOptions> = {}) => {
    const options = {
      ...{ swarm, kept: {}, changes: 0, isEnded: false, isHonest: true, withheld: directory.withheld() },
      membership: { signed: { roster: { run } }, hasBegun: true },
      mesh: {
        ...{ self: 'self', members: members.map((peer) => ({ peer, role: 'peer' })), advance() {} },
        clock: { now: () => 0, sleep: () => new Promise(() => {}) },
        greeter: { states: new Map() },
        publish: async () => events.push(`sign with floor ${await floor()}`),
      },
      learner: { parameters: async () => modelOf(0).parameters, async load() {} },
      tracker: { setStep() {}, histories: { whyUntrained() {} } },
      served: { release() {} },
      record: { flush: async () => events.push(`flush the record at checkpoint ${await checkpointStep()}`) },
      ...changes,
    }
    const peer = { data, log: silentLog, fail: () => events.push('fail') }
    const lifetime = { cleanup: new Cleanup(), signal: t.signal }
    return (await openRecovery(peer, options as unknown as OpenRecoveryOptions, lifetime)) ?? assert.fail()
  }
  /** Opens a process, and lets it begin to train. */
  const resume = async () => {
    const recovery = await open()
    recovery.rules.start()
    for (const peer of members) recovery.rules.heardHello(peer, 1, 0)
    assert.deepEqual(recovery.rules.decide(0, 0), { is: 'learn', step: 5 })
    return recovery
  }
  return { ...directory, events, checkpointStep, open, resume }
}

test('a new process finds the saved round, and knows whether the models of its swarm are equal', async (t) => {
  const { open } = await stopped(t)
  const { saved } = (await open()).resuming ?? assert.fail()
  assert.deepEqual([saved?.earlier.step, saved?.areModelsEqual], [5, true])
  const agreement = { ...swarm.settings.agreement, rule: privateRule }
  const { resuming } = await open({ swarm: resolveSwarm({ ...swarm.settings, agreement }) })
  assert.equal(resuming?.saved?.areModelsEqual, false)
})

for (const [who, changes] of [
  ['that has its model from memory', () => ({ kept: { latest: modelOf(4), steps: 10 } })],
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
