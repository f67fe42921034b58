/** Real daemons train a quantised PyTorch model, and each restarts five times. Needs a build, and `PYTHON` with PyTorch. */

import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { checkRecord } from '../../src/results/record/check-record.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { builtCli as cli, Medoid, setFlags } from '../harness/medoid-process.ts'
import { rosterIn } from '../harness/recorded-roster.ts'
import { RestartableSwarm } from '../harness/restartable-swarm.ts'

const rounds = 20

/** The exact buffer counts each site's trainings in the model, and the local one counts them at the site. */
const script = `
import json, time, medoid, torch
from torch import nn

torch.manual_seed(0)
model = nn.Sequential(nn.Linear(100, 500), nn.ReLU(), nn.Linear(500, 1))
model.register_buffer("shared", torch.zeros(3))
model.register_buffer("own", torch.zeros(1))
with medoid.join(model, local=["own"]) as swarm:
    while swarm.receive():
        for x in torch.randn(10, 32, 100):
            model.zero_grad()
            (model(x) - x[:, :1]).square().mean().backward()
            for weight in model.parameters():
                weight.data -= 0.01 * weight.grad
        model.shared[swarm.member - 1] += 3
        model.own += 1
        time.sleep(0.5 * swarm.member)
        swarm.send(samples=320)
counts = [round(count, 2) for count in model.shared.tolist() + model.own.tolist()]
(swarm.state_directory / "counts.json").write_text(json.dumps(counts))
`

test('after fifteen restarts among three daemons, all sixty updates count', async () => {
  await using folder = await makeTemporaryDirectory('medoid-restarts-')
  await writeFile(join(folder.path, 'train.py'), script)
  await using swarm = new RestartableSwarm({
    ...{ directory: folder.path, cli, n: 3 },
    init: ['--script', ...setFlags(['f=0', `training.steps=${rounds}`])],
    up: ['--trainer', `${process.env.PYTHON ?? 'python3'} train.py`, '--no-baseline'],
  })
  await swarm.found()
  for (let restart = 0; restart < 15; restart++) {
    const member = restart % 3
    await swarm.untilCompleted(member, restart + 3)
    await setTimeout(300 * (restart % 5))
    await swarm.stop([member], restart % 2 === 0 ? 'SIGKILL' : 'SIGINT')
    swarm.restart([member])
  }
  await swarm.finish()

  for (const data of swarm.members.map((member) => swarm.dataOf(member))) {
    const read = async (name: string) => JSON.parse(await readFile(join(data, name), 'utf8'))
    assert.deepEqual(await read('counts.json'), Array(4).fill(rounds))
    const { members } = await checkRecord(await read('record.json'), 'record.json')
    assert.deepEqual(
      members.map(({ observed }) => observed.trained),
      Array(3).fill(rounds),
    )
    const record = join(data, 'record.json')
    await new Medoid(['verify', record, join(data, 'model.safetensors'), '--roster', rosterIn(record)], {
      cli,
    }).succeeds()
  }
})
