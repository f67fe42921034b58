import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { modelShape, readModel } from '../../../src/model/files/model-file.ts'
import { lineTrainer, withPython } from '../../unit/model/trainer/line-trainer.ts'
import { readReport, startSwarm, temporaryDirectory } from './daemons.ts'

test(
  'under learn, four daemons train the scripts of their users, although one attacks and one script is killed on the way',
  withPython,
  async () => {
    const marker = join(await temporaryDirectory(), 'was killed')
    const trainers = [lineTrainer(-0.1), lineTrainer(0, marker), lineTrainer(0.1), lineTrainer(0)]
    const flags = trainers.map((trainer) => ['--trainer', trainer])
    flags[3]?.push('--attack', 'sign-flip:scale=10')
    const settings = [
      'training.steps=10',
      'training.momentum=0',
      'agreement.protocol=learn',
      // LEARN has no waitForSlow. If the restarted script missed a step, the attacker could move the result.
      'synchrony.deadlineMs=60000',
    ]
    const { peers, data } = await startSwarm(4, settings, flags)
    for (const peer of peers) await peer.succeeds()

    assert.ok(existsSync(marker))
    assert.match(peers[1]?.errors ?? '', /MODEL_TRAINER_EXITED/)
    const tensors = { slope: 3, offset: -1 }
    const layout = Object.keys(tensors).map((name, i) => ({ name, shape: [1], start: i, end: i + 1 }))
    for (const directory of data.slice(0, 3)) {
      const { step, failure, evaluation } = await readReport(directory)
      assert.deepEqual([step, failure, evaluation?.samples], [10, undefined, 4])
      const file = join(directory, 'model.safetensors')
      const { parameters } = await readModel(file, { ...modelShape(2), layout })
      for (const [i, expected] of Object.values(tensors).entries())
        assert.ok(Math.abs((parameters[i] ?? 0) - expected) < 0.2, `${directory}: ${parameters}`)
    }
  },
)

test(
  "every member sees the size that each script claims, also a streaming member and an attacker's",
  withPython,
  async () => {
    const flags = [-0.1, 0, 0.1, 0].map((shift) => ['--trainer', lineTrainer(shift)])
    flags[1]?.push('--stream')
    flags[3]?.push('--attack', 'sign-flip:scale=10')
    const { peers, data } = await startSwarm(4, ['training.steps=10'], flags)
    for (const peer of peers) await peer.succeeds()
    for (const directory of data.slice(0, 3)) {
      const { members, faults, evaluation } = await readReport(directory)
      assert.deepEqual([members.map(({ size }) => size), faults], [[4, 4, 4, 4], []])
      assert.ok((evaluation?.loss ?? 1) < 0.05, `${evaluation?.loss}`)
    }
  },
)

test(
  'scripts learn beside a member that searches against the rule, and is caught claiming two sizes',
  withPython,
  async () => {
    const flags = [-0.1, 0, 0.1, 0].map((shift) => ['--trainer', lineTrainer(shift)])
    flags[3]?.push('--attack', 'oppose:claim=split,rush=30000')
    // With commitments, a member that claims two sizes would be left out.
    const settings = ['training.steps=10', 'agreement.commitReveal=false']
    const { peers, data } = await startSwarm(4, settings, flags)
    for (const peer of peers.slice(0, 3)) await peer.succeeds()
    const reports = await Promise.all(data.slice(0, 3).map(readReport))
    const attacker = reports[0]?.members.find(({ size }) => size === 1 || size === 2 ** 32 - 1)
    const faults = reports.flatMap(({ faults }) => faults.map(({ peer, code }) => `${peer} ${code}`))
    assert.deepEqual(new Set(faults), new Set([`${attacker?.peer} MESH_EQUIVOCATION`]))
    assert.equal(attacker?.missed, 0)
    for (const { evaluation } of reports) assert.ok((evaluation?.loss ?? 1) < 0.05, `${evaluation?.loss}`)
  },
)
