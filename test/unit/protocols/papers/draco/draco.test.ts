/** DRACO in the simulator: exact recovery under attack, blame, late and silent workers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DracoCode } from '../../../../../src/protocols/papers/draco/assess.ts'
import { batchNumber } from '../../../../../src/protocols/papers/draco/draco.ts'
import {
  groupMembers,
  meanOfSums,
  sumGradients,
} from '../../../../../src/protocols/papers/draco/repetition-code.ts'
import { modelTag } from '../../../../../src/protocols/tags.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import {
  type Attacker,
  changing,
  createLearner,
  type DracoSwarm,
  dimension,
  noisy,
  poisoning,
  silent,
  trainWithDraco,
  workerName,
} from './swarm.ts'

const steps = 4
const seed = 7
/** A few rounding errors of float32, for models of about 1. */
const rounding = 4 * 2 ** -23

const swarm = (
  code: DracoCode,
  n: number,
  f: number,
  attackers: ReadonlyMap<number, Attacker> = new Map(),
): DracoSwarm => ({ code, n, f, seed, steps, attackers })

/** `count` attackers from position `start`, with the given attacks in turn. */
function attackersFrom(start: number, count: number, attacks: readonly Attacker[]): Map<number, Attacker> {
  return new Map(
    Array.from({ length: count }, (_, i) => [start + i, attacks[i % attacks.length] ?? silent] as const),
  )
}

const wrongVote = changing('vote', (digest) => digest.map((byte) => byte ^ 1))
const wrongSum = changing('sum', (sum) => sum.map((byte) => byte ^ 1))
const nanRow = changing(
  'row',
  (row) => new Uint8Array(new Float64Array(row.length / 8).fill(Number.NaN).buffer),
)

/** Trains on one machine with all n batches of each step, without a code. */
async function trainAlone(n: number, mean: (gradients: readonly Float32Array[]) => Float32Array) {
  const learner = createLearner(seed)
  for (let step = 1; step <= steps; step++) {
    const gradients: Float32Array[] = []
    for (let position = 0; position < n; position++)
      gradients.push(await learner.gradient({ step: batchNumber(step, position, n) }))
    await learner.apply(mean(gradients), step)
  }
  return learner.parameters()
}

function largestDifference(a: Float32Array, b: Float32Array): number {
  return Math.max(...a.map((x, k) => Math.abs(x - (b[k] ?? Number.NaN))))
}

test('repetition code: the model equals a run without attack bit for bit, with any attacks of up to s workers', async () => {
  for (const [n, f] of [
    [3, 1],
    [9, 1],
    [5, 2],
    [10, 2],
    [7, 3],
  ] as const) {
    const reference = await trainWithDraco(swarm('repetition', n, f))
    for (let count = 1; count <= f; count++)
      for (const attacks of [
        [noisy(1e-3, 1), noisy(1e6, 2)],
        [silent],
        [wrongVote],
        [wrongSum, silent, wrongVote],
      ])
        for (const start of [0, n - count]) {
          const attackers = attackersFrom(start, count, attacks)
          const attacked = await trainWithDraco(swarm('repetition', n, f, attackers))
          const where = `n = ${n}, f = ${f}, ${count} attackers from ${start}`
          assert.deepEqual(attacked.model, reference.model, where)
          for (const [i, report] of attacked.reports.entries())
            assert.deepEqual(report.gradient?.after, reference.reports[i]?.gradient?.after, where)
          for (const model of attacked.models) assert.deepEqual(model, reference.model, where)
        }
  }
})

test('repetition code: without attack, the model equals that of a single machine', async () => {
  const [n, f] = [10, 2]
  const { model } = await trainWithDraco(swarm('repetition', n, f))
  const groups = [0, 1].map((group) => groupMembers(group, f))
  const expected = await trainAlone(n, (gradients) =>
    meanOfSums(
      groups.map((members) => sumGradients(members.map((i) => gradients[i] ?? new Float32Array()))),
      n,
    ),
  )
  assert.deepEqual(model, expected)
})

test('cyclic code: the model equals a run without attack up to rounding, with small and large errors of up to s workers', async () => {
  for (const [n, f] of [
    [3, 1],
    [7, 2],
    [9, 3],
    [15, 3],
    [20, 4],
  ] as const) {
    const reference = await trainAlone(n, (gradients) =>
      Float32Array.from(
        { length: dimension },
        (_, k) => gradients.reduce((sum, g) => sum + (g[k] ?? 0), 0) / n,
      ),
    )
    for (let count = 0; count <= f; count++)
      for (const attacks of [
        [noisy(1e6, 1), noisy(1e-3, 2), noisy(1, 3)],
        [silent],
        [nanRow, noisy(30, 4)],
      ]) {
        const attackers = attackersFrom(1, count, attacks)
        const { model, reports, models } = await trainWithDraco(swarm('cyclic', n, f, attackers))
        const where = `n = ${n}, f = ${f}, ${count} attackers`
        assert.ok(largestDifference(model, reference) <= rounding, where)
        for (const one of models) assert.deepEqual(one, model, where)
        for (const { refusal } of reports) assert.equal(refusal, undefined, where)
      }
  }
})

