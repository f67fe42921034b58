/** A stored result is reused only for the same inputs. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { lateForgeries } from '../../../../src/attack/corrected-attacks.ts'
import { ownAttack } from '../../../../src/attack/own-attack.ts'
import { correctionOf } from '../../../../src/lab/report/corrections.ts'
import { selectRuns } from '../../../../src/lab/report/runs.ts'
import { readJournal } from '../../../../src/lab/results.ts'
import { runArm } from '../../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { armSchema } from '../../../../src/lab/scenarios/scenario-schema.ts'
import { readAttackInputs, reusableRuns } from '../../../../src/lab/stress/attack-inputs.ts'
import type { StressRun } from '../../../../src/lab/stress/report.ts'
import { repeatableRunsName } from '../../../../src/lab/sweeps/repeatable-runs.ts'
import { readScenarioFile } from '../../../../src/lab/sweeps/scenario-file.ts'
import { readSweepInputs } from '../../../../src/lab/sweeps/stored-results.ts'
import { testedCli } from '../../../harness/medoid-process.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-stored-'))
const out = join(directory, 'out')

async function write(name: string, text: string): Promise<string> {
  const path = join(directory, name)
  await mkdir(dirname(path), { recursive: true })
  await writeFile(path, text)
  return path
}

async function runsOf(path: string) {
  const file = await readScenarioFile(path)
  const inputs = await readSweepInputs(file, out)
  return selectRuns(file.scenario, file.source, {}, inputs).map(({ digest, arm }) => ({
    digest,
    label: arm.label,
  }))
}

const digestOf = async (path: string) => (await runsOf(path))[0]?.digest
const attack = 'export const attack = () => ({ own }) => own.map((x) => -x)'

test('files of one name get different labels and digests, and one file keeps its name', async () => {
  for (const folder of ['weak', 'strong'])
    await write(`${folder}/mine.mjs`, `${attack}\nexport const rule = (vectors) => vectors[0]`)
  const files = '[./weak/mine.mjs, ./strong/mine.mjs]'
  for (const setting of [`attack: ${files}`, `agreement: { rule: ${files} }`]) {
    const [weak, strong] = await runsOf(await write('twins.yaml', `name: x\n${setting}`))
    assert.deepEqual([weak?.label, strong?.label], ['mine #1', 'mine #2'])
    assert.notEqual(weak?.digest, strong?.digest)
  }
  const arms = 'arms: [{ attack: ./weak/mine.mjs }, { attack: ./weak/mine.mjs, label: b }, { attack: zero }]'
  assert.equal((await runsOf(await write('one.yaml', `name: x\n${arms}`)))[0]?.label, 'mine')
})

test('the digest covers imported files and named variables', async () => {
  await write('deep.mjs', 'export const strength = 1')
  await write('helper.mjs', "export * from './deep.mjs'\nprocess.env.MEDOID_TEST_STRENGTH")
  const script = await write('importing.mjs', `import './helper.mjs'\n// A process\n${attack}`)
  const path = await write('imports.yaml', 'name: x\nattack: [./importing.mjs, zero]')
  const [first, builtIn] = await runsOf(path)
  const stored = [{ behaviour: script, attackInputs: (await readAttackInputs(script)).stamp } as StressRun]
  const stressed = async () => reusableRuns(stored, new Map([[script, await readAttackInputs(script)]]))
  assert.deepEqual((await stressed()).runs, stored)

  await write('deep.mjs', 'export const strength = 2')
  const edited = await digestOf(path)
  assert.deepEqual((await stressed()).runs, [])
  process.env.MEDOID_TEST_STRENGTH = '3'
  assert.equal(new Set([first?.digest, edited, await digestOf(path)]).size, 3)

  await write('deep.mjs', "await import('./late.mjs')")
  await write('late.mjs', '1')
  const before = await digestOf(path)
  await write('late.mjs', '2')
  const [own, other] = await runsOf(path)
  assert.notEqual(own?.digest, before)
  assert.deepEqual(other, builtIn)
})

test('the digest covers the contents of data and model files', async () => {
  const [table, model] = [await write('data/a/t.csv', '1'), await write('m.onnx', '1')]
  const path = await write('files.yaml', `name: x\nmodel: ${model}\ntask: { data: ${directory}/data }`)
  const digests = [await digestOf(path)]
  await writeFile(table, '1')
  assert.equal(await digestOf(path), digests[0])
  for (const file of [table, model]) {
    await writeFile(file, '2')
    digests.push(await digestOf(path))
  }
  assert.equal(new Set(digests).size, 3)
})

test("the digest of a script's run covers its code and data, but no results, other arms or place", async (t) => {
  const original = process.cwd()
  t.after(() => process.chdir(original))

  const scenario = 'name: x\nn: 2\nf: 0\ntrainer: python ../train.py\ntask: { datasets: [a.csv, b] }\n'
  const inputs = ['../train.py', 'lib/model.py', 'config.yaml', 'a.csv', 'b/images.npy']
  for (const name of inputs) await write(`project/${name}`, '1')
  process.chdir(dirname(await write('project/s.yaml', scenario)))

  const digests = [await digestOf('s.yaml')]
  for (const name of inputs) {
    await writeFile(name, '2')
    digests.push(await digestOf('s.yaml'))
  }
  assert.equal(new Set(digests).size, 1 + inputs.length)

  for (const name of ['train.log', 'loss.svg', 'shards/1/runs.jsonl', '.editor/model.py'])
    await write(`project/${name}`, '1')
  await writeFile('mine.mjs', attack)
  await writeFile('s.yaml', `${scenario}arms: [{}, { attack: ./mine.mjs }]`)
  await cp('.', '../elsewhere', { recursive: true })
  process.chdir('../elsewhere')
  assert.equal(await digestOf('s.yaml'), digests.at(-1))
})

test('a stored run with 4 bits is repeated, because that value now means rotated signs', () => {
  const correctionAt = (gradientBits: 4 | 8) =>
    correctionOf(
      defineScenario({ name: 'x', agreement: { gradientBits } }).arms[0]?.settings ?? assert.fail(),
    )
  assert.match(`${correctionAt(4)}`, /rotated signs/)
  assert.equal(correctionAt(8), undefined)
})

test('plain runs keep the digests that 0.13.0 gave them in edition 3, unless their attack rushes', async () => {
  await write('plain.mjs', attack)
  const path = await write('old.yaml', 'name: x\ndefaults: plain\nattack: [backdoor, ./plain.mjs]')
  const [backdoor, own] = await runsOf(path)
  assert.equal(backdoor?.digest, 'c2f5595763ebacdb')
  assert.notEqual(own?.digest ?? assert.fail(), '02219c798f9d166f')
})

/** Runs the scenario NAME.yaml, with NAME as the directory for results. */
async function simulate(name: string, ...flags: string[]): Promise<string> {
  const words = [testedCli, 'simulate', `${name}.yaml`, '--out', name, '--no-page', '--jobs', '1', ...flags]
  return (await promisify(execFile)(process.execPath, words, { cwd: directory })).stdout
}

