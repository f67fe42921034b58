import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemberLogs } from '../../../../src/lab/rehearsal/member-logs.ts'
import { startTrainer } from '../../../../src/model/trainer/trainer.ts'
import { createLog } from '../../../../src/util/log.ts'
import { normalisedTrainer } from './line-trainer.ts'

const cases = [
  { device: 'cpu', gpu: 0, warns: true },
  { device: 'webgpu', gpu: 1, warns: true },
  { device: 'cpu and cuda:0', gpu: 1, warns: false },
  { device: 'cpu', gpu: undefined, warns: false },
]

for (const { device, gpu, warns } of cases)
  test(`the device ${device} is named once, and --gpu ${gpu} gets ${warns ? 'a' : 'no'} warning`, async (t) => {
    const member = { peer: '12D3KooWa', number: 1, name: 'member 1' }
    const logs = new MemberLogs([member])
    const log = createLog({ level: 'info', format: 'json', write: (line) => logs.add(member, line) })
    const command = normalisedTrainer({ trained: { samples: 12, device } })
    const trainer = await startTrainer({ command, log, gpu })
    t.after(() => trainer.abort())
    for (const step of [1, 2]) await trainer.descend({ step, round: step }, () => false)
    const lines = logs.takeLines()
    assert.equal(
      lines.filter((line) => line.startsWith(`member 1: the script trains on ${device}`)).length,
      1,
    )
    assert.equal(lines.join().includes('MODEL_TRAINER_UNUSED_GPU'), warns)
  })