for (const code of ['repetition', 'cyclic'] as const)
  test(`${code} code: s + 1 workers of one batch that agree on a wrong gradient are believed`, async () => {
    const [n, f, shift] = [9, 1, 90]
    const reference = await trainWithDraco(swarm(code, n, f))
    // The workers 0, 1 and 2 hold batch 2 in both codes.
    const attackers = new Map([0, 1].map((worker) => [worker, poisoning(2, n, shift)] as const))
    const { model, reports } = await trainWithDraco(swarm(code, n, f, attackers))
    assert.ok(largestDifference(model, reference.model) > 0.5, 'the model follows the attackers')
    const [attacked = 0, correct = 0] = [reports, reference.reports].map(
      ([first]) => first?.gradient?.after[0],
    )
    assert.ok(Math.abs(attacked - correct - shift / n) < 1e-4, `${attacked} and ${correct}`)
    // The honest worker looks like the attacker.
    if (code === 'cyclic') assert.deepEqual(reports[0]?.attackers, [workerName(2)])
  })

test('with s + 1 attackers that do not agree each step is refused, and the model stays unchanged', async () => {
  for (const [code, n] of [
    ['repetition', 3],
    ['cyclic', 7],
  ] as const) {
    const noise = new Map([
      [0, noisy(1, 1)],
      [1, noisy(2, 2)],
    ])
    const { model, reports } = await trainWithDraco(swarm(code, n, 1, noise))
    assert.equal(reports.length, steps)
    for (const { refusal, gradient, attackers } of reports) {
      assert.match(refusal ?? '', /more than 1 (are )?attackers/)
      assert.equal(gradient, undefined)
      assert.deepEqual(attackers, [])
    }
    assert.deepEqual(model, new Float32Array(dimension))
  }
})

test('the server blames the attackers in each step, and nobody else', async () => {
  const byCode = {
    repetition: [noisy(1, 1), wrongSum, 'AGREEMENT_OUTVOTED', 'AGREEMENT_WRONG_PAYLOAD'],
    cyclic: [noisy(1, 1), nanRow, 'AGREEMENT_OUTVOTED', 'CODEC_NOT_FINITE'],
  } as const
  for (const code of ['repetition', 'cyclic'] as const) {
    const [one, other, kind, otherKind] = byCode[code]
    const attackers = new Map<number, Attacker>([
      [1, one],
      [5, other],
    ])
    const { world, reports } = await trainWithDraco(swarm(code, 10, 2, attackers))
    const blamed = new Set(world.blames.map(({ peer, kind, by }) => `${by} ${peer} ${kind}`))
    const expected = [`p000 ${workerName(1)} ${kind}`, `p000 ${workerName(5)} ${otherKind}`]
    assert.ok(blamed.size > 0)
    assert.deepEqual(
      [...blamed].filter((blame) => !expected.includes(blame)),
      [],
    )
    if (code === 'repetition') continue
    for (const { gradient, attackers } of reports) {
      assert.deepEqual(attackers, [workerName(1)])
      assert.deepEqual(gradient?.missing, [workerName(1), workerName(5)])
      assert.equal(gradient?.received.length, 8)
      // A malformed row may come from an honest worker, a row that does not fit the code cannot.
      assert.deepEqual(gradient?.exchanges, [{ late: 1, factor: 0 }])
    }
  }
})

test('repetition code: a worker that sent a wrong sum is asked last from then on', async () => {
  const attackers = new Map([0, 1].map((worker) => [worker, wrongSum] as const))
  const { world } = await trainWithDraco({ ...swarm('repetition', 5, 2, attackers), latency: () => 10 })
  const wrong = world.blames.filter(({ kind }) => kind === 'AGREEMENT_WRONG_PAYLOAD')
  assert.deepEqual(
    wrong.map(({ peer, tag }) => [peer, tag?.step]),
    [
      [workerName(0), 1],
      [workerName(1), 1],
    ],
  )
})

test('repetition code: a worker that votes but never sends its sum costs one deadline in the whole run', async () => {
  const withoutSum: Attacker = {
    mesh: (mesh) => ({ offer: (tag, payload) => tag.kind !== 'sum' && mesh.offer(tag, payload) }),
  }
  const run = async (f: number, positions: readonly number[]) => {
    const attackers = new Map(positions.map((worker) => [worker, withoutSum] as const))
    const changes = { steps: 20, latency: () => 10 }
    const { world, model } = await trainWithDraco({
      ...swarm('repetition', 2 * f + 1, f, attackers),
      ...changes,
    })
    return { ms: world.clock.now(), model }
  }
  for (const [f, positions] of [
    [1, [0]],
    [2, [0, 1]],
  ] as const) {
    const [reference, attacked] = [await run(f, []), await run(f, positions)]
    assert.equal(attacked.ms - reference.ms, 200 * positions.length, `s = ${f}`)
    assert.deepEqual(attacked.model, reference.model)
  }
})

