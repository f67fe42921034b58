import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkDisk } from '../../../../src/cli/doctor/checks.ts'
import { type CostChoice, predictCost } from '../../../../src/daemon/cost/predict-cost.ts'
import { hasDiskFor, shortageWarnings } from '../../../../src/daemon/start/machine.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const swarmOf = (members: number, parameters: number, ...settings: string[]) =>
  newSwarm([`n=${members}`, `model=${parameters}`, 'agreement.protocol=local-steps:local=1', ...settings])

const machine = { memory: 16e9, freeMemory: 16e9, freeDisk: 2.7e9 }

test('doctor and up warn of a disk that streaming would fill', async () => {
  await using folder = await makeTemporaryDirectory('medoid-cost-')
  for (const stream of [true, false]) {
    const cost = predictCost(swarmOf(8, 20e6), { stream })
    const verdicts: string[] = []
    await checkDisk(machine, cost.disk, folder.path, (verdict) => verdicts.push(verdict))
    assert.equal(verdicts[0], stream ? 'warning' : 'ok')
    assert.match(
      `${await shortageWarnings(machine, cost, folder.path)}`,
      stream ? /under attack.*Make room/ : /^$/,
    )
  }
})

test('up warns of a memory limit that only a streaming daemon keeps', async () => {
  const small = { ...machine, memory: 1e9, freeDisk: 1e12 }
  const warnings = (stream: boolean) =>
    shortageWarnings(small, predictCost(swarmOf(8, 20e6), { stream }), 'state')
  assert.deepEqual(await warnings(true), [])
  assert.match(`${await warnings(false)}`, /of memory.* may use 1 GB/)
})

test("a restarted member's files need no new room", async () => {
  await using folder = await makeTemporaryDirectory('medoid-cost-')
  const need = { least: 0, peak: 0, underAttack: machine.freeDisk + 100 }
  assert.equal(await hasDiskFor(machine, need, folder.path), false)
  await writeFile(join(folder.path, 'checkpoint.safetensors'), new Uint8Array(100))
  assert.equal(await hasDiskFor(machine, need, folder.path), true)
})

test('the traffic counts on compression only where the encoder aims at it', () => {
  const bytesPerParameter = (parameters: number, ...settings: string[]) =>
    (predictCost(swarmOf(4, parameters, ...settings)).traffic.round / 3 / parameters).toFixed(2)
  assert.equal(bytesPerParameter(1e7), '0.32')
  assert.equal(bytesPerParameter(1e5), '0.52')
  assert.equal(bytesPerParameter(1e7, 'training.steps=3'), '0.52')
  assert.equal(bytesPerParameter(1e7, 'agreement.protocol=local-steps:bits=8'), '1.02')
})

test('a rule of your own needs memory for all vectors and its copies of them, also with streaming', () => {
  const peakUnder = (rule: string) =>
    predictCost(swarmOf(16, 100e6, `agreement.rule=${rule}`), { stream: true }).memory.peak
  assert.equal(peakUnder('own:abc') - peakUnder('trmean'), 12.8e9)
})

test('LEARN needs fewer copies of the model where it reuses its vectors', () => {
  const swarm = swarmOf(4, 20e6, 'agreement.protocol=learn', 'agreement.rule=median')
  const peakOf = (choice: CostChoice) => predictCost(swarm, choice).memory.peak
  // 20 million parameters get four threads.
  assert.equal(peakOf({ stream: true }), 300e6 + 7 * 80e6 + 3 * 20e6)
  assert.equal(peakOf({ stream: false, attack: {} }) - peakOf({ stream: false }), 3 * 80e6)
})
