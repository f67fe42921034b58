/**
 * A run in the simulator depends only on its settings and seed, not on the JavaScript engine, so a reported seed
 * can be reproduced.
 */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'

async function recorded(
  input: Omit<ScenarioInput, 'name'>,
): Promise<{ trace: string | null; figures: string }> {
  const { arms } = defineScenario({ defaults: 'plain', name: 'x', ...input })
  const [arm] = arms
  assert.ok(arm)
  const { traceHash, final, curve, unprovenRounds, virtualMs } = await runArm(arm.settings)
  const figures = JSON.stringify([final, curve, unprovenRounds, virtualMs])
  return { trace: traceHash, figures: createHash('sha256').update(figures).digest('hex').slice(0, 16) }
}

/**
 * Settings with every source of randomness and rounding: noise, momentum, random latency, loss, a partition,
 * attackers and two rules.
 */
const eventful: Omit<ScenarioInput, 'name'> = {
  n: 7,
  f: 2,
  attack: 'alie,equivocate',
  seed: 11,
  agreement: { rule: 'nnm>trmean' },
  task: { data: 'quadratic', dimension: 50, noise: 0.1 },
  training: { steps: 12, momentum: 0.9, learningRate: { kind: 'inverse', rate: 0.2, decay: 0.05 } },
  network: {
    latency: 'log-normal',
    latencyMs: 20,
    loss: 0.05,
    bytesPerSecond: 100_000,
    partitions: [
      {
        fromMs: 200,
        untilMs: 500,
        sides: [
          [0, 1],
          [2, 3, 4, 5, 6],
        ],
      },
    ],
  },
  evaluation: { everySteps: 3 },
}

// Recorded with Node 24.21; Node 22.23 gives the same.
test('a run of LEARN has the same trace and results on every JavaScript engine', async () => {
  assert.deepEqual(await recorded(eventful), { trace: '828843f5a75e05b2', figures: 'ffab04e84d068dc7' })
})

test('a run over reliable broadcast has the same trace and results on every JavaScript engine', async () => {
  const reliable = {
    ...eventful,
    attack: 'alie:rush=500,equivocate',
    training: { steps: 3 },
    synchrony: { policy: 'reliable' },
  } as const
  assert.deepEqual(await recorded(reliable), { trace: 'd7e1759b1b26f060', figures: '46de5709d89480e4' })
})
