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
