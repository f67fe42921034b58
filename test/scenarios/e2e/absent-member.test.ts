/** Three of four sites start a run of a script. The fourth arrives when the founder is gone. */
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { openKey } from '../../../src/daemon/state/key.ts'
import { makeStateDirectory } from '../../../src/daemon/state/state-directory.ts'
import { silentLog } from '../../../src/util/log.ts'
import { killAll, onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { withPython } from '../../unit/model/trainer/line-trainer.ts'
import { MedoidProcess, temporaryDirectory, waitForStatus } from './daemons.ts'

/** Each site has other data, and builds another model. The founder's script holds the run up in its third round. */
const script = `
import random, sys, time, medoid
x = float(sys.argv[1])
mean, std = medoid.common_statistics([[x + i] for i in range(21)], ["age"])
model = {"w": [random.random()]}
rounds = 0
with medoid.join(model, lambda: {"loss": model["w"][0], "mean": mean[0], "samples": 21}) as swarm:
    while swarm.receive():
        rounds += 1
        if x == 10 and rounds == 3:
            time.sleep(600)
        model["w"][0] += (x - mean[0]) / std[0] / 100
        swarm.send(samples=21)
`

test(
  'a latecomer gets the model and the statistics of the others, and the record says so',
  withPython,
  async () => {
    const directory = await temporaryDirectory()
    const file = (...names: string[]) => join(directory, ...names)
    const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
    const up = (name: string, x: number, ...origin: readonly string[]) =>
      medoid(
        'up',
        ...origin,
        '--data',
        file(name),
        '--name',
        name,
        '--no-page',
        '--no-baseline',
        ...onLoopback,
        '--trainer',
        `python3 train.py ${x}`,
      )
    await writeFile(file('train.py'), script)
    const ids: string[] = []
    for (const name of ['Bern', 'Oslo', 'Riga']) {
      await makeStateDirectory(file(name))
      ids.push((await openKey(file(name), silentLog)).peer)
    }
    const set = setFlags(['training.steps=8', 'membership.waitForAbsentMs=1000'])
    await medoid('init', 's.yaml', '--script', '--data', 'Rome', '--admit', `${ids}`, ...set).succeeds()
    const founder = up('Rome', 10, '--swarm', 's.yaml')
    const invitation = await founder.invitation()
    const [bern, oslo] = [up('Bern', 20, ...invitation), up('Oslo', 30, ...invitation)]
    await waitForStatus(file('Bern'), ({ step }) => step >= 2)
    await killAll([founder])

    const riga = up('Riga', 900, ...(await bern.invitation()))
    for (const site of [bern, oslo, riga])
      assert.match(
        await site.succeeds(),
        /^absent +Riga missed the start and joined later; .* no attacker while they were away$/m,
      )
    const read = (site: string, name: string) => readFile(file(site, name))
    for (const name of ['medoid-statistics.json', 'first-model.bin'])
      assert.deepEqual(await read('Riga', name), await read('Rome', name))
    assert.deepEqual(JSON.parse(`${await read('Riga', 'medoid-statistics.json')}`).mean, [30])
    const { roster } = JSON.parse(`${await read('Riga', 'record.json')}`)
    const verified = await medoid(
      'verify',
      'Riga/record.json',
      'Oslo/model.safetensors',
      '--roster',
      roster,
    ).succeeds()
    assert.match(verified, /Attendance: Riga missed the start and joined later/)
    assert.match(verified, /3 members vouch/)
  },
)
