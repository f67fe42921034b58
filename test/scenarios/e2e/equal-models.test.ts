/** Under LEARN, a member downloads only the large models whose bytes differ from its own. */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { startTrainer, type Trainer } from '../../../src/model/trainer/trainer.ts'
import { type LearnRule, learnRules } from '../../../src/settings/choices.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'
import { toHex } from '../../../src/util/digest.ts'
import { silentLog } from '../../../src/util/log.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'

const [dimension, steps] = [500, 2]
const firstModel = Float32Array.from({ length: dimension }, (_, i) => Math.sin(i))
const script = fileURLToPath(new URL('../../../bench/large/trainer.ts', import.meta.url))
const trainers = await Promise.all(
  Array.from({ length: 9 }, (_, site) =>
    startTrainer({ command: `"${process.execPath}" "${script}" ${dimension} ${site}`, log: silentLog }),
  ),
)
after(() => Promise.all(trainers.map((trainer) => trainer.close())))

/** Returns the distinct models that the members have published. */
async function publishedModels(learn: LearnRule, ...set: readonly string[]): Promise<string[]> {
  const assignments = [`model=${dimension}`, `training.steps=${steps}`, ...set]
  const swarm = newSwarm(withFlagDefaults(assignments, { learn, script: true }))
  for (const trainer of trainers) await trainer.load(firstModel)

  const published = new Set<string>()
  await runSimulatedSwarm({
    ...simulationOptions(swarm),
    learner: (site) => trainers[site] as Trainer,
    onStep: (_, { model }) => void published.add(toHex(bytesOf(model?.before as Float32Array))),
  })
  return [...published]
}

for (const rule of learnRules) {
  test(`under --learn ${rule}, four to nine scripts publish the same bytes`, async () => {
    for (let n = 4; n <= 9; n++) {
      const f = Math.floor((n - 1) / (rule === 'mda' ? 4 : 3))
      assert.equal((await publishedModels(rule, `n=${n}`, `f=${f}`)).length, steps, `n = ${n}`)
    }
  })

  test(`without equalModels, each script keeps its own rounding under ${rule}`, async () => {
    assert.ok((await publishedModels(rule, 'n=5', 'agreement.equalModels=false')).length > steps)
  })
}

test('a swarm of one trains exactly like its script', async () => {
  const published = await publishedModels('median', 'n=1', 'f=0', 'agreement.equalModels=true')

  const alone = trainers[0] as Trainer
  await alone.load(firstModel)
  for (let step = 1; step <= steps; step++) await alone.descend({ step }, () => false)
  assert.equal(published.at(-1), toHex(bytesOf(await alone.parameters())))
})
