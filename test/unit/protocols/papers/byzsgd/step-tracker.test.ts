/** A slow member tracks the steps of the others, and catches up with them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { simulate } from '../../../../../src/lab/simulator/world.ts'
import type { Mesh, Step } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { describeReplicated } from '../../../../../src/protocols/papers/byzsgd/replication.ts'
import { StepTracker } from '../../../../../src/protocols/papers/byzsgd/step-tracker.ts'
import { gradientTag } from '../../../../../src/protocols/tags.ts'

const signal = new AbortController().signal
const window = 4

/**
 * A member that follows three others, one of which may attack. `say` publishes a message of a step from one of
 * them. `advances` has the steps to which the member's mesh advanced.
 */
function follower() {
  const world = simulate({ n: 4, seed: 1, describe: () => describeReplicated(2), latency: constant(1) })
  const [own, ...others] = world.meshes as unknown as [Mesh, ...Mesh[]]
  const advances: Step[] = []
  const mesh = wrapMesh(own, {
    advance(step) {
      advances.push(step)
      own.advance(step)
    },
  })
  const lead = new StepTracker({ mesh, peers: others.map(({ self }) => self), f: 1, window })
  lead.follow({ phase: 'gradient', kind: 'value', round: 0 }, { signal })
  const say = async (who: number, step: Step) => {
    await others[who]?.publish(gradientTag(step), new Uint8Array(8), { to: [own.self] })
    await world.clock.until(world.clock.forMember(0, { hasEnded: false }).sleep(2))
  }
  return { world, lead, advances, say }
}

test('one attacker cannot advance the step; f + 1 members can', async () => {
  const { lead, advances, say } = follower()
  await say(0, 4)
  assert.deepEqual([lead.step, advances], [0, []])
  await say(1, 3)
  assert.deepEqual([lead.step, advances], [3, [3]])
  await say(1, 2)
  await say(2, 3)
  assert.deepEqual([lead.step, advances], [3, [3]])
  await say(2, 4)
  assert.deepEqual([lead.step, advances], [4, [3, 4]])
})

test('work is abandoned once the others are ahead by more than the window', async () => {
  const { lead, say } = follower()
  const never = () => new Promise<string>(() => {})
  const work = lead.runUnlessLeftBehind(1, signal, never)
  for (const step of [4, 5]) for (const who of [0, 1]) await say(who, step)
  assert.equal(await Promise.race([work, Promise.resolve('still at work')]), 'still at work')
  for (const who of [0, 1]) await say(who, 6)
  assert.equal(await work, undefined)
  assert.equal(await lead.runUnlessLeftBehind(1, signal, async () => 'done'), undefined)
  assert.equal(await lead.runUnlessLeftBehind(2, signal, async () => 'done'), 'done')
})

test('the mesh does not advance during withoutAdvancing', async () => {
  const { lead, advances, say } = follower()
  await lead.withoutAdvancing(async () => {
    for (const who of [0, 1]) await say(who, 3)
    assert.deepEqual(advances, [])
  })
  assert.deepEqual(advances, [3])
})
