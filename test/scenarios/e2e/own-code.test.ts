/** An attack and a rule with state, from the same two files in the simulator and at daemons. */
import assert from 'node:assert/strict'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { initSettings } from '../../../src/lab/sweeps/init-settings.ts'
import { readRuleFile, readScriptFile } from '../../../src/settings/script-file.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { readReport, startSwarm, temporaryDirectory, waitForStatus } from './daemons.ts'

const steps = 24
const settings = [
  'n=4',
  'f=1',
  'task.data=own',
  'data.kind=table',
  'data.target=y',
  'model=table:hidden=8',
  `training.steps=${steps}`,
]

/** Sends a reversed running mean of an honest update. */
const attack = `export const attack = () => {
  let mean
  return ({ phase, round, honest, own }) => {
    if (phase !== 'gradient') return own
    if (round === 3 && honest.length < 3) throw new Error('the attack lacks an honest update')
    mean = honest[0].map((x, k) => (x + (mean?.[k] ?? 0)) / 2)
    return mean.map((x) => -3 * x)
  }
}`

/** Leaves out the member whose updates have given the largest sum of losses. At a daemon, it also holds round 6 until the restart. */
const rule = `import { appendFileSync, existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
export const createRule = (state) => async ({ updates, members, round, model, loss }) => {
  const age = (state.get('age')?.[0] ?? 0) + 1
  state.set('age', Float32Array.of(age))
  const { argv } = process
  if (argv.includes('--data')) {
    while (round === 6 && !existsSync('restarted')) await setTimeout(50)
    appendFileSync(argv[argv.indexOf('--data') + 1] + '.ages', age + ' ')
  }
  const before = await loss(model)
  const harms = []
  for (const [i, member] of members.entries()) {
    harms.push((state.get(member)?.[0] ?? 0) + (await loss(model.map((x, k) => x - updates[i][k]))) - before)
    state.set(member, Float32Array.of(harms[i]))
  }
  const kept = updates.toSpliced(harms.indexOf(Math.max(...harms)), 1)
  return model.map((_, k) => kept.reduce((sum, update) => sum + update[k], 0) / kept.length)
}`

async function writeSite(directory: string, site: number): Promise<string> {
  const random = seededRandom(site, 'site')
  const row = () => {
    const [a, b] = [random.normal() + site / 4, random.normal()]
    return `${a.toFixed(3)},${b.toFixed(3)},${a + b + random.normal() / 2 > 0.5 ? 'ill' : 'well'}\n`
  }
  const path = join(directory, `site-${site}`)
  await mkdir(path)
  for (const name of ['train.csv', 'test.csv'])
    await writeFile(join(path, name), `a,b,y\n${Array.from({ length: 2000 }, row).join('')}`)
  return path
}

test("daemons agree with the simulator, and a rule's state survives a kill", async (t) => {
  const directory = await temporaryDirectory()
  const [attackFile, ruleFile] = [join(directory, 'attack.mjs'), join(directory, 'rule.mjs')]
  await writeFile(attackFile, attack)
  await writeFile(ruleFile, rule)
  const datasets = await Promise.all([1, 2, 3, 4].map((site) => writeSite(directory, site)))
  const [arm] = defineScenario({
    ...initSettings(settings),
    name: 'own code',
    backend: 'cpu',
    task: { datasets },
    attack: (await readScriptFile(attackFile)).attack,
    arms: [{ agreement: { rule: (await readRuleFile(ruleFile)).rule } }],
  }).arms
  const { final } = await runArm(arm?.settings ?? assert.fail())

  const flags = datasets.map((dataset) => ['--dataset', dataset, '--rule', ruleFile, '--no-baseline'])
  flags[3]?.push('--attack', attackFile)
  const { peers, data, ...swarm } = await startSwarm(4, settings, flags)
  const [, killed = '', , attacker = ''] = data
  await waitForStatus(killed, ({ step }) => step === 5)
  peers[1]?.kill('SIGKILL')
  await peers[1]?.ended()
  const restarted = swarm.restart(1)
  await waitForStatus(killed, ({ phase }) => phase === 'ready' || phase === 'learning')
  await writeFile(join(swarm.directory, 'restarted'), '')
  await Promise.all(peers.with(1, restarted).map((peer) => peer.succeeds()))

  const ages = (await readFile(`${killed}.ages`, 'utf8')).trim().split(' ').map(Number)
  assert.ok(ages.length > 5, 'the member took part again')
  // The restart may take its last round again, with the state from before that round.
  const distinct = ages.filter((age, i) => age !== ages[i - 1])
  assert.ok(ages.length - distinct.length <= 1)
  assert.deepEqual(
    distinct,
    distinct.map((_, i) => i + 1),
  )
  const { attackCounts } = await readReport(attacker)
  assert.ok(Number(attackCounts?.forged) > steps / 2, JSON.stringify(attackCounts))
  for (const [i, simulated] of (final?.bySite ?? assert.fail()).entries()) {
    const { evaluation } = await readReport(data[i] ?? '')
    t.diagnostic(`accuracy ${evaluation?.accuracy}, simulated ${simulated.accuracy}`)
    assert.ok(Number(simulated.accuracy) > 0.85)
    assert.ok(Math.abs(Number(evaluation?.accuracy) - Number(simulated.accuracy)) < 0.01)
  }
})
