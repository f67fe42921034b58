import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shareCores } from '../../../../src/lab/sweeps/scripts/share-cores.ts'

const twelveRuns = Array.from({ length: 12 }, () => 4)

for (const [cores, statedThreads, chosenJobs, jobs, advice] of [
  [32, undefined, undefined, 1, /use 32 threads, .* 1 at a time\. With OMP_NUM_THREADS=1, 8 fit/],
  [32, '1', undefined, 8, /^$/],
  [32, '4,2', undefined, 2, /use 16 threads/],
  [32, 'many', undefined, 1, /use 32 threads/],
  [32, undefined, 4, 4, /use 128 threads on 32 cores.* OMP_NUM_THREADS=2/],
  [32, '2', 4, 4, /^$/],
  [2, undefined, undefined, 1, /^$/],
] as const)
  test(`${cores} cores take ${jobs} runs, with OMP_NUM_THREADS ${statedThreads} and --jobs ${chosenJobs}`, () => {
    const shares = shareCores(twelveRuns, chosenJobs, { cores, statedThreads })

    assert.equal(shares.jobs, jobs)
    assert.match(shares.advice ?? '', advice)
  })

test('a single run needs no advice', () => {
  assert.deepEqual(shareCores([4], undefined, { cores: 32, statedThreads: undefined }), { jobs: 1 })
})
