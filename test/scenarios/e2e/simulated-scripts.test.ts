/** Scenarios with the field `trainer`: real scripts and the real client, in virtual time. */
import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { selectRuns } from '../../../src/lab/report/runs.ts'
import { readScenarioFile } from '../../../src/lab/sweeps/scenario-file.ts'
import { defineScenario, initScenario, type ScenarioInput, simulateSwarm } from '../../../src/lab.ts'
import { decodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { openWeightFile } from '../../../src/results/record/weights.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { initScriptFile, MedoidProcess, temporaryDirectory } from './daemons.ts'

const commandOf = (script: string) =>
  [process.execPath, join(import.meta.dirname, script)].map(quoteWord).join(' ')

/** The founder's weight starts at 8 times the seed, and each round halves its distance to the mean target. */
const averaging = {
  trainer: commandOf('simulated-site.mjs'),
  n: 4,
  f: 0,
  training: { steps: 3 },
  agreement: { protocol: 'learn', rule: 'average', modelRule: 'average' },
  evaluation: { everySteps: 1 },
}

async function simulate(fields: Partial<ScenarioInput>, trainerTimeoutMs?: number) {
  const directory = await temporaryDirectory()
  const swarmFile = join(directory, 'swarm.yaml')
  await initScriptFile(swarmFile)
  return simulateSwarm(swarmFile, { ...averaging, ...fields }, { directory, trainerTimeoutMs })
}

async function runFolders(directory: string): Promise<string[]> {
  const names = await readdir(join(directory, 'out/runs'))
  return names.sort().map((name) => join(directory, 'out/runs', name))
}

async function assertEnded(pidFile: string): Promise<void> {
  for (const pid of (await readFile(pidFile, 'utf8')).trim().split('\n')) {
    // An orphan that nobody has collected still has its number, but no command.
    assert.equal(await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => ''), '')
  }
}

for (const flags of [[], ['--learn=mda']])
  test(`a simulation ends with the bits of a rehearsal, after init --script ${flags}`, async () => {
    const directory = await temporaryDirectory()
    const medoid = (...args: string[]) => new MedoidProcess(directory, ...args).succeeds()
    const trainer = commandOf('seeded-tfjs-site.mjs')
    await medoid(
      'init',
      'swarm.yaml',
      '--script',
      ...flags,
      '--set=training.steps=4',
      '--set=config.lr=0.05',
      '--set=seed=3',
    )
    await medoid('rehearse', '--swarm=swarm.yaml', `--trainer=${trainer}`, '--no-page', '--out=models')
    const rehearsed = await openWeightFile(join(directory, 'models/peer-1/model.safetensors'))

    const { runs } = await simulateSwarm(join(directory, 'swarm.yaml'), { trainer }, { directory })

    assert.equal(runs[0]?.final?.model, await rehearsed.digest())
  })

test('a sweep gives scripts their inputs, shows their metrics, and keeps results beside a crash', async () => {
  const directory = await temporaryDirectory()
  const pids = join(await temporaryDirectory(), 'pids')
  const datasets = ['1', '2', '3', '10']
  for (const target of datasets) await writeFile(join(directory, target), target)
  const arms = [{ config: { scale: [1, 2] } }, { config: { fault: 'crash', pids } }]
  const scenario = { name: 'mine', ...averaging, task: { datasets }, seed: 2, arms }
  await writeFile(join(directory, 'scenario.yaml'), JSON.stringify(scenario))
  const flags = ['scenario.yaml', '--out=out', '--no-page']

  const sweep = new MedoidProcess(directory, 'simulate', ...flags)

  assert.equal(await sweep.ended(), 1)
  assert.match(
    sweep.output,
    /SCENARIO_TRAINER_FAILED: The script of peer 4 .*no such column.*\n {2}\| about to crash/,
  )
  await assertEnded(pids)
  // From 16, an eighth of the way to 4 or 8 remains. A run that found the other's checkpoint would start at 1000.
  assert.match(sweep.output, /weight +site\n.*scale=1.* 5\.5 +2\.5\n.*scale=2.* 9 +2\.5\n/)
  assert.match(
    await readFile(join(directory, 'out/curves.csv'), 'utf8'),
    /metric_weight,metric_site\n.*,10,2\.5\n/,
  )
  assert.ok((await readdir(join(directory, 'out'))).includes('metric-weight.svg'))
  assert.ok(!(await readdir(directory)).includes('checkpoint'))

  const [first, , crashed] = await runFolders(directory)
  assert.deepEqual(await readdir(`${first}`), ['peer-1.log', 'peer-2.log', 'peer-3.log', 'peer-4.log'])
  assert.equal(await readFile(`${first}/peer-4.log`, 'utf8'), 'about to go on\n')
  assert.match(await readFile(`${crashed}/peer-4.log`, 'utf8'), /^about to crash\n/)

  const resumed = await new MedoidProcess(directory, 'simulate', ...flags, '--arm=2').succeeds()
  assert.match(resumed, /1 of which already have results.*scale=1.* 5\.5 /s)
})

