import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RequestedModels } from '../../../../src/daemon/recovery/requested-models.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'

const steps = 100
const own = { step: 10, parameters: Float32Array.of(0) }

/** Returns the final model that a member takes if the others answer with these steps and values after these times. */
function finalModel(answers: readonly (readonly [step: number, value: number, afterMs: number])[]) {
  const clock = new VirtualClock()
  const mesh = { self: 'self', clock: clock.forMember(0) }
  const state = { from: 1, shown: 0, reached: steps, completed: steps, isGreeted: true }
  const states = new Map(answers.map((_, i) => [`${i}`, state]))
  const source = new RequestedModels({
    ...{ mesh, greeter: { states }, holders: ['self', ...states.keys()], f: 1, steps, deadlineMs: 100 },
    onFewFinalModels() {},
    downloads: {
      connected: () => [...states.keys()],
      async fetch(peer) {
        const [step, value, afterMs] = answers[Number(peer)] ?? assert.fail()
        await mesh.clock.sleep(afterMs)
        return { step, parameters: Float32Array.of(value) }
      },
    },
  })
  return clock.until(source.adopt(steps, own, new AbortController().signal))
}

test('a fast attacker cannot mix an outdated model into the final one', async () => {
  const fast = [
    [steps, -5, 1],
    [steps, 1, 1],
  ] as const
  assert.deepEqual(await finalModel([...fast, [steps, 1, 5_000]]), {
    step: steps,
    parameters: Float32Array.of(1),
  })
  assert.equal(await finalModel([...fast, [20, 0.1, 1], [20, 0.1, 1]]), own)
})

test('with n = 3f + 1, the final model lies between the honest ones whatever an attacker answers', async () => {
  const never = Number.POSITIVE_INFINITY
  for (const attacker of [
    [steps, -5, never],
    [steps, -5, 1],
    [steps - 1, 9, 1],
    [0, -5, 1],
  ] as const) {
    const {
      step,
      parameters: [x = 0],
    } = await finalModel([attacker, [steps, 1, 1], [steps, 2, 5_000]])
    assert.ok(step === steps && x >= 1 && x <= 2, `${attacker}: ${x} at step ${step}`)
  }
})

test('attackers alone cannot end the run of a member', async () => {
  assert.equal(
    await finalModel([
      [steps, -5, 1],
      [20, 0.1, 1],
      [20, 0.1, 1],
    ]),
    own,
  )
})
