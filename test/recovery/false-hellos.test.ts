/** Attackers that greet only some members, or claim to skip all rounds, at the start and at the end of a run. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { Libp2pMesh } from '../../src/peer/libp2p-mesh.ts'
import { Greeter } from '../../src/peer/messages/greeter.ts'
import { currentProcess } from '../virtual/process.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const farAhead = 1_000_000
const forever = new Promise<void>(() => {})
const ownPosition = (swarm: VirtualSwarm) =>
  swarm.machines.findIndex((one) => one.life.process === currentProcess())

function withholdHellos(t: TestContext, isWithheld: (receiver: string) => boolean) {
  const { greet } = Greeter.prototype
  t.mock.method(Greeter.prototype, 'greet', async function (this: Greeter, peer: string) {
    if (!isWithheld(peer)) await greet.call(this, peer)
  })
}

test('an attacker that greets only some members does not make another one late for the first round', (t) =>
  simulateDaemons(1, async (swarm) => {
    withholdHellos(t, (receiver) => ownPosition(swarm) === 3 && receiver === swarm.at(2).id)
    const gathered = swarm.gather({ synchrony: { deadlineMs: 5000, roundLimitMs: 25_000 } })
    for (let i = 0; i < 4; i++) {
      await swarm.until(() => swarm.machines.length > i)
      swarm.at(i).gradientMs = 20_000
    }
    await gathered
    await swarm.until(() => swarm.at(0).status?.step === 1)
    assert.deepEqual(
      swarm.at(0).status?.members.map(({ missed }) => missed),
      [0, 0, 0, 0],
    )
  }))

test('members stay for one that an attacker holds in the closing agreement', (t) =>
  simulateDaemons(1, async (swarm) => {
    let isHolding = false
    withholdHellos(t, (receiver) => isHolding && ownPosition(swarm) === 3 && receiver !== swarm.at(0).id)
    const { publish } = Libp2pMesh.prototype
    const holding: typeof publish = async function (this: Libp2pMesh, tag, payload, options) {
      if (ownPosition(swarm) !== 3 || tag.phase !== 'model' || tag.round === 0)
        return publish.call(this, tag, payload, options)
      isHolding = true
      await setTimeout(500)
      this.greeter.greetAll(farAhead)
      return forever
    }
    t.mock.method(Libp2pMesh.prototype, 'publish', holding)
    const honest = (await swarm.gather({ training: { steps: 2 }, limits: { lingerMs: 10_000 } })).slice(0, 3)
    await setTimeout(50_000)
    assert.deepEqual(
      honest.map(({ status }) => status?.phase),
      ['done', 'learning', 'learning'],
    )
    await swarm.finish(honest)
    assert.deepEqual(
      honest.map(({ status }) => status?.record?.signers.length),
      [3, 3, 3],
    )
  }))

test('a member that tells one site that it skips, and then commits, is blamed and awaited again', (t) =>
  simulateDaemons(1, async (swarm) => {
    let isLying = false
    withholdHellos(t, (receiver) => isLying && ownPosition(swarm) === 3 && receiver !== swarm.at(0).id)
    const { publish } = Libp2pMesh.prototype
    const lying: typeof publish = async function (this: Libp2pMesh, tag, payload, options) {
      if (ownPosition(swarm) === 3 && tag.kind === 'update') {
        isLying = true
        if (tag.step === 1) this.greeter.greetAll(farAhead)
        await setTimeout(500)
      }
      return publish.call(this, tag, payload, options)
    }
    t.mock.method(Libp2pMesh.prototype, 'publish', lying)
    await swarm.gather({ training: { steps: 8 } })
    for (const machine of swarm.machines) machine.gradientMs = 2_000
    const [victim, liar] = [swarm.at(0), swarm.at(3)]
    liar.isHostile = true
    await swarm.finish()
    assert.match(victim.life.log, new RegExp(`AGREEMENT_FALSE_SKIP.*${liar.id}`))
    assert.equal(victim.status?.members.find(({ peer }) => peer === liar.id)?.missed, 3)
    assert.equal(victim.life.log.match(/DAEMON_MODELS_SPLIT/g)?.length, 1)
  }))