const read = (name: string) => readFile(join(directory, name), 'utf8')

/** Writes NAME.yaml, with an attack that reads strength.txt. */
async function writeReader(name: string, fields = ''): Promise<void> {
  await write('strength.txt', '1')
  await write(
    'opens.mjs',
    `import { readFileSync } from 'node:fs'
    const strength = Number(readFileSync('strength.txt', 'utf8'))
    export const attack = () => ({ own }) => own.map((x) => strength * x) // process each coordinate`,
  )
  const swarm = 'task: { data: quadratic }\ntraining: { steps: 2 }'
  await write(`${name}.yaml`, `name: x\nattack: ./opens.mjs\n${swarm}${fields}`)
}

test('code that imports the file system runs again, and keeps its rows', async () => {
  await writeReader('opens')
  await simulate('opens')

  const [journal, table] = [await read('opens/runs.jsonl'), await read('opens/summary.csv')]
  await write('strength.txt', '-3')
  assert.match(await simulate('opens'), /repeated: opens.mjs imports node:fs.*\nx: 1 arm, 1 seed, 1 run$/m)
  assert.equal(await read('opens/replaced.jsonl'), journal)
  assert.notEqual(await read('opens/summary.csv'), table)
})

test("such code keeps an earlier release's results, until --rerun has replaced them", async () => {
  await writeReader('former')
  await simulate('former', '--seed', '7')
  await rm(join(directory, 'former', repeatableRunsName))

  assert.match(await simulate('former', '--seed', '7'), /1 of which already have results\n.*pass --rerun/)
  assert.ok(!existsSync(join(directory, 'former/replaced.jsonl')))
  await simulate('former', '--seed', '7', '--rerun')
  assert.match(await simulate('former', '--seed', '7'), /repeated: opens.mjs imports node:fs/)
})

