/** A scenario that names a swarm file. */

import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { runArm } from '../../../../src/lab/runs/run-arm.ts'
import { checkScenario } from '../../../../src/lab/scenarios/scenario.ts'
import type { ArmSettings } from '../../../../src/lab/scenarios/scenario-schema.ts'
import { initScenario, initSettings } from '../../../../src/lab/sweeps/init-settings.ts'
import { readScenarioFile } from '../../../../src/lab/sweeps/scenario-file.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { formatSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { scriptFile } from '../../../harness/script-file.ts'

const swarmFile = (...set: string[]) => formatSwarmFile(newSwarm(set).settings)

async function read(swarm: string, scenario = '') {
  await using directory = await makeTemporaryDirectory('medoid-scenario-')
  const path = join(directory.path, 'scenario.yaml')
  await writeFile(join(directory.path, 'swarm.yaml'), swarm)
  await writeFile(path, `name: trial\nswarm: swarm.yaml\n${scenario}`)
  const file = await readScenarioFile(path)
  return { ...file, first: file.scenario.arms[0]?.settings as ArmSettings }
}

test('a scenario gets the settings of its swarm file, and names those that it leaves out', async () => {
  const set = ['n=5', 'seed=9', 'task.split=dirichlet', 'task.alpha=0.2', 'training.freeze=[a, b]']
  const { first, scenario, notes } = await read(swarmFile(...set))
  const { settings } = newSwarm(set)
  const { scriptMomentum: _, ...training } = settings.training
  assert.equal(scenario.arms.length, 1)
  assert.deepEqual(first.training, training)
  for (const name of [
    'edition',
    'n',
    'f',
    'seed',
    'model',
    'data',
    'agreement',
    'synchrony',
    'lookupTables',
  ] as const)
    assert.deepEqual(first[name], settings[name], name)
  assert.deepEqual([first.task.data, first.task.split, first.task.alpha], ['mnist', 'dirichlet', 0.2])
  assert.deepEqual(notes, [])
  assert.deepEqual((await read(swarmFile('saveEverySteps=7'))).notes, [
    'swarm.yaml: the simulation ignores these settings: saveEverySteps',
  ])
})

test('fields of the scenario win, and its last list still varies fastest', async () => {
  const { scenario } = await read(swarmFile(), 'training: { steps: [3, 4] }\nn: [5, 6]\nseed: [7, 8]')
  assert.deepEqual(
    scenario.arms.map(({ settings: { n, training }, seeds }) => [
      training.steps,
      n,
      training.batch,
      ...seeds,
    ]),
    [
      [3, 5, 64, 7, 8],
      [3, 6, 64, 7, 8],
      [4, 5, 64, 7, 8],
      [4, 6, 64, 7, 8],
    ],
  )
})

test('the swarm of a script runs with a stand-in, and has the outage rule', async () => {
  const fields =
    'attack: silent\ntask: { data: quadratic, apart: 1 }\ntraining: { steps: 8, learningRate: { rate: 0.2 } }'
  const { first, notes } = await read(scriptFile('agreement.serverOptimiser=none'), fields)
  assert.match(notes?.[0] ?? '', /the script does not run/)
  const lossOf = async (settings: ArmSettings) => (await runArm(settings)).final?.loss ?? Number.NaN
  assert.ok((await lossOf(first)) < 0.1)
})

