import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fineTunesOnly, isBaselineCheap, mayTrainUnasked } from '../../../src/daemon/baseline/after-up.ts'
import { compareWithBaseline } from '../../../src/daemon/baseline/compare-with-swarm.ts'
import { fineTuningRounds } from '../../../src/daemon/baseline/fine-tuning.ts'
import { verdictLines } from '../../../src/daemon/baseline/verdict-text.ts'
import { holdOutForValidation } from '../../../src/data/parts/held-out.ts'
import { type Dataset, memoryDataset } from '../../../src/data/samples.ts'
import type { PrivacyStatus } from '../../../src/results/status/status.ts'
import { wilsonInterval } from '../../../src/util/wilson-interval.ts'
import { statusOf } from '../results/dashboard/sample-swarm.ts'

/** The verdict for numbers of correct answers among `samples`. */
function judge(samples: number, together: number, alone: number | null, guessed: number, loss = 1) {
  return compareWithBaseline(
    { samples, accuracy: together / samples, loss },
    {
      alone: alone === null ? null : { samples, accuracy: alone / samples, loss: 1 },
      mostFrequent: { name: 'ill', samples: guessed },
    },
  )
}

test('the intervals are those of scipy.stats.binomtest(k, n).proportion_ci(method="wilson")', () => {
  const interval = (right: number, samples: number) =>
    wilsonInterval(right / samples, samples).map((x) => x.toFixed(4))
  assert.deepEqual(interval(81, 263), ['0.2553', '0.3662'])
  assert.deepEqual(interval(0, 20), ['0.0000', '0.1611'])
  assert.deepEqual(interval(1, 29), ['0.0061', '0.1718'])
})

test('if training alone diverges, only the most frequent class is left to beat', () => {
  const verdict = judge(100, 90, null, 50)
  assert.equal(verdict.alone, null)
  assert.match(
    verdictLines(new Map([['A', verdict]]))[2] ?? '',
    /^A +100 +0\.900 \(0\.83 to 0\.94\) .* diverged$/,
  )
})

test('without one class for each sample the loss decides, and no interval is claimed', () => {
  const of = (loss: number | null) =>
    compareWithBaseline(
      { samples: 50, accuracy: 0.9, loss },
      { alone: { samples: 50, accuracy: 0.1, loss: 2 }, mostFrequent: null },
    )
  assert.deepEqual([of(1).decidedBy, of(1).together.interval], ['loss', null])
})

test('training alone is cheap if all steps together take under a minute to compute', () => {
  const { swarm, times } = statusOf(0, 1)
  const isCheap = (n: number, compute: number, stepMs: number[]) =>
    isBaselineCheap({ swarm: { ...swarm, n, steps: 40 }, times: { ...times, compute }, stepMs })
  // A restarted member has measured only some steps.
  assert.deepEqual([isCheap(4, 2900, [1, 1]), isCheap(4, 3100, [1, 1])], [true, false])
  assert.deepEqual([isCheap(1, 1, [1]), isCheap(4, 0, [])], [false, false])
})

test('after a long run, a built-in model is fine-tuned by default, but never unasked in a private swarm', () => {
  const status = statusOf(0, 1)
  const afterMs = (compute: number) => ({
    ...status,
    swarm: { ...status.swarm, n: 4, steps: 1 },
    times: { ...status.times, compute },
    stepMs: [1],
    modelPath: 'model.safetensors',
    seconds: 1,
  })
  const defaults = { dataset: 'a.csv', own: true, baseline: undefined, script: undefined }
  assert.deepEqual(
    [fineTunesOnly(afterMs(61_000), defaults), fineTunesOnly(afterMs(59_000), defaults)],
    [true, false],
  )
  for (const choice of [{ own: false }, { baseline: false }, { baseline: true }])
    assert.equal(fineTunesOnly(afterMs(61_000), { ...defaults, ...choice }), false)

  const ofPrivateRun = { ...afterMs(61_000), privacy: {} as PrivacyStatus }
  assert.deepEqual(
    [mayTrainUnasked(status, defaults), mayTrainUnasked(ofPrivateRun, defaults)],
    [true, false],
  )
  assert.equal(fineTunesOnly(ofPrivateRun, defaults), false)
  assert.equal(fineTunesOnly(ofPrivateRun, { ...defaults, personalise: true }), true)
})

test("a script's accuracy decides, with an interval only if it is a share of counted samples", () => {
  const of = (samples: number, together: number | null, alone: number | null) =>
    compareWithBaseline(
      { samples, accuracy: together, loss: null, metrics: { dice: 0.5 } },
      {
        alone: { samples, accuracy: alone, loss: null, metrics: { dice: 0.25 } },
        mostFrequent: null,
        isScript: true,
      },
    )
  assert.deepEqual(
    [of(1000, 0.8, 0.7), of(0, 0.8, 0.7), of(1000, 80, 70)].map(({ decidedBy, together }) => [
      decidedBy,
      together.interval !== null,
    ]),
    [
      ['accuracy', true],
      ['accuracy', false],
      ['accuracy', false],
    ],
  )
  const [titles, row] = verdictLines(new Map([['A', of(0, null, null)]]))
  assert.deepEqual([titles, row], ['member  dice together  dice alone', 'A       0.5000         0.2500'])
})

test('held-out training samples share no group and no token with the others', async () => {
  const numbered = (size: number) =>
    memoryDataset({
      inputs: [
        { name: 'x', type: 'int32', shape: [size], data: Int32Array.from({ length: size }, (_, i) => i) },
      ],
    })
  const divide = async (dataset: Dataset, kind: 'table' | 'text') => {
    const { train, test } = await holdOutForValidation(dataset, { kind, window: 8 })
    const rowsOf = async ({ size, read }: Dataset) =>
      Array.from<number | bigint, number>((await read([...Array(size).keys()])).inputs[0]?.data ?? [], Number)
    return { train: await rowsOf(train), test: await rowsOf(test) }
  }
  const plain = await divide(numbered(100), 'table')
  assert.deepEqual([plain.test.length, new Set([...plain.train, ...plain.test]).size], [20, 100])
  const grouped = await divide({ ...numbered(100), readUnits: async () => (i) => `${i % 25}` }, 'table')
  const groups = new Set(grouped.test.map((i) => i % 25))
  assert.ok(groups.size > 0 && grouped.train.every((i) => !groups.has(i % 25)))
  const text = await divide(numbered(100), 'text')
  assert.deepEqual([text.train.at(-1), text.test], [71, [80, 88, 96]])
  assert.deepEqual(await divide(numbered(1), 'table'), { train: [0], test: [] })
})

test('--personalise trains for at most a quarter of the rounds, but at least one', () => {
  assert.deepEqual([1, 3, 4, 7, 20, 23].map(fineTuningRounds), [1, 1, 1, 1, 5, 5])
})