test('a shard of such code resumes, and a merge executes only the missing runs, and only once', async () => {
  for (const name of ['shard', 'merged']) await writeReader(name, '\nseed: [1, 2]')
  await simulate('shard', '--shard', '1/2')
  assert.match(await simulate('shard', '--shard', '1/2'), /1 run, 1 of which already have results/)

  await write('merged/runs.jsonl', await read('shard/runs.jsonl'))
  assert.match(await simulate('merged'), /2 runs, 1 of which already have results\n.*pass --rerun/)
  assert.match(await simulate('merged'), /2 runs, 2 of which already have results/)
  assert.ok(!existsSync(join(directory, 'merged/replaced.jsonl')))
})

test('other code of that sweep is reused, until --rerun replaces its results', async () => {
  await write('reader.mjs', `import 'node:fs'\n${attack}`)
  await write('wordy.mjs', `${attack} // process each coordinate`)
  const swarm = 'task: { data: quadratic }\ntraining: { steps: 2 }'
  await write('mixed.yaml', `name: x\nattack: [./reader.mjs, ./wordy.mjs]\n${swarm}`)
  await simulate('mixed')

  assert.match(await simulate('mixed'), /1 of which already have results\n.*reused in arm 2\. .*--rerun/)
  assert.match(await simulate('mixed', '--rerun'), /^x: 2 arms, 1 seed, 2 runs$/m)
})

test('only a real import of the file system repeats the runs of a stress test', async () => {
  const readers = [
    "import { readFileSync } from 'node:fs'",
    'import {\n  readFile,\n} from "fs/promises"',
    "const url = 'http://a'; const fs = await import('node:fs')",
    "const load = () => require('fs')",
    "process.getBuiltinModule('node:fs')",
    "import './helper-with-fs.mjs'",
  ]
  const others = [
    'const process = Date.now()',
    "const a = 1 // import fs from 'node:fs'",
    "const b = 1 /* require('fs')\n import 'fs' */",
    `const text = "import fs from 'fs'"`,
    "import type { Stats } from 'node:fs'",
    "import { join } from 'node:path'",
  ]
  await write('helper-with-fs.mjs', "export * from 'node:fs'")

  for (const [i, code] of [...readers, ...others].entries()) {
    const behaviour = await write(`kinds-${i}.mts`, `${code}\n${attack}`)
    const inputs = await readAttackInputs(behaviour)
    const stored = [{ behaviour, attackInputs: inputs.stamp } as StressRun]
    const { runs } = reusableRuns(stored, new Map([[behaviour, inputs]]))
    assert.equal(runs.length, readers.includes(code) ? 0 : 1, code)
  }
})

test('a sweep repeats the stored results whose forged vectors may have come too late, and no others', async () => {
  const swarm = 'n: 7\nf: 1\noutsideProof: true\ntask: { data: quadratic }\ntraining: { steps: 2 }'
  const agreement =
    'agreement: { protocol: learn, rule: median }\nsynchrony: { policy: [synchronous, quorum] }'
  const { scenario } = await readScenarioFile(
    await write('late.yaml', `name: x\nattack: ipm\n${swarm}\n${agreement}`),
  )

  assert.deepEqual(
    scenario.arms.map(({ settings }) => correctionOf(settings)),
    [undefined, lateForgeries],
  )
})

test('a stress test repeats only the attacks that 0.9.0 staged too weakly', async () => {
  const stored = ['margin', 'ipm', 'label-flip'].map((behaviour) => ({ behaviour }) as StressRun)
  const reused = async (swarm: Parameters<typeof readAttackInputs>[1]) => {
    const inputs = new Map()
    for (const { behaviour } of stored) inputs.set(behaviour, await readAttackInputs(behaviour, swarm))
    return reusableRuns(stored, inputs).runs.map(({ behaviour }) => behaviour)
  }

  assert.deepEqual(await reused({}), ['margin', 'ipm', 'label-flip'])
  assert.deepEqual(await reused({ hasTrainer: true }), ['ipm', 'label-flip'])
  assert.deepEqual(await reused({ takesFirstVectors: true }), ['label-flip'])
})

