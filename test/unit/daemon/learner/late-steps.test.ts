import assert from 'node:assert/strict'
import { test } from 'node:test'
import { carryLateSteps } from '../../../../src/daemon/learner/late-steps.ts'
import { tolerateSlowTrainer } from '../../../../src/daemon/learner/slow-trainer.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { wrapLearner } from '../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { silentLog } from '../../../../src/util/log.ts'

test('if rounds close in the eighth of ten steps, every second round gets all ten, and none twice', async () => {
  const [mesh = assert.fail()] = simulate({ n: 4, seed: 1, describe: () => () => undefined }).meshes
  const computed: number[] = []
  let inRound = 0
  const isRoundClosed = () => inRound >= 8
  const inner = quadraticLearner({ center: Float32Array.of(0), schedule: { kind: 'constant', rate: 1 } })
  const script = wrapLearner(inner, {
    async gradient() {
      inRound += 1
      return Float32Array.of(-1)
    },
  })
  const { signal } = new AbortController()
  const keepingUp = tolerateSlowTrainer(script, {
    mesh,
    maxAttackers: 1,
    isRoundClosed,
    log: silentLog,
    signal,
  })
  const learner = carryLateSteps(keepingUp, { isRoundClosed, buffers: 0 })

  const trained: number[] = []
  for (const round of [1, 2, 3, 4]) {
    inRound = 0
    await learner.load(Float32Array.of(100 * round))
    const batches = Array.from({ length: 10 }, (_, i) => ({ step: 10 * round - 9 + i, round }))
    await learner.takeSteps?.({ batches, step: round })
    trained.push(...(await learner.parameters()))
    computed.push(inRound)
  }
  assert.deepEqual(trained, [100, 210, 300, 410])
  assert.deepEqual(computed, [8, 2, 8, 2])
})
