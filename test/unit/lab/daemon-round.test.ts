/** The simulator's round has the daemon's quorum, embedding tables and buffers, and every run ends. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { statefulRule } from '../../../src/gar/stateful-rule.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'

/** One round moves a member's model to its center. */
function run(centers: readonly number[][], options: Partial<SimulatedSwarmOptions>) {
  const schedule = { kind: 'constant', rate: 1 } as const
  return runSimulatedSwarm({
    seed: 1,
    n: centers.length,
    f: 1,
    steps: 12,
    protocol: parseProtocol('local-steps:local=1'),
    rule: parseRule('lenient>clamp'),
    modelRule: parseRule('trmean'),
    learner: (i) => quadraticLearner({ center: Float32Array.from(centers[i] ?? []), schedule }),
    ...options,
  })
}

const five = [[1], [2], [3], [4], [5]]

test('without n - f members, the swarm pauses', async () => {
  let rounds = 0
  const crashes = [{ members: [3, 4], atMs: 300 }]
  const running = run(five, { crashes, onEnd: ({ steps }) => (rounds = steps) })
  await assert.rejects(running, { code: 'SIM_STALLED' })
  assert.ok(rounds < 6, `${rounds} of 12 rounds were taken`)
})

test('a paused swarm continues when its members return, whenever they have crashed', async () => {
  for (const [f, members] of [
    [0, [4]],
    [1, [3, 4]],
  ] as const)
    for (let atMs = 0; atMs < 400; atMs += 74)
      for (const awayMs of [20, 5000]) {
        const crashes = [{ members, atMs, backAtMs: atMs + awayMs }]
        const { models, blames } = await run(five, { f, crashes, workMs: () => () => 10 })
        assert.deepEqual([models.size, blames], [5, []], JSON.stringify(crashes))
      }
})

test('the swarm learns a row of an embedding table that one member uses', async () => {
  const centers = [[1, 1], ...Array.from({ length: 3 }, () => [1, 0])]
  const rareRow = async (options: Partial<SimulatedSwarmOptions>) =>
    (await run(centers, { steps: 1, ...options })).models.get(0)?.[1] ?? Number.NaN
  assert.equal(await rareRow({}), 0)
  assert.ok((await rareRow({ tables: [{ name: 'rows', start: 0, end: 2 }] })) > 0.1)
})

test('a buffer becomes the trimmed mean of its values', async () => {
  const centers = [10, 20, 40, 1000].map((buffer) => [1, buffer])
  const { models } = await run(centers, { steps: 1, buffers: 1 })
  assert.deepEqual([...(models.get(0) ?? [])], [1, 30])
})

test('a run ends although an attacker still waits for virtual time', async () => {
  const rule = statefulRule({ name: 'first', create: () => (view) => view.updates[0] as Float32Array })
  const attacks = new Map([[3, parseAttack('delay:ms=0')]])
  for (const options of [{ rule }, {}]) {
    const workMs = (position: number) => () => (position === 3 ? 1e9 : 10)
    assert.equal((await run(five.slice(1), { ...options, attacks, workMs })).steps, 12)
  }
})