test('what cannot be simulated is refused, unless the scenario replaces it', async () => {
  const peer = '12D3KooWP15B4pfa2r89hyHjeczcQ5Mm75N54xM46r7KieX54Rb2'
  const standIn = 'task: { data: quadratic }'
  const cases: [swarm: string, message: RegExp, scenario?: string, replacement?: string][] = [
    [scriptFile(), /script\. Name it in the scenario, as in trainer:/, '', standIn],
    [swarmFile('model=100'), /script\. Name it in the scenario, as in trainer:/, '', standIn],
    [scriptFile(), /stand-in/, `arms: [{ ${standIn} }, { n: 5 }]`, standIn],
    [scriptFile('training.scriptMomentum=0.5'), /scriptMomentum/, standIn, 'training: { momentum: 0.5 }'],
    [swarmFile('task.data=own'), /own data/, '', 'task: { datasets: [a, b, c, d] }'],
    [swarmFile('task.split=own'), /task\.split/, '', 'task: { split: iid }'],
    [`agreement: { rule: 'own:${'a'.repeat(64)}' }`, /rule's file/, '', 'agreement: { rule: median }'],
    [swarmFile('weights=first.safetensors'), /its setting weights/],
    [swarmFile('limits.window=8'), /its setting limits\.window/],
    [swarmFile(`membership.evaluators=[${peer}]`), /its setting membership\.evaluators/],
    [swarmFile(`membership.sizes.${peer}=5`), /its setting membership\.sizes/],
  ]
  for (const [swarm, message, scenario = '', replacement] of cases) {
    await assert.rejects(read(swarm, scenario), { code: 'SCENARIO_CANNOT_SIMULATE', message })
    if (replacement !== undefined) await read(swarm, `${scenario}\n${replacement}`)
  }
})

test('a swarm file must be valid, and only the top of a scenario file can name it', async () => {
  await assert.rejects(read('n: many'), { code: 'SWARM_BAD_VALUE' })
  const misplaced = { code: 'SCENARIO_BAD_VALUE', message: /swarm is set here and must be at the top/ }
  await assert.rejects(read(swarmFile(), 'arms: [{ swarm: other.yaml }]'), misplaced)
  assert.throws(() => checkScenario({ defaults: 'plain', name: 'code', swarm: 'swarm.yaml' }), misplaced)
})

test("lookupTables: auto finds the model's embedding tables, as a founder does", async () => {
  await using directory = await makeTemporaryDirectory('medoid-scenario-')
  const data = join(directory.path, 'text.txt')
  await writeFile(data, [...'abcdefgh'].map((letter) => `${letter}xy `.repeat(100)).join(''))
  const set = ['task.data=own', 'data.kind=text', 'data.window=4', 'model=gpt:layers=1,width=8,heads=1']
  const common = {
    name: 'tables',
    ...initSettings([
      ...set,
      'training.steps=1',
      'training.batch=2',
      'agreement.protocol=local-steps:local=1',
    ]),
    task: { data },
  }
  const lossOf = async (changes: object) => {
    const [arm] = checkScenario({ defaults: 'plain', ...common, ...changes }).arms
    return (await runArm(arm?.settings as ArmSettings)).final?.loss
  }
  assert.notEqual(await lossOf({}), await lossOf({ lookupTables: 'none' }))
  await assert.rejects(lossOf({ lookupTables: ['missing'] }), { code: 'SCENARIO_BAD_VALUE' })
  await assert.rejects(lossOf({ lookupTables: ['a'], agreement: {} }), /lookupTables is a list/)
})

test('initScenario has the waiting of init, and initSettings leaves a scenario its own', () => {
  const set = ['synchrony.roundLimitMs=3600000']
  const { synchrony, ...others } = initScenario(set)
  assert.deepEqual(
    [synchrony.deadlineMs, synchrony.waitForSlow, synchrony.roundLimitMs],
    ['auto', true, 3_600_000],
  )
  const [arm] = checkScenario({ name: 'waiting', ...initScenario(set) }).arms
  assert.deepEqual(arm?.settings.synchrony, synchrony)
  assert.deepEqual(initSettings(set), others)
})

test('a swarm file in the place of a scenario is recognised, and keeps its error code', async () => {
  await using directory = await makeTemporaryDirectory('medoid-scenario-')
  const path = join(directory.path, 'mine.yaml')
  const readAsScenario = (text: string) => writeFile(path, text).then(() => readScenarioFile(path))
  const message = /mine\.yaml is a swarm file, not a scenario\..*"swarm: mine\.yaml"/
  for (const text of [swarmFile(), scriptFile()])
    await assert.rejects(readAsScenario(text), { code: 'SCENARIO_BAD_VALUE', message })
  await assert.rejects(readAsScenario('name: x\nsaveEverySteps: 4'), {
    code: 'SCENARIO_UNKNOWN_FIELD',
    message,
  })
  for (const field of ['attack: silent', 'task: { data: quadratic }'])
    await assert.rejects(readAsScenario(`name: x\nsaveEverySteps: 4\n${field}`), /no field "saveEverySteps"/)
  await assert.rejects(readAsScenario('n: 4'), /name is absent/)
})

test('the advised stand-in for a script is accepted', async () => {
  const cases: [swarm: string, scenario: string, data: string][] = [
    [scriptFile(), '', 'quadratic'],
    [scriptFile('privacy.epsilon=3'), '', 'mnist'],
    [scriptFile(), 'arms: [{}, { privacy: { epsilon: 3 } }]', 'mnist'],
    [scriptFile(), 'training: { optimiser: { kind: adam } }', 'mnist'],
  ]
  for (const [swarm, scenario, data] of cases) {
    const standIn = `task: { data: ${data} }`
    await assert.rejects(read(swarm, scenario), ({ message }: Error) => message.includes(standIn))
    await read(swarm, `${scenario}\n${standIn}`)
  }
})

test('an empty swarm file is refused, as by medoid check', async () => {
  for (const text of ['', '# nothing\n'])
    await assert.rejects(read(text), { code: 'DAEMON_EMPTY_SWARM_FILE', message: /swarm\.yaml/ })
})

test('a directory in the place of a swarm file gets no advice to overwrite it', async () => {
  await using directory = await makeTemporaryDirectory('medoid-scenario-')
  const path = join(directory.path, 'scenario.yaml')
  await mkdir(join(directory.path, 'state'))
  await writeFile(path, 'name: trial\nswarm: state')
  const message =
    /^SWARM_UNREADABLE: Cannot read the swarm file \S*state: it is a directory\. Give the path of/
  await assert.rejects(readScenarioFile(path), { code: 'SWARM_UNREADABLE', message })
})

test('an error inside the swarm file names that file', async () => {
  const cases: [text: string, code: string][] = [
    ['synchrony: { lat: 0 }', 'SWARM_UNKNOWN_FIELD'],
    ['task: { data: quadratic }', 'SWARM_BAD_VALUE'],
    ['n: [', 'SWARM_NOT_YAML'],
  ]
  for (const [text, code] of cases) {
    const message = new RegExp(`^${code}: In swarm\\.yaml, the swarm file of \\S*scenario\\.yaml: (?!SWARM)`)
    await assert.rejects(read(text), { code, message })
  }
})