test('workers only accept models from the server', async () => {
  const impostor: Attacker = {
    mesh: (mesh) => ({
      async publish(tag, payload, options) {
        if (tag.step < steps) await mesh.publish(modelTag(tag.step + 1), new Uint8Array(4 * dimension))
        await mesh.publish(tag, payload, options)
      },
    }),
  }
  const reference = await trainWithDraco(swarm('repetition', 3, 1))
  const { world, model, models } = await trainWithDraco(swarm('repetition', 3, 1, new Map([[1, impostor]])))
  assert.deepEqual(model, reference.model)
  for (const one of models) assert.deepEqual(one, reference.model)
  const blames = world.blames.filter(({ kind }) => kind === 'AGREEMENT_WRONG_ROLE')
  assert.ok(blames.length > 0 && blames.every(({ peer }) => peer === workerName(1)))
})

test('repetition code: nobody waits for a slow honest worker, which skips steps and ends with the trained model', async () => {
  const quick = { ...swarm('repetition', 5, 2), steps: 12, workMs: () => 1 }
  const slow = { ...quick, workMs: (worker: number) => (worker === 0 ? 100 : 1) }
  const [slowed, reference] = [await trainWithDraco(slow), await trainWithDraco(quick)]
  assert.deepEqual(slowed.model, reference.model)
  for (const model of slowed.models) assert.deepEqual(model, reference.model)
  const [slowest = 12, ...others] = slowed.workerReports.map((reports) => reports.length)
  assert.ok(slowest < 6 && others.every((count) => count === 12), `${slowest}, ${others.join()}`)
})

test('cyclic code: a late honest worker counts as an attacker, and with more than s of both steps are refused', async () => {
  const workMs = (worker: number) => (worker === 0 ? 500 : 1)
  const reference = await trainWithDraco(swarm('cyclic', 7, 1))
  const late = await trainWithDraco({ ...swarm('cyclic', 7, 1), workMs })
  for (const { refusal } of late.reports) assert.equal(refusal, undefined)
  assert.ok(largestDifference(late.model, reference.model) <= rounding)
  const both = await trainWithDraco({ ...swarm('cyclic', 7, 1, new Map([[3, noisy(1, 1)]])), workMs })
  assert.equal(both.reports.length, steps)
  for (const { refusal } of both.reports) assert.match(refusal ?? '', /more than 1 are attackers or late/)
})

test('cyclic code: a silent worker costs two deadlines in the whole run', async () => {
  const { world } = await trainWithDraco({
    ...swarm('cyclic', 5, 1, new Map([[2, silent]])),
    steps: 20,
    latency: () => 10,
  })
  // Two deadlines of 200 ms, 18 steps with two messages of 10 ms each, and the trained model.
  assert.ok(world.clock.now() <= 2 * 200 + 18 * 20 + 10 + 1, `${world.clock.now()} ms`)
})

for (const [code, n] of [
  ['repetition', 3],
  ['cyclic', 5],
] as const)
  test(`${code} code: with more than s silent workers the server waits, and reports that it is stalled`, async () => {
    const progress: string[] = []
    const attackers = new Map([0, 1].map((worker) => [worker, silent] as const))
    const run = trainWithDraco({
      ...swarm(code, n, 1, attackers),
      onProgress: ({ stalled, waitingFor }) => progress.push(`${stalled} ${waitingFor.join()}`),
    })
    await assert.rejects(run, (error) => isCodedError(error, 'SIM_STALLED'))
    assert.equal(progress.at(-1), `true ${workerName(0)},${workerName(1)}`)
  })

test('nobody waits for a disconnected worker, and it takes part again after it reconnects', async () => {
  for (const code of ['repetition', 'cyclic'] as const) {
    const reference = await trainWithDraco({ ...swarm(code, 9, 1), steps: 8 })
    const interrupted = await trainWithDraco({
      ...swarm(code, 9, 1),
      steps: 8,
      onWorld: ({ clock, network }) => {
        clock.after(50, () => network.disconnect('p000', workerName(4)))
        clock.after(120, () => network.connect('p000', workerName(4)))
      },
    })
    assert.ok(largestDifference(interrupted.model, reference.model) <= rounding, code)
    for (const { refusal } of interrupted.reports) assert.equal(refusal, undefined)
    assert.equal(interrupted.models.length, 9)
    for (const model of interrupted.models) assert.deepEqual(model, interrupted.model)
    assert.ok(interrupted.world.clock.now() < reference.world.clock.now() + 200, 'no deadline expired')
  }
})

test('an invalid number of workers is rejected at the start', async () => {
  await assert.rejects(trainWithDraco(swarm('repetition', 4, 1)), (error) =>
    isCodedError(error, 'AGREEMENT_DRACO_UNEVEN'),
  )
  await assert.rejects(trainWithDraco(swarm('cyclic', 45, 5)), (error) =>
    isCodedError(error, 'AGREEMENT_DRACO_ILL_CONDITIONED'),
  )
})

test('a worker stops with an error if its gradients are not finite', async () => {
  await assert.rejects(
    trainWithDraco(swarm('cyclic', 3, 1, new Map([[0, noisy(Number.POSITIVE_INFINITY, 1)]]))),
    (error) => isCodedError(error, 'AGREEMENT_DIVERGED'),
  )
})
