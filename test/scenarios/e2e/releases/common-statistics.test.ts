/**
 * Founders of 0.13.0 signed the model of a start with placeholder statistics. These runs of two members, whose scripts got
 * the arguments 10 and 30, were stopped: `agreed` before any script had built its real model, and `trained` in round 3.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { modelPath } from '../../../../src/daemon/state/state-directory.ts'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import { onLoopback } from '../../../harness/medoid-process.ts'
import { restoreFiles } from '../../../releases/releases.ts'
import { withPython } from '../../../unit/model/trainer/line-trainer.ts'
import { MedoidProcess, temporaryDirectory } from '../daemons.ts'

for (const run of ['agreed', 'trained'])
  test(`the run ${run} of 0.13.0 finishes, and its model has the common statistics`, withPython, async () => {
    const directory = await temporaryDirectory()
    await restoreFiles('dd64eda5b', 'common-statistics', directory)
    const up = (member: number, x: number, ...words: readonly string[]) => {
      const own = ['--data', `${run}/${member}`, '--trainer', `python3 train.py ${x}`]
      return new MedoidProcess(directory, 'up', ...own, ...words, ...onLoopback, '--no-page')
    }

    const founder = up(1, 10, '--swarm', 'swarm.yaml', '--baseline')
    await up(2, 30, ...(await founder.invitation())).succeeds()
    assert.doesNotMatch((await founder.succeeds()) + founder.errors, /no verdict|DAEMON_OTHER/)

    for (const member of ['1', '2']) {
      const { tensors } = await readTensorFile(modelPath(join(directory, run, member)))
      assert.equal(tensors.find(({ name }) => name === 'shift')?.values[0], 30)
    }
  })
