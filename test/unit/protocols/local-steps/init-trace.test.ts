/** protocols.test.ts records the bare protocol. This file records the round that users get, with its commitments. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runSimulatedSwarm } from '../../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../../src/lab/runs/simulation-options.ts'
import { constant } from '../../../../src/lab/simulator/links.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { initSwarm, likeScript } from '../../../harness/init-swarm.ts'
import { assertStoredTrace } from '../stored-trace.ts'

test('with the settings of init, the messages of a round are those in test/fixtures/traces', async () => {
  const center = new Float32Array(6).fill(1)
  const trace: string[] = []
  await runSimulatedSwarm({
    ...simulationOptions(initSwarm(likeScript(center.length), { training: { steps: 1 } })),
    learner: () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.1 } }),
    link: { latency: constant(10) },
    onTrace: (line) => trace.push(line),
  })
  for (const kind of ['commit', 'close', 'update'])
    assert.ok(
      trace.some((line) => line.includes(`/${kind}/`)),
      kind,
    )
  assertStoredTrace('local-steps-init', trace)
})
