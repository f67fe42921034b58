/** A run of listed members starts without some of them, and these join later. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { attendanceLines } from '../../src/cli/shared/peer-lines.ts'
import { describeRecord, recordLines } from '../../src/cli/verify/describe-record.ts'
import type { SwarmOrigin } from '../../src/daemon/membership/find-swarm.ts'
import { planNextRun } from '../../src/daemon/membership/next-run.ts'
import { keyPath } from '../../src/daemon/state/key-place.ts'
import { readMembership } from '../../src/daemon/state/state-directory.ts'
import { decodeSafetensors } from '../../src/model/files/safetensors.ts'
import { readIdentity } from '../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../src/peer/membership/roster.ts'
import { swarmIdOf } from '../../src/peer/membership/swarm-document.ts'
import { describeActivity } from '../../src/results/dashboard/progress-line.ts'
import { checkRecord } from '../../src/results/record/check-record.ts'
import { formatSwarmDescription } from '../../src/settings/swarm-file/swarm-file.ts'
import {
  firstTrainingMs,
  listMachines,
  recordOf,
  startFirst,
  waitForAbsentMs,
} from '../virtual/listed-swarm.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons } from '../virtual/swarm.ts'

const statusOf = ({ status }: Machine) => status ?? assert.fail('no status')
const weightsOf = ({ disk }: Machine) =>
  decodeSafetensors(disk.backUp().get('model.safetensors') ?? assert.fail('no model')).tensors

function assertBetween(value: number, least: number, most: number): void {
  assert.ok(least <= value && value <= most, `${value} is not between ${least} and ${most}`)
}

test('three of four start after one wait, wait no more, and sign who was absent', () =>
  simulateDaemons(1, async (swarm) => {
    const origin = await listMachines(swarm, () => ({
      training: { steps: 6 },
      membership: { names: { [swarm.at(3).id]: 'Riga' } },
    }))
    const present = await startFirst(swarm, origin, 3)
    await setTimeout(10_000)
    for (const machine of present)
      assert.match(
        describeActivity(statusOf(machine)),
        /3 of 4 are here, waiting for Riga \(the run starts in at most 1\d s\)$/,
      )
    await swarm.finish(present)
    assertBetween(firstTrainingMs(present), waitForAbsentMs, waitForAbsentMs + 7_000)
    assertBetween(swarm.clock.now() - firstTrainingMs(present), 0, 4_000)

    const absent = [swarm.at(3).id]
    const attendance = { absentAtStart: absent, absentThroughout: absent, toleratedAttackers: 0 }
    const text =
      'Riga took part in no round; absent members count towards f = 1, so the run tolerated no attacker while they were away'
    for (const machine of present) {
      assert.deepEqual(statusOf(machine).attendance, attendance)
      assert.deepEqual(attendanceLines(statusOf(machine), ''), [text])
      assert.equal(statusOf(machine).warnings, undefined)
      assert.equal(statusOf(machine).unprovenRounds, 0)
      assert.doesNotMatch(machine.life.log, /warn +\S/)
    }
    const findings = await recordOf(swarm.at(1))
    assert.deepEqual([findings.attendance, findings.models[0]?.vouching], [attendance, 3])
    const lines = recordLines(describeRecord(findings, true)).join('\n')
    assert.ok(lines.includes(`Attendance: ${text}.`), lines)
    assert.match(lines, /Riga .* absent, so no statement/)

    const record = JSON.parse(`${swarm.at(1).disk.backUp().get('record.json')}`)
    const shortened = await checkRecord({ ...record, envelopes: record.envelopes.slice(1) }, 'record.json')
    assert.match(recordLines(describeRecord(shortened, true)).join('\n'), /Attendance: unknown/)
  }))

test('the run starts at once when the last member arrives during the wait', () =>
  simulateDaemons(2, async (swarm) => {
    await startFirst(swarm, await listMachines(swarm, { training: { steps: 3 } }), 3)
    await setTimeout(8_000)
    swarm.at(3).start(swarm.at(1).invitation)
    await swarm.finish()
    assertBetween(firstTrainingMs(swarm.machines), 8_000, 12_000)
    assert.equal(swarm.at(3).life.gradients[0]?.step, 1)
    assert.deepEqual((await recordOf(swarm.at(3))).attendance, {
      absentAtStart: [],
      absentThroughout: [],
      toleratedAttackers: 1,
    })
  }))

test('two of four never start', () =>
  simulateDaemons(3, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm), 2)
    await setTimeout(3 * waitForAbsentMs)
    for (const machine of present)
      assert.match(describeActivity(statusOf(machine)), /2 of 4 are here(?!.*starts)/)
  }))

test('a member that arrives during the wait does not prolong it, and trains from the first round', () =>
  simulateDaemons(4, async (swarm) => {
    await startFirst(swarm, await listMachines(swarm, { f: 2, training: { steps: 3 } }, 7), 5)
    await setTimeout(waitForAbsentMs - 5_000)
    swarm.at(5).start(swarm.at(0).invitation)
    const present = swarm.machines.slice(0, 6)
    await swarm.finish(present)
    assertBetween(firstTrainingMs(present), waitForAbsentMs, waitForAbsentMs + 7_000)
    assert.equal(swarm.at(5).life.gradients[0]?.step, 1)
    const { absentAtStart, toleratedAttackers } = statusOf(swarm.at(5)).attendance ?? {}
    assert.deepEqual([absentAtStart, toleratedAttackers], [[swarm.at(6).id], 1])
  }))

test('restarts repeat neither the wait nor most of its elapsed part', () =>
  simulateDaemons(5, async (swarm) => {
    const origin = await listMachines(swarm, { membership: { waitForAbsentMs: 60_000 } })
    const present = await startFirst(swarm, origin, 3)
    const restartAll = () => {
      for (const machine of present) machine.kill()
      for (const machine of present) machine.start()
    }
    // The elapsed part is saved every ten seconds.
    await setTimeout(55_000)
    restartAll()
    await swarm.learnTogether(present)
    assertBetween(firstTrainingMs(present), 60_000, 80_000)
    restartAll()
    await swarm.learnTogether(present, 20_000)
    assert.deepEqual(statusOf(swarm.at(0)).attendance?.absentAtStart, [swarm.at(3).id])
  }))

test('a latecomer that only dials out joins through another member while the founder is gone', () =>
  simulateDaemons(6, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm, { training: { steps: 24 } }), 3)
    const [founder, late] = [swarm.at(0), swarm.at(3)]
    for (const machine of swarm.machines) machine.gradientMs = 1_000
    await swarm.until(() => founder.step >= 8)
    founder.kill()
    late.optionsFor = (learner) => ({ learner, listen: [], name: 'Riga' })
    late.start(swarm.at(2).invitation)
    await swarm.finish([...present.slice(1), late])

    const [first] = late.life.gradients
    const same = swarm.at(1).life.gradients.findLast(({ step }) => step === first?.step)
    assert.ok(first !== undefined && first.step > 7, `it began in step ${first?.step}`)
    assert.deepEqual(first.model, same?.model)
    assert.deepEqual(weightsOf(late), weightsOf(swarm.at(1)))
    assert.match(late.life.log, /the run has started without this member/)
    for (const machine of [late, swarm.at(1)])
      assert.match(
        `${attendanceLines(statusOf(machine), '')}`,
        /^Riga missed the start and joined later; .* no attacker while they were away$/,
      )
  }))

test('a member that arrives after the end is told the remedy, which gives it the model', () =>
  simulateDaemons(7, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm, { training: { steps: 3 } }), 3)
    await swarm.finish(present)
    const late = swarm.at(3)
    late.start(swarm.at(1).invitation)
    await swarm.until(() =>
      /If the run has ended without this member, .* start the finished members/.test(late.life.log),
    )
    swarm.at(1).start()
    await swarm.until(() => /start 2 of them again/.test(late.life.log))
    await swarm.finish([swarm.at(1)])
    for (const machine of present.slice(1)) machine.start()
    await swarm.finish()
    assert.deepEqual([weightsOf(late), late.life.gradients], [weightsOf(swarm.at(1)), []])
    assert.deepEqual((await recordOf(late)).attendance?.absentThroughout, [late.id])
  }))

test('a vote that removes the absent member ends the wait', () =>
  simulateDaemons(8, async (swarm) => {
    const origin = await listMachines(
      swarm,
      { training: { steps: 3 }, membership: { waitForAbsentMs: 600_000 } },
      5,
    )
    const present = await startFirst(swarm, origin, 4)
    await setTimeout(8_000)
    for (const machine of present) await machine.members('remove', swarm.at(4).id)
    await swarm.finish(present)
    assert.equal((await recordOf(swarm.at(0))).attendance?.toleratedAttackers, 1)
  }))

test('the members end a run early without the absent one', () =>
  simulateDaemons(9, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm), 3)
    await swarm.learnTogether(present)
    for (const machine of present) await machine.members('end')
    await swarm.finish(present)
    assert.deepEqual((await recordOf(swarm.at(0))).attendance?.absentThroughout, [swarm.at(3).id])
  }))

test('with f = 0, the run needs all members whatever the wait', () =>
  simulateDaemons(10, async (swarm) => {
    await startFirst(swarm, await listMachines(swarm, { f: 0, training: { steps: 2 } }, 3), 2)
    await setTimeout(2 * waitForAbsentMs)
    assert.match(describeActivity(statusOf(swarm.at(0))), /2 of 3 are here(?!.*starts)/)
    swarm.at(2).start(swarm.at(0).invitation)
    await swarm.finish()
    assert.equal((await recordOf(swarm.at(0))).attendance, undefined)
  }))

test('with more listed peers than places, the run needs all members, and they are told so', () =>
  simulateDaemons(16, async (swarm) => {
    while (swarm.machines.length < 5) await swarm.add()
    const present = await startFirst(swarm, await listMachines(swarm, { training: { steps: 2 } }), 3)
    await setTimeout(2 * waitForAbsentMs)
    assert.match(describeActivity(statusOf(swarm.at(0))), /3 of 4 are here(?!.*starts)/)
    for (const { life } of present) assert.match(life.log, /SWARM_NO_EFFECT.*4 places for 5 peers/)
    swarm.at(4).start(swarm.at(0).invitation)
    await swarm.finish([...present, swarm.at(4)])
    assert.equal((await recordOf(swarm.at(0))).attendance, undefined)
  }))

test('a founder that starts at once, and says so, does not shorten the wait of the others', () =>
  simulateDaemons(11, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm, { training: { steps: 3 } }), 3)
    const [founder, last] = [swarm.at(0), swarm.at(3)]
    await swarm.until(() => swarm.at(1).status?.startsInMs)
    founder.kill()
    const { run } = (await readMembership(founder.disk.directory))?.signed.roster ?? {}
    const observed = { absentAtStart: [last.id], absentThroughout: [last.id], toleratedAttackers: 0 }
    const forged = Buffer.from(JSON.stringify({ run, waitedMs: 0, observed }))
    founder.disk.restore([...founder.disk.backUp(), ['medoid-attendance.json', forged]])
    founder.start()
    await setTimeout(waitForAbsentMs - 6_000)
    assert.deepEqual(
      present.map(({ status }) => status?.phase),
      ['ready', 'admission', 'admission'],
    )
    last.start(swarm.at(1).invitation)
    await swarm.finish()
    assert.equal(last.life.gradients[0]?.step, 1)
    assert.deepEqual((await recordOf(swarm.at(1))).attendance?.absentAtStart, [])
  }))

test('a member that shows itself to only one other does not make that one use up its later waits', () =>
  simulateDaemons(17, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm, { training: { steps: 3 } }), 3)
    const [first, last] = [swarm.at(0), swarm.at(3)]
    await swarm.until(() => swarm.at(1).status?.startsInMs)
    last.optionsFor = (learner) => ({ learner, listen: [] })
    const watch = setInterval(() => /the swarm is complete/.test(first.life.log) && last.kill(), 1)
    last.start(first.invitation)
    await setTimeout(waitForAbsentMs / 2)
    clearInterval(watch)
    assert.deepEqual(
      present.map(({ life, status }) => [/the swarm is complete/.test(life.log), status?.phase]),
      [true, false, false].map((hasSeenAll) => [hasSeenAll, 'admission']),
    )
    await swarm.finish(present)
  }))

test('a member that gets a second roster is warned, and the remedy brings it into the run', () =>
  simulateDaemons(12, async (swarm) => {
    await startFirst(swarm, await listMachines(swarm, { training: { steps: 3 } }), 3)
    const [member, victim] = [swarm.at(1), swarm.at(3)]
    await swarm.until(() => member.status?.startsInMs)
    const membership = (await readMembership(member.disk.directory)) ?? assert.fail('no roster')
    const founder = (await readIdentity(keyPath(swarm.at(0).disk.directory))) ?? assert.fail('no key')
    const { swarmId, members } = membership.signed.roster
    const signed = await signRoster(founder, rosterOf(swarmId, members))
    const onlyKey = victim.disk.backUp()
    victim.disk.restore([...onlyKey, ['swarm.json', Buffer.from(JSON.stringify({ ...membership, signed }))]])
    victim.start()
    await swarm.until(() => [member, victim].every(({ life }) => life.log.includes('DAEMON_TWO_ROSTERS')))
    assert.match(describeActivity(statusOf(member)), /3 of 4 are here/)

    victim.kill()
    victim.disk.restore([...victim.disk.backUp()].filter(([name]) => name !== 'swarm.json'))
    victim.start(member.invitation)
    await swarm.finish()
    assert.equal(victim.life.gradients[0]?.step, 1)
  }))

test('more rounds start without a member too, and one that missed the first run joins them', () =>
  simulateDaemons(13, async (swarm) => {
    const present = await startFirst(swarm, await listMachines(swarm, { training: { steps: 3 } }), 3)
    await swarm.finish(present)
    const [founder, late] = [swarm.at(0), swarm.at(3)]
    const { directory } = founder.disk
    const membership = (await readMembership(directory)) ?? assert.fail('no roster')
    const { swarm: next } = await planNextRun(directory, membership, { rounds: 16, outsideProof: true })
    for (const machine of swarm.machines) machine.gradientMs = 1_000
    const continuing = { ...founder.invitation, mayContinue: true }
    const swarmId = swarmIdOf({ description: formatSwarmDescription(next.settings), founder: founder.id })
    founder.start({ kind: 'found', swarm: next })
    for (const machine of present.slice(1)) machine.start({ ...continuing, swarmId } as SwarmOrigin)
    await swarm.until(() => founder.step >= 6)
    late.start(swarm.at(1).invitation)
    await swarm.finish()
    assert.ok(Number(late.life.gradients[0]?.step) > 6)
    assert.deepEqual(weightsOf(late), weightsOf(founder))
    const { absentAtStart, absentThroughout } = (await recordOf(late)).attendance ?? {}
    assert.deepEqual([absentAtStart, absentThroughout], [[late.id], []])
  }))

test('a member that continues before its founder warns only after a minute', () =>
  simulateDaemons(13, async (swarm) => {
    const [founder, member] = [await swarm.add(), await swarm.add()]
    member.start({ ...founder.invitation, mayContinue: true } as SwarmOrigin)
    await swarm.until(() => member.life.log.includes('waiting until the founder continues'))
    await setTimeout(20_000)
    assert.doesNotMatch(member.life.log, /PEER_UNREACHABLE/)
    await setTimeout(45_000)
    assert.match(member.life.log, /warn +PEER_UNREACHABLE/)
  }))

for (const absent of ['evaluator', 'trainer'])
  test(`a swarm with an evaluator and listed sizes starts without one ${absent}`, () =>
    simulateDaemons(14, async (swarm) => {
      const settings = () => ({
        training: { steps: 3 },
        membership: {
          evaluators: [swarm.at(absent === 'evaluator' ? 4 : 1).id],
          sizes: { [swarm.at(4).id]: 100_000 },
        },
      })
      const present = await startFirst(swarm, await listMachines(swarm, settings, 5), 4)
      await swarm.finish(present, waitForAbsentMs + 10_000)
      assert.deepEqual((await recordOf(swarm.at(0))).attendance?.absentThroughout, [swarm.at(4).id])
    }))

test('an evaluator that missed the start joins later, and ends with the model of the others', () =>
  simulateDaemons(18, async (swarm) => {
    const settings = () => ({ training: { steps: 10 }, membership: { evaluators: [swarm.at(4).id] } })
    await startFirst(swarm, await listMachines(swarm, settings, 5), 4)
    const late = swarm.at(4)
    for (const machine of swarm.machines) machine.gradientMs = 1_000
    await swarm.until(() => swarm.at(0).step >= 3)
    late.start(swarm.at(1).invitation)
    await swarm.finish()
    assert.deepEqual([weightsOf(late), late.life.gradients], [weightsOf(swarm.at(1)), []])
    const { absentAtStart, absentThroughout } = (await recordOf(late)).attendance ?? {}
    assert.deepEqual([absentAtStart, absentThroughout], [[late.id], []])
  }))

test('the record counts a member that is away later against the tolerated attackers', () =>
  simulateDaemons(15, async (swarm) => {
    const all = await startFirst(swarm, await listMachines(swarm, { training: { steps: 8 } }), 4)
    await swarm.until(() => swarm.at(3).step >= 3)
    swarm.at(3).kill()
    await swarm.finish(all.slice(0, 3))
    const attendance = { absentAtStart: [], absentThroughout: [], toleratedAttackers: 0 }
    assert.deepEqual((await recordOf(swarm.at(0))).attendance, attendance)
    assert.doesNotMatch(swarm.at(0).life.log, /DAEMON_UNPROVEN_ROUND/)
  }))
