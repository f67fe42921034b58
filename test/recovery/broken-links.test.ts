/** A link that fails in the middle of an exchange leaves its member with other updates than the rest. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { Libp2pMesh } from '../../src/peer/libp2p-mesh.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const brokenRound = 4

/** Cuts `victim` off for two minutes, once all updates of a round have arrived except that of `slow`. */
function breakLink(t: TestContext, swarm: VirtualSwarm, victim: Machine, slow: Machine): Promise<void> {
  const healed = Promise.withResolvers<void>()
  const { publish } = Libp2pMesh.prototype
  const delaying: typeof publish = async function (this: Libp2pMesh, tag, ...rest) {
    if (this.self === slow.id && tag.kind === 'update' && tag.step === brokenRound) {
      await setTimeout(500)
      healed.resolve(setTimeout(120_000).then(swarm.partition([victim])))
    }
    return publish.call(this, tag, ...rest)
  }
  t.mock.method(Libp2pMesh.prototype, 'publish', delaying)
  return healed.promise
}

for (const { transfer, slow } of [
  { transfer: 'its last download', slow: 2 },
  { transfer: 'its upload', slow: 3 },
])
  test(`a member whose link fails during ${transfer} returns to exactly the others' model`, (t) =>
    simulateDaemons(1, async (swarm) => {
      swarm.createLearner = () =>
        quadraticLearner({
          center: Float32Array.from({ length: 8 }, () => swarm.random.uniform()),
          schedule: { kind: 'constant', rate: 0.05 },
        })
      const machines = await swarm.gather({ agreement: { serverOptimiser: 'nesterov' } })
      for (const machine of machines) machine.gradientMs = 30_000
      const [stayed, victim] = [swarm.at(0), swarm.at(3)]
      await breakLink(t, swarm, victim, swarm.at(slow))
      const round = stayed.step + 3
      await swarm.until(() => machines.every(({ step }) => step >= round))
      const modelOf = ({ life }: Machine) => life.gradients.find(({ step }) => step === round)?.model
      assert.deepEqual(modelOf(victim), modelOf(stayed) ?? assert.fail())
    }))