test("--save-models keeps each run's model, and never an outdated one", async () => {
  const directory = await temporaryDirectory()
  const sweep = async (scale: number[], ...flags: string[]) => {
    const scenario = { name: 'mine', ...averaging, n: 2, seed: 1, config: { scale } }
    await writeFile(join(directory, 'scenario.yaml'), JSON.stringify(scenario))
    return new MedoidProcess(
      directory,
      'simulate',
      'scenario.yaml',
      '--out=out',
      '--no-page',
      ...flags,
    ).succeeds()
  }

  assert.doesNotMatch(await sweep([2], '--save-models'), /warning/)
  // The stored run becomes arm 2.
  await sweep([4, 2], '--save-models')
  const folders = await runFolders(directory)
  const weights = []
  for (const folder of folders) {
    const { tensors } = decodeSafetensors(await readFile(join(folder, 'model.safetensors')))
    weights.push([basename(folder).slice(0, -17), tensors[0]?.name, tensors[0]?.values[0]])
  }
  // From 8, an eighth of the way to 6 or 3 remains.
  assert.deepEqual(weights, [
    ['arm-1-seed-1', 'w', 6.25],
    ['arm-2-seed-1', 'w', 3.625],
  ])

  await sweep([4, 2], '--arm=1', '--rerun')
  assert.deepEqual(await readdir(`${folders[0]}`), ['peer-1.log', 'peer-2.log', 'replaced.safetensors'])
  assert.match(
    await sweep([4, 2], '--save-models'),
    /No model was saved for 1 of the stored runs. Add --rerun/,
  )

  const homeless = new MedoidProcess(directory, 'simulate', 'scenario.yaml', '--save-models')
  assert.notEqual(await homeless.ended(), 0)
  assert.match(homeless.errors, /COMMAND_.*--save-models.*--out/)
})

test('a run whose logs cannot be written keeps its result, and warns', async () => {
  const directory = await temporaryDirectory()
  await mkdir(join(directory, 'out'))
  await writeFile(join(directory, 'out/runs'), "the user's file")
  await writeFile(join(directory, 'scenario.yaml'), JSON.stringify({ name: 'mine', ...averaging, n: 2 }))

  const flags = ['--out=out', '--no-page', '--save-models']
  const output = await new MedoidProcess(directory, 'simulate', 'scenario.yaml', ...flags).succeeds()

  assert.match(output, /logs are incomplete.*The model was not saved/s)
})

test('a data set named mnist reaches the script, if the scenario names it', async () => {
  const directory = await temporaryDirectory()
  const arms = [{ task: { data: 'mnist' } }, {}]
  await writeFile(
    join(directory, 'scenario.yaml'),
    JSON.stringify({ name: 'mine', ...averaging, n: 2, seed: 1, arms }),
  )
  const sweep = (...flags: string[]) =>
    new MedoidProcess(directory, 'simulate', 'scenario.yaml', '--no-page', ...flags).succeeds()

  assert.match(await sweep('--arm=1'), /task\.data.*a script gets no built-in data/)

  await writeFile(join(directory, 'mnist'), '16')
  // From 8, an eighth of the way remains: to 16, or without data to the members' mean number.
  assert.match(await sweep(), /weight +site\n.* 15 +1\.5\n.* 2\.31\d* +1\.5\n/)
})

