import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tolerateSlowTrainer } from '../../../../src/daemon/learner/slow-trainer.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { type ExternalLearner, wrapLearner } from '../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { createLog } from '../../../../src/util/log.ts'

/** Four members, of which one may attack. The first one's trainer answers when the test lets it. */
function slowPeer(buffers = 0, isRoundClosed = () => false, isLeftOut = (_step: number) => false) {
  const describe = () => () => ({ maxBytes: 8, codec: bytes, audience: 'all' }) as const
  const { clock, meshes } = simulate({ n: 4, seed: 1, describe })
  const [mesh, ...others] = meshes as readonly Mesh[] as [Mesh, ...Mesh[]]
  const answer = Promise.withResolvers<Float32Array>()
  const requests: number[] = []
  const quadratic = quadraticLearner({
    center: Float32Array.of(0, 0),
    schedule: { kind: 'constant', rate: 1 },
  })
  const wrapped = wrapLearner(quadratic, {
    gradient: ({ step }) => {
      requests.push(step)
      return answer.promise
    },
  })
  const trainer: ExternalLearner = {
    ...wrapped,
    layout: [],
    firstModel: '',
    async descend(options, isLate) {
      const gradient = await wrapped.gradient(options)
      return isLate() ? gradient : void (await wrapped.apply(gradient, 1))
    },
    script: { buffers, frozen: 'none' },
  }
  const warnings: string[] = []
  const log = createLog({
    level: 'warn',
    format: 'json',
    write: (line) => warnings.push(JSON.parse(line).code),
  })
  const { signal } = new AbortController()
  const learner = tolerateSlowTrainer(trainer, {
    mesh,
    maxAttackers: 1,
    isRoundClosed,
    isLeftOut,
    log,
    signal,
  })
  const publish = (member: number, step: number, phase: string) =>
    others[member]?.publish({ step, phase, kind: 'word', round: 0 }, Uint8Array.of(1))
  return { clock, learner, answer, requests, warnings, publish }
}

for (const [when, step, phase] of [
  ['are at the next step', 2, 'gradient'],
  ['are done', 1, 'done'],
] as const)
  test(`a peer goes on without its trainer once two others ${when}, and uses the late gradient afterwards`, async () => {
    const { clock, learner, answer, requests, warnings, publish } = slowPeer()
    const first = learner.gradient({ step: 1 })
    await publish(0, step, phase)
    await publish(1, step, phase)
    assert.deepEqual([...(await clock.until(first))], [0, 0])
    // The same members are still past the step: one warning is enough.
    assert.deepEqual([...(await clock.until(learner.gradient({ step: 1 })))], [0, 0])
    assert.deepEqual(warnings, ['DAEMON_OVERTAKEN'])

    answer.resolve(Float32Array.of(1, 2))
    assert.deepEqual([...(await learner.gradient({ step: 2 }))], [1, 2])
    assert.deepEqual(requests, [1])
  })

test('a peer gets no advice to wait longer for a step from which the others leave it out', async () => {
  const { clock, learner, warnings, publish } = slowPeer(0, undefined, (step) => step === 1)
  for (const step of [1, 2]) {
    const gradient = learner.gradient({ step })
    for (const member of [0, 1]) await publish(member, step + 1, 'gradient')
    await clock.until(gradient)
    assert.deepEqual(warnings, step === 1 ? [] : ['DAEMON_OVERTAKEN'])
  }
})

test('a measuring step asks the script again, instead of taking a late training', async () => {
  const { clock, learner, answer, requests, publish } = slowPeer()
  const first = learner.gradient({ step: 1 })
  for (const member of [0, 1]) await publish(member, 2, 'gradient')
  await clock.until(first)

  answer.resolve(Float32Array.of(1, 2))
  await learner.gradient({ step: 2, isMeasuring: true })
  assert.deepEqual(requests, [1, 2])
})

test('the trainer is not blamed for the round in which its peer joins the others, but for the next', async () => {
  const { clock, learner, warnings, publish } = slowPeer()
  for (const [step, expected] of [
    [2, []],
    [3, ['DAEMON_OVERTAKEN']],
  ] as const) {
    for (const member of [0, 1]) await publish(member, step + 1, 'gradient')
    await clock.until(learner.gradient({ step }))
    assert.deepEqual(warnings, expected)
  }
})

test('a late gradient does not move the buffers, and the wait follows the round, not the batch', async () => {
  const { clock, learner, answer, publish } = slowPeer(1)
  const first = learner.gradient({ step: 10, round: 1 })
  for (const member of [0, 1]) await publish(member, 2, 'gradient')
  await clock.until(first)
  answer.resolve(Float32Array.of(1, 2))
  assert.deepEqual([...(await learner.gradient({ step: 20, round: 2 }))], [1, 0])
})

test('one member that claims to be ahead does not make a peer go on without its trainer', async () => {
  const { clock, learner, answer, warnings, publish } = slowPeer()
  const first = learner.gradient({ step: 1 })
  await publish(0, 2, 'gradient')
  await publish(0, 1, 'done')
  clock.after(1000, () => answer.resolve(Float32Array.of(1, 2)))
  assert.deepEqual([...(await clock.until(first))], [1, 2])
  assert.deepEqual(warnings, [])
})

test('steps in place apply a late answer in the next round, and only once', async () => {
  const { clock, learner, answer, requests, publish } = slowPeer()
  const takeStep = async (step: number) => {
    await clock.until(learner.takeSteps?.({ batches: [{ step }], step }) ?? assert.fail())
    return [...(await learner.parameters())]
  }
  for (const member of [0, 1]) await publish(member, 2, 'gradient')
  assert.deepEqual(await takeStep(1), [0, 0])
  answer.resolve(Float32Array.of(1, 2))
  await clock.until(answer.promise)
  assert.deepEqual([...(await learner.parameters())], [0, 0])
  assert.deepEqual(await takeStep(2), [-1, -2])
  assert.deepEqual(await takeStep(3), [-2, -4])
  assert.deepEqual(requests, [1, 3])
})

test('an answer for a closed round stays out of that round, and enters the next open one once', async () => {
  let isClosed = false
  const { learner, answer, requests } = slowPeer(0, () => isClosed)
  answer.resolve(Float32Array.of(1, 2))
  const weights = []
  for (const step of [1, 2, 3, 4]) {
    isClosed = step <= 2
    await learner.takeSteps?.({ batches: [{ step }], step })
    weights.push((await learner.parameters())[0])
  }
  assert.deepEqual(weights, [0, 0, -1, -2])
  assert.deepEqual(requests, [1, 4])
})
