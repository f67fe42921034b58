/** A closing has only a digest of its list. Members must still learn the list, whatever attackers do. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { sha256 } from '../../../../../src/util/digest.ts'
import { trafficIn } from '../../protocol-swarm.ts'
import { attacker, roundsOf, runCommitted } from './committed-swarm.ts'

/** Records the members that are asked for a list. */
function recordingAsks(asked: string[]) {
  return (mesh: Mesh) =>
    wrapMesh(mesh, {
      ask(peer, tag, options) {
        if (tag.kind === 'list') asked.push(peer)
        return mesh.ask(peer, tag, options)
      },
    })
}

test('the bytes between two members hardly grow with n, and nobody asks for a list', async () => {
  const asked: string[] = []
  const bytesOfPair = async (n: number) => {
    const { trace } = await runCommitted({ n, f: 1, steps: 2, honestMesh: recordingAsks(asked) })
    return trafficIn(trace, 2).bytes / (n * (n - 1))
  }
  assert.equal((await bytesOfPair(16)) - (await bytesOfPair(4)), 1)
  assert.deepEqual(asked, [])
})

test('an attacker that gives each member another commitment, and answers nobody, keeps no honest update out', async () => {
  const asked: string[] = []
  const splitting = attacker(
    async ({ others, send }) => {
      for (const peer of others) await send('commit', sha256(peer), [peer])
      await send('close', Uint8Array.of(...sha256('no list has this digest'), 0b1111))
    },
    { closes: true },
  )
  const { reports, world } = await runCommitted({
    ...{ n: 4, f: 1, steps: 3, attackers: new Map([[3, splitting]]) },
    honestMesh: recordingAsks(asked),
  })
  const honest = [0, 1, 2].map((i) => memberName(i, 4))
  assert.equal(roundsOf(reports).length, 9)
  for (const { round } of roundsOf(reports)) {
    assert.deepEqual(round.received, honest)
    assert.equal(round.uncommitted, undefined)
  }
  assert.ok(honest.every((peer) => asked.includes(peer)))
  assert.ok(world.blames.every(({ peer }) => !honest.includes(peer)))
})