test('a comparison shows the metric of a script that has neither loss nor accuracy', async () => {
  const directory = await temporaryDirectory()
  await writeFile(
    join(directory, 'scenario.yaml'),
    JSON.stringify({ name: 'mine', ...averaging, config: { fault: 'blind' } }),
  )
  assert.match(
    await new MedoidProcess(directory, 'compare', 'scenario.yaml').succeeds(),
    / train_accuracy 1\b/,
  )
})

test("a script's arm warns of the user's idle settings, and not of those of initScenario", () => {
  for (const learn of [undefined, 'mda'] as const) {
    const fields = initScenario(['training.batch=7'], { script: true, learn })
    const [arm] = defineScenario({ defaults: 'plain', name: 'mine', ...fields, trainer: 'true' }).arms
    assert.deepEqual(
      arm?.idle?.map(({ path }) => path),
      ['training.batch'],
    )
  }
})

test('an edit of the scenario keeps the key of a run with an own attack, and an edit of the attack does not', async () => {
  const directory = await temporaryDirectory()
  const keyOf = async (seed: number[], factor: number) => {
    const path = join(directory, 'scenario.yaml')
    await writeFile(path, JSON.stringify({ name: 'mine', trainer: 'true', attack: './mine.mjs', seed }))
    await writeFile(
      join(directory, 'mine.mjs'),
      `export const attack = () => ({ own }) => own.map((x) => ${factor} * x)`,
    )
    const { scenario, source } = await readScenarioFile(path)
    return selectRuns(scenario, source)[0]?.digest
  }

  const first = await keyOf([1], -1)
  assert.equal(await keyOf([1, 2], -1), first)
  assert.notEqual(await keyOf([1], -2), first)
})

test("a hanging script fails the run, even an attacker's", async () => {
  const pids = join(await temporaryDirectory(), 'pids')
  const hanging = simulate({ config: { fault: 'hang', pids }, attack: 'reverse', byzantine: 1 }, 5000)
  await assert.rejects(hanging, /peer 4 .*MODEL_TRAINER_TOO_SLOW.*\n {2}\| about to hang$/)
  await assertEnded(pids)
})

test('all arms are measured at the same sites, and an impossible attack is refused', async () => {
  const { runs } = await simulate({ attack: ['none', 'label-flip'], byzantine: 1 })
  assert.equal(runs[0]?.final?.metrics?.site, 2)
  assert.equal(runs[1]?.outcome, 'refused')
})

test('a script that diverges, leaves or never evaluates gives no false figure', async () => {
  const { runs, notes } = await simulate({ config: { fault: ['diverge', 'leave', 'blind'] } })
  assert.deepEqual(
    runs.map(({ outcome }) => outcome),
    ['diverged', 'done', 'done'],
  )
  assert.match(notes.join('\n'), /arm 2: peer 4: The script asked for an early end/)
  assert.match(notes.join('\n'), /arm 3: The script passes no evaluate/)
  assert.equal(runs[2]?.final?.accuracy, null)
  assert.deepEqual(runs[2]?.final?.metrics, { train_accuracy: 1 })
})

test('a member that crashes in virtual time returns with a new process', async () => {
  const pids = join(await temporaryDirectory(), 'pids')
  const crashes = [{ members: [1], atMs: 500, backAtMs: 900 }]
  const { runs } = await simulate({ f: 1, agreement: {}, training: { steps: 30 }, crashes, config: { pids } })
  assert.equal(runs[0]?.final?.bySite?.length, 4)
  assert.equal((await readFile(pids, 'utf8')).trim().split('\n').length, 5)
  await assertEnded(pids)
})
