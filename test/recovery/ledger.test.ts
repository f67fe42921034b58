/** A private member that is killed, or loses power, between any two writes never spends more than its ledger says. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PrivateLearner } from '../../src/model/private/own-learner.ts'
import { journalSchema } from '../../src/results/record/journal.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { listMachines, recordOf, startFirst } from '../virtual/listed-swarm.ts'
import type { Machine } from '../virtual/machine.ts'
import { crashInWrite } from '../virtual/schedule.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

const local = 2
const privateSwarm = (n: number, steps: number): SwarmInput => ({
  n,
  f: 0,
  saveEverySteps: 0,
  training: { steps },
  agreement: { protocol: `local-steps:local=${local}` },
  privacy: { epsilon: 3 },
})

/** Adds a machine whose first start chooses epsilon 1. Each process would draw other counts. */
async function addMember(swarm: VirtualSwarm): Promise<Machine> {
  const machine = await swarm.add()
  machine.optionsFor = (learner) => {
    const startPrivate: PrivateLearner['startPrivate'] = async ({ counts }) =>
      counts ?? [machine.lives.length]
    const isRemembered = machine.disk.backUp().has('privacy.json')
    return {
      learner: Object.assign(learner, { startPrivate }),
      ...(!isRemembered && { epsilon: 1, ledger: `${machine.disk.directory}/ledger` }),
    }
  }
  return machine
}

/** Compares the gradients of all processes with the complete lines on the disk, without the ledger's own reader. */
function assertPaid({ lives, disk }: Machine, rounds: number): number {
  const lines = `${disk.backUp().get('ledger') ?? ''}`.split('\n').slice(0, -1)
  const entries: { charged?: number; epsilon?: number }[] = lines.map((line) => JSON.parse(line))
  const charged = entries.reduce((sum, entry) => sum + (entry.charged ?? 0), 0)
  const computed = lives.flatMap(({ gradients }) => gradients).length
  assert.ok(computed <= charged, `${computed} gradients, but the ledger has ${charged}`)
  assert.ok(charged <= rounds * local)
  assert.deepEqual(
    entries.flatMap(({ epsilon }) => epsilon ?? []),
    charged === 0 ? [] : [1],
  )
  return charged
}

test('a member pays for no further round while its partner is cut off', () =>
  simulateDaemons(1, async (swarm) => {
    const [founder, partner] = [await addMember(swarm), await addMember(swarm)]
    founder.start(founding(privateSwarm(2, 6)))
    partner.start(founder.invitation)
    await swarm.until(() => partner.life.gradients.length === 3 * local)
    const heal = swarm.partition([partner])
    await swarm.until(() => founder.status?.stalled)
    assert.equal(assertPaid(founder, 6), 3 * local)
    assert.match(founder.status?.stallAdvice ?? '', /rest of the privacy budget/)
    heal()
    await swarm.finish()
  }))

test('a latecomer pays only for the rounds from its arrival on', () =>
  simulateDaemons(2, async (swarm) => {
    const rounds = 10
    while (swarm.machines.length < 4) (await addMember(swarm)).gradientMs = 1_000
    await startFirst(swarm, await listMachines(swarm, { ...privateSwarm(4, rounds), f: 1 }), 3)
    const late = swarm.at(3)
    await swarm.until(() => swarm.at(0).step >= 3)
    late.start(swarm.at(1).invitation)
    await swarm.finish()
    const charged = assertPaid(late, rounds - 3)
    assert.ok(charged > 0)
    assert.equal(assertPaid(swarm.at(1), rounds), rounds * local)
    const { attendance } = await recordOf(late)
    assert.deepEqual([attendance?.absentAtStart, attendance?.absentThroughout], [[late.id], []])
  }))

/** Ends a swarm of one before its disk's operation number `cut`, and lets it finish. Returns false if it has fewer. */
async function crashAt(cut: number, crash: 'kill' | 'cutPower', syncsAppends = true): Promise<boolean> {
  const rounds = 2
  let operations = 0
  const scenario = async (swarm: VirtualSwarm) => {
    const machine = await addMember(swarm)
    machine.disk.syncsAppends = syncsAppends
    machine.disk.beforeOperation = () => operations++ === cut && machine[crash]()
    const origin = founding(privateSwarm(1, rounds))
    machine.start(origin)
    await swarm.until(() => machine.life.outcome)
    assertPaid(machine, rounds)
    if (!syncsAppends) return
    machine.disk.beforeOperation = () => {}
    machine.start(origin)
    await swarm.finish()
    assert.equal(machine.status?.privacy?.steps, assertPaid(machine, rounds))
  }
  await simulateDaemons(cut, scenario)
  return operations > cut
}

for (const crash of ['kill', 'cutPower'] as const)
  test(`${crash} between two writes, from the first to the last: the ledger covers every gradient`, async (t) => {
    let cut = 0
    // A power cut loses more than a kill does, so only the full run tries every kill.
    while (await crashAt(cut, crash)) cut += crash === 'kill' ? shortOrFull(5, 1) : 1
    t.diagnostic(`${cut} writes`)
    assert.ok(cut > 40)
  })

test('the same power cuts lose charges on a disk that ignores the sync of the ledger', () =>
  assert.rejects(async () => {
    for (let cut = 0; await crashAt(cut, 'cutPower', false); cut++);
  }, /gradients, but the ledger has/))

test('after many power cuts, a member that may spend no more stays, and receives the model', () =>
  simulateDaemons(1, async (swarm) => {
    const cuts = shortOrFull(6, 100)
    const rounds = 6 * cuts
    const [founder, member] = [await addMember(swarm), await addMember(swarm)]
    founder.start(founding(privateSwarm(2, rounds)))
    member.start(founder.invitation)
    await swarm.learnTogether([founder, member])
    for (let cut = 0; cut < cuts; cut++) {
      await crashInWrite(swarm, member, () => member.cutPower())
      assertPaid(member, rounds)
      member.start()
      await swarm.learnTogether([founder, member])
    }
    // The member lowers its limit to what it has spent.
    const epsilon = member.status?.privacy?.epsilon
    const { optionsFor } = member
    member.optionsFor = (learner) => ({ ...optionsFor(learner), epsilon })
    member.kill()
    member.start()
    await swarm.finish()
    assert.equal(member.life.gradients.length, 0)
    assert.match(member.life.log, /PRIVACY_STEPS_SPENT/)
    const { missedBy, history } = member.status?.members.find(({ self }) => self) ?? {}
    assert.ok(Number(missedBy?.left) > 0 && history?.ignored === 0, 'its rounds count as not trained')
    const { members } = journalSchema.parse(JSON.parse(`${member.disk.backUp().get('journal.json')}`))
    assert.ok(
      Number(
        members
          .find(({ peer }) => peer === member.status?.peer)
          ?.rounds.flat()
          .at(-1) ?? 0,
      ) < rounds,
    )
    assert.deepEqual(await member.life.learner.parameters(), await founder.life.learner.parameters())
    for (const machine of [founder, member]) assertPaid(machine, rounds)
  }))
