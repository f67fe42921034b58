import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { modelPath } from '../../../../src/daemon/state/state-directory.ts'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import type { StudyResults } from '../../../../src/results/dashboard/study/results.ts'
import { hasEnded, readStudyRuns } from '../../../../src/study/history.ts'
import { runPaths } from '../../../../src/study/study-directory.ts'
import { Medoid } from '../../../harness/medoid-process.ts'
import { restoreFiles, storedSince, versionOf } from '../../../releases/releases.ts'
import { startStudySites, studySites } from '../../../releases/study-sites.ts'
import { temporaryDirectory } from '../daemons.ts'

async function finalWeight(data: string, run: number): Promise<number> {
  const { tensors } = await readTensorFile(modelPath(runPaths(data, run).state))
  return tensors[0]?.values[0] ?? Number.NaN
}

for (const release of storedSince('7105fb2c'))
  test(`a study of ${versionOf(release)} lists its finished run, and trains its queued run from that model`, async (t) => {
    const cwd = await temporaryDirectory()
    await restoreFiles(release, 'stored/study', cwd)
    await using sites = await startStudySites({ cwd })
    for (const site of studySites) {
      const data = join(cwd, site)
      while (!(await readStudyRuns(data, 1)).some(({ state }) => hasEnded(state))) {
        sites.assertRunning()
        await sleep(200, undefined, { signal: t.signal })
      }
      const listed = await new Medoid(['study', 'list', '--data', data, '--json']).succeeds()
      const { runs }: StudyResults = JSON.parse(listed)
      assert.deepEqual(
        runs.map(({ state, flags }) => ({ state, flags })),
        [1, 2].map(() => ({ state: 'finished', flags: [] })),
      )
      // Each of the second run's three rounds adds 2.
      const gain = (await finalWeight(data, 2)) - (await finalWeight(data, 1))
      assert.ok(Math.abs(gain - 6) < 1e-4, `${gain}`)
    }
  })