test('a seed that was removed from the scenario leaves the tables, and keeps its stored result', async () => {
  const withSeeds = async (seeds: string) => {
    await write('seeds.yaml', `name: x\ntask: { data: quadratic }\ntraining: { steps: 2 }\nseed: ${seeds}`)
    return { printed: await simulate('seeds'), table: await read('seeds/summary.csv') }
  }
  const [alone, both, reduced] = [await withSeeds('[1]'), await withSeeds('[1, 2]'), await withSeeds('[1]')]
  assert.notEqual(both.table, alone.table)
  assert.equal(reduced.table, alone.table)
  assert.match(reduced.printed, /earlier run +seed .*\n +\S+ +2 +done /)
  assert.match((await withSeeds('[1, 2]')).printed, /2 of which already have results/)
})

test("the digest of a script's run covers the files that it may open, but no output", async (t) => {
  const path = await write('project/sweep.yaml', 'name: x\ntrainer: node train.mjs')
  const before = process.cwd()
  process.chdir(dirname(path))
  t.after(() => process.chdir(before))
  await symlink(dirname(await write('elsewhere/rate.json', '0')), 'linked')
  const digests = [await digestOf(path)]
  for (const name of ['settings.json', 'tables/sites.csv', 'first.safetensors', '.env', 'linked/rate.json']) {
    await write(`project/${name}`, '1')
    digests.push(await digestOf(path))
  }
  assert.equal(new Set(digests).size, 6)
  for (const name of ['slurm-7.out', 'README.md', 'earlier/runs.jsonl', 'earlier/summary.csv'])
    await write(`project/${name}`, '1')
  assert.equal(await digestOf(path), digests.at(-1))
})

test('a stopped and resumed sweep over strengths, rules and protocols equals each arm run alone', async () => {
  const common = {
    ...{ n: 4, f: 1, outsideProof: true },
    task: { data: 'quadratic', dimension: 3 },
    training: { steps: 3 },
  }
  // The attack counts its calls, so it would notice an earlier run in its process.
  const make = (strength: number, calls = 0) =>
    ownAttack('mine', ({ own }) => own.map((x) => x * (1 + strength / ++calls)))
  const agreements = [
    { protocol: 'learn', rule: 'median' },
    { protocol: 'local-steps', rule: 'trmean' },
  ]
  const source = new URL('../../../../src/', import.meta.url).href
  const program = (strengths: string) => `import { defineScenario, runScenario } from '${source}lab.ts'
    import { ownAttack } from '${source}attack/own-attack.ts'
    const make = ${make}
    export const scenario = defineScenario({
      defaults: 'plain',
      ...${JSON.stringify(common)}, name: 'x', label: 'same',
      attack: ${strengths}.map((strength) => make(Number(strength))),
      arms: ${JSON.stringify(agreements.map((agreement) => ({ agreement })))},
    })
    await runScenario(scenario, import.meta.url)`
  const journal = join(out, 'runs.jsonl')
  const sweep = async (path: string, ...words: string[]) =>
    (await promisify(execFile)(process.execPath, [path, out, ...words])).stdout
  const assertAsAlone = async (strengths: readonly number[]) => {
    const stored = [...(await readJournal(journal)).values()].map(({ result }) => result)
    const arms = agreements.flatMap((agreement) => strengths.map((strength) => ({ agreement, strength })))
    for (const [i, { agreement, strength }] of arms.entries()) {
      const { final, traceHash } = await runArm(
        armSchema.parse({ ...common, agreement, attack: make(strength) }),
      )
      assert.deepEqual([stored[i]?.final, stored[i]?.traceHash], [final, traceHash])
    }
    for (const field of ['label', 'traceHash'] as const)
      assert.equal(new Set(stored.slice(0, arms.length).map((one) => one?.[field])).size, arms.length)
  }

  const path = await write('sweep.mjs', program('[-0.1, -10]'))
  await sweep(path)
  const [table, whole] = [await readFile(join(out, 'summary.csv'), 'utf8'), await readFile(journal, 'utf8')]
  await writeFile(journal, whole.slice(0, -20))
  assert.match(await sweep(path), /4 runs, 3 of which already have results\n(?!.*repeated)/)
  assert.equal(await readFile(join(out, 'summary.csv'), 'utf8'), table)
  await assertAsAlone([-0.1, -10])

  const withArguments = await write('arguments.mjs', program('process.argv.slice(3)'))
  await sweep(withArguments, '1')
  assert.match(await sweep(withArguments, '2'), /^2 runs are repeated .*: your code, its imports, arguments/m)
  await assertAsAlone([2])
})
