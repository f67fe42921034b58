import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CommonBase } from '../../../../src/daemon/exact-returns/common-base.ts'
import { attestationOf, digestOfModel } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { answered, type CallResult, failed } from '../../../../src/peer/membership/json-call.ts'

const modelOf = (step: number, value = step): StepModel => ({ step, parameters: Float32Array.of(value) })
const members = ['self', 'equal', 'third', 'returning']
const until = 60_000

/** Decides on round 7. `thirdAt` gives the model of one member at each time. */
async function decide(thirdAt: (ms: number) => StepModel | CallResult<never>, returnsIn = 7) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const base = new CommonBase({
    ...{ self: 'self', members, trainers: members, f: 1, quorum: 3, graceMs: 2_500, clock },
    rounds: { own: () => ({ senders: members.slice(0, 3), digest: '' }) },
    ownModel: { step: () => 6, digest: () => digestOfModel(modelOf(6)) },
    isConnected: () => true,
    firstStepOf: (peer) => (peer === 'returning' ? returnsIn : 1),
    async ask(peer) {
      const held = peer === 'third' ? thirdAt(clock.now()) : modelOf(6)
      return 'kind' in held ? held : answered({ model: await attestationOf(held) })
    },
  })
  const { signal } = new AbortController()
  const rebases = await virtual.until(base.shouldRebase({ step: 7, usedStep: 6, until, signal }))
  return { rebases, unawareStep: base.unawareStep }
}

test('a member rebases only in the round of a return', async () => {
  assert.deepEqual(await decide(() => modelOf(6)), { rebases: true, unawareStep: 0 })
  for (const round of [6, 8])
    assert.deepEqual(await decide(() => modelOf(6), round), { rebases: false, unawareStep: 7 })
})

test('an attacker that has split the models cannot make members rebase by pretending to return', async () => {
  assert.equal((await decide(() => modelOf(6, 6.1))).rebases, false)
})

test('a member that is still combining gets the spare time of the round, and no more', async () => {
  assert.equal((await decide((ms) => modelOf(ms < until / 2 ? 5 : 6))).rebases, true)
  assert.equal((await decide((ms) => modelOf(ms < 2 * until ? 5 : 6))).rebases, false)
})

test('a failed call is no objection, unless it fails until the update is due', async () => {
  assert.equal((await decide((ms) => (ms < 5_000 ? failed : modelOf(6)))).rebases, true)
  assert.equal((await decide(() => failed)).rebases, false)
})
