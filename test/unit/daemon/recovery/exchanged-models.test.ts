import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../src/agreement/rule.ts'
import { ExchangedModels } from '../../../../src/daemon/recovery/exchanged-models.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { bytes } from '../../../../src/messaging/codec.ts'

const tagOf = (phase: string) => (step: number) => ({ step, phase, kind: 'value', round: 0 })

test('a returning member follows 2f + 1 updates, but takes over only n - f models', async (t) => {
  const world = simulate({
    n: 8,
    seed: 1,
    describe: () => () => ({ maxBytes: 4, codec: bytes, audience: 'all' }),
  })
  const [mesh = assert.fail(), ...others] = world.meshes
  let isResuming = false
  const source = new ExchangedModels({
    isResuming: () => isResuming,
    ...{ mesh, models: tagOf('model'), steps: 10, dimension: 1, f: 1, quorum: 7 },
    ...{ rule: parseAgreementRule('trmean'), combine: undefined },
    catchUp: { update: tagOf('gradient'), blockSteps: 2, decodeModels: (same) => same },
  })
  source.watch(() => {}, t.signal).catch(() => {})
  const sendersNeeded = async (phase: string, step: number) => {
    for (const member of world.meshes) member.advance(step)
    for (const [i, other] of others.entries()) {
      await other.publish(tagOf(phase)(step), new Uint8Array(4))
      await mesh.clock.sleep(60_000)
      if (source.latest(0) === step) return i + 1
    }
    return undefined
  }
  assert.equal(await world.clock.until(sendersNeeded('gradient', 1)), 3)
  assert.equal(await world.clock.until(sendersNeeded('model', 2)), 7)
  isResuming = true
  assert.equal(source.latest(0), 0, 'a member with a saved round adopts nothing')
})

test("a returning member leaves an evaluator's model out", async (t) => {
  const world = simulate({
    n: 5,
    seed: 1,
    describe: () => () => ({ maxBytes: 4, codec: bytes, audience: 'all' }),
  })
  const [mesh = assert.fail(), ...others] = world.meshes
  const source = new ExchangedModels({
    ...{ mesh, models: tagOf('model'), steps: 1, dimension: 1, f: 1, quorum: 4 },
    ...{ rule: parseAgreementRule('trmean'), combine: undefined, catchUp: undefined },
    evaluators: new Set(['p004']),
  })
  source.watch(() => {}, t.signal).catch(() => {})
  const adopt = async () => {
    for (const [i, value] of [1, 2, 1000, 1000].entries())
      await others[i]?.publish(tagOf('model')(1), new Uint8Array(Float32Array.of(value).buffer))
    await mesh.clock.sleep(60_000)
    return source.adopt(1, { step: 0, parameters: Float32Array.of(0) }, t.signal)
  }
  assert.deepEqual(await world.clock.until(adopt()), { step: 1, parameters: Float32Array.of(2) })
})
