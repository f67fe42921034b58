/** Attacks in protocols with roles: on messages to a server, on answers to requests, and on encoded gradients. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { forgingLearner } from '../../../src/attack/forging.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { constant } from '../../../src/lab/simulator/links.ts'
import { wiretap } from '../../../src/lab/simulator/wiretap.ts'
import { type SimWorld, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh, PeerId } from '../../../src/messaging/mesh.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { type Seeded, seeded } from '../lab/simulator/seeded.ts'
import { plainAverage } from './helpers.ts'

const codec = f32(1)
const never = new AbortController().signal
const tag = { step: 1, phase: 'gradient', kind: 'value', round: 0 }
const vote = { ...tag, kind: 'vote' }

/** A server, four honest workers, and an attacker at position 5. Values are public, votes are not. */
function swarm({ seed, watch }: Pick<Seeded, 'seed' | 'watch'>): SimWorld {
  return watch(
    simulate({
      n: 6,
      seed,
      roles: ['server', 'worker', 'worker', 'worker', 'worker', 'worker'],
      latency: constant(10),
      describe:
        () =>
        ({ kind }) => ({ maxBytes: 4, codec, audience: 'recipients', isPublic: kind === 'value' }),
    }),
  )
}

function attackerIn(world: SimWorld, attack: string, secret = false): Mesh {
  const mesh = world.meshes[5] as Mesh
  return parseAttack(attack).wrapMesh(mesh, {
    colluders: new Set([mesh.self]),
    rushMs: 100,
    aggregateOf: () => plainAverage,
    eavesdrop: (pattern, options) => wiretap(world.network, pattern, options),
    ...(secret && { isAttacked: ({ kind }) => kind !== 'word' }),
  })
}

const encoded = (x: number) => codec.encode(Float32Array.of(x))

/**
 * Workers 1 to 4 send the server their positions, and the attacker's protocol sends 5. Returns what the server has
 * received from the attacker after 500 ms.
 */
async function receivedByServer(
  seeded: Pick<Seeded, 'seed' | 'watch'>,
  attack: string,
  under = tag,
  secret = false,
): Promise<number | undefined> {
  const world = swarm(seeded)
  const server = world.meshes[0] as Mesh
  const to = [server.self]
  const over = new AbortController()
  let received: number | undefined
  const listening = (async () => {
    for await (const { from, payload } of server.listen(under, { signal: over.signal }))
      if (from === world.meshes[5]?.self) received = new Float32Array(payload.slice().buffer)[0]
  })()
  const saying = world.meshes.slice(1, 5).map((mesh, i) => mesh.publish(under, encoded(i + 1), { to }))
  saying.push(attackerIn(world, attack, secret).publish(under, encoded(5), { to }))
  await world.clock.until(Promise.all([...saying, server.clock.sleep(500)]))
  over.abort()
  await listening
  return received
}

seeded('a value for the server is forged from those that honest workers sent it', async (seeded) => {
  assert.equal(await receivedByServer(seeded, 'sign-flip:scale=10'), -25)
  assert.equal(await receivedByServer(seeded, 'silent'), undefined)
  assert.equal(await receivedByServer(seeded, 'equivocate:scale=3'), 15)
  assert.equal(await receivedByServer(seeded, 'constant:value=7'), 7)
})

seeded(
  'private votes are not overheard, and a silent attacker withholds them only if votes are all that it sends',
  async (seeded) => {
    assert.equal(await receivedByServer(seeded, 'sign-flip:scale=10', vote), 5)
    assert.equal(await receivedByServer(seeded, 'silent', vote), 5)
    assert.equal(await receivedByServer(seeded, 'silent', vote, true), undefined)
  },
)

seeded(
  'an answer to a request is forged from the answers of others, and may differ for each requester',
  async (seeded) => {
    const ask = async (attack: string, askers: readonly number[]) => {
      const world = swarm(seeded)
      for (const [i, mesh] of world.meshes.slice(1, 5).entries()) mesh.offer(tag, encoded(i + 1))
      attackerIn(world, attack).offer(tag, encoded(5))
      const attacker = world.meshes[5]?.self as PeerId
      const answers = askers.map(async (position) => {
        const mesh = world.meshes[position] as Mesh
        const answer = await mesh.ask(attacker, tag, { signal: never })
        return new Float32Array(answer.slice().buffer)[0]
      })
      return world.clock.until(Promise.all(answers))
    }
    assert.deepEqual(await ask('sign-flip:scale=10', [1, 2]), [-25, -25])
    // Position 1 is in the first half of the other members, position 4 in the second.
    assert.deepEqual(await ask('equivocate:scale=2', [1, 4]), [10, -10])
  },
)

seeded('a silent attacker never answers a request', async (seeded) => {
  const world = swarm(seeded)
  attackerIn(world, 'silent').offer(tag, encoded(5))
  const asked = (world.meshes[1] as Mesh).ask(world.meshes[5]?.self as PeerId, tag, { signal: never })
  await assert.rejects(world.clock.until(asked), { code: 'SIM_STALLED' })
})

test('a forging learner replaces its gradient and leaves everything else unchanged', async () => {
  const learner = quadraticLearner({
    center: Float32Array.of(1, 2),
    schedule: { kind: 'constant', rate: 0.5 },
  })
  const forge = parseAttack('sign-flip:scale=2').forgeAtLearner?.()
  assert.ok(forge !== undefined)
  const knowledge = { attackers: 1, rank: 0, aggregate: plainAverage, random: seededRandom(1) }
  const alone = forgingLearner(learner, forge, knowledge)
  // At the model 0 the gradient is minus the center. The attack sends -2 times that.
  assert.deepEqual(await alone.gradient({ step: 1 }), Float32Array.of(2, 4))
  const honest = () => [Float32Array.of(1, 1), Float32Array.of(3, 3)]
  const knowing = forgingLearner(learner, forge, { ...knowledge, honest })
  assert.deepEqual(await knowing.gradient({ step: 1 }), Float32Array.of(-4, -4))
  await knowing.apply(Float32Array.of(2, 2), 1)
  assert.deepEqual(await knowing.parameters(), Float32Array.of(-1, -1))
})
