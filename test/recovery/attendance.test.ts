/** A connected member whose updates are missing uses up f, like one that is switched off. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { openEnvelope } from '../../src/results/record/envelope.ts'
import { checkAttendance } from '../scenarios/consortium/attendance.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { listMachines, recordOf, startFirst } from '../virtual/listed-swarm.ts'
import { fixedDeadline, simulateDaemons } from '../virtual/swarm.ts'

test('the record counts a script that hangs against the tolerated attackers', async () => {
  const roles = ['trainer', 'trainer', 'trainer', 'casualty'] as const
  const { log } = await playOnDaemons({
    ...{ seed: 1, f: 1, rounds: 3, dimension: 24, isListed: true, roundLimitMs: 17_000 },
    sites: roles.map((role) => ({ role, trainingMs: 100, size: 100 })),
    accidents: [{ kind: 'hang', sites: [3], round: 2, afterMs: 0 }],
  })
  assert.deepEqual(checkAttendance(log), Array(3).fill('checked: records with reduced tolerance'))
})

for (const accident of ['freeze', 'restart'])
  test(`after a ${accident}, all members state the missed rounds, also the one that has missed them`, () =>
    simulateDaemons(1, async (swarm) => {
      await startFirst(swarm, await listMachines(swarm, { ...fixedDeadline, training: { steps: 10 } }), 4)
      for (const machine of swarm.machines) machine.gradientMs = 500
      const victim = swarm.at(3)
      await swarm.until(() => victim.life.gradients.length >= 2)
      if (accident === 'freeze') victim.life.process.sleep()
      else victim.kill()
      await swarm.until(() => swarm.at(0).step >= 5)
      if (accident === 'freeze') victim.life.process.wake()
      else victim.start()
      await swarm.finish()
      const { attendance, models } = await recordOf(victim)
      assert.deepEqual([attendance?.toleratedAttackers, models[0]?.vouching], [0, 4])
      for (const envelope of JSON.parse(`${victim.disk.backUp().get('record.json')}`).envelopes)
        assert.equal(JSON.parse(`${openEnvelope(envelope)}`).predicate.attendance.toleratedAttackers, 0)
    }))
