import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rmdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { relabelResult, selectRuns } from '../../../../src/lab/report/runs.ts'
import { readJournal } from '../../../../src/lab/results.ts'
import { runArm } from '../../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { journalPath, ResultWriter } from '../../../../src/lab/sweeps/sweep-directory.ts'

const scenario = defineScenario({
  defaults: 'plain',
  name: 'tiny',
  n: 4,
  f: 1,
  seed: [1, 2, 3],
  task: { data: 'quadratic', dimension: 2 },
  training: { steps: 1 },
})

test('results that cannot be written are kept, and written when that is possible again', async () => {
  const finished = await Promise.all(
    selectRuns(scenario, '').map(async (run) => ({
      run,
      result: relabelResult(run, await runArm(run.settings)),
      seconds: 1,
    })),
  )
  const directory = await mkdtemp(join(tmpdir(), 'medoid-sweep-'))
  const journal = journalPath(directory)
  // Stands for a full disk: nothing can be appended to a directory.
  await mkdir(journal)
  const failures: string[] = []
  const writer = new ResultWriter(directory, (reason) => failures.push(reason))
  await Promise.all(finished.map((one) => writer.add(one)))
  assert.equal(failures.length, 1)

  const stop = new AbortController()
  const waiting = writer.finish(stop.signal)
  stop.abort(new Error('stopped'))
  await assert.rejects(waiting, /stopped/)

  await rmdir(journal)
  await writer.finish(new AbortController().signal, 1)
  assert.deepEqual(
    [...(await readJournal(journal)).keys()],
    finished.map(({ run }) => run.digest),
  )
})
