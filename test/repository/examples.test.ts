import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, globSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { mnistFolder } from '../../examples/command.ts'
import { exampleOn as picturesOn } from '../../examples/own-data/pictures.ts'
import { example as table } from '../../examples/own-data/table.ts'
import { exampleOn as textOn } from '../../examples/own-data/text.ts'
import { krumToy, medianToy, playToy } from '../../examples/toy-examples.ts'
import { makeFirstModel } from '../../src/daemon/learner/first-model.ts'
import { planOfArm, resolveArm } from '../../src/lab/scenarios/resolve-arm.ts'
import { readScenarioFile } from '../../src/lab/sweeps/scenario-file.ts'
import { protocolTable } from '../../src/protocols/protocol-table.ts'
import { newSwarm } from '../../src/settings/init/new-swarm.ts'

const example = fileURLToPath(new URL('../../examples/simulated-attackers.ts', import.meta.url))

test('examples/simulated-attackers shows averaging harmed and the default rules near the truth, the same for the same seed', () => {
  const run = () => execFileSync(process.execPath, [example, '3'], { encoding: 'utf8' })
  const output = run()
  assert.equal(run(), output)
  const rows = output.trim().split('\n').slice(1)
  assert.equal(rows.length, 5)
  for (const row of rows) {
    const robust = Number(row.split(/\s+/).at(-1))
    assert.ok(robust < 0.6, row)
  }
  assert.match(output, /^silent\s+average SIM_STALLED/m)
})

const scenarios = [
  'accuracy-over-traffic',
  'fall-of-empires',
  'non-iid',
  'own-adversary',
  'own-code/compare',
  'own-rule',
  'robust-local-steps',
  'split-brain',
  'unequal-sizes',
  'worst-case-table',
]
const fileOf = (name: string) => fileURLToPath(new URL(`../../examples/${name}.ts`, import.meta.url))

test('the guard accepts every arm of the longer scenarios', async () => {
  for (const name of scenarios) {
    const { scenario } = await readScenarioFile(fileOf(name))
    assert.ok(scenario.arms.length > 3, name)
    for (const { settings, label } of scenario.arms) {
      const arm = resolveArm(settings)
      const { standing } = arm.protocol.assess(planOfArm(arm))
      const isRun = standing === 'proven' || (standing === 'outside-proof' && settings.outsideProof)
      assert.ok(isRun, `${name}: ${label} is ${standing}`)
    }
  }
})

test('examples/compare-all runs every protocol that there is, at f = 1 and at 20 %, unharmed and under three attacks', async () => {
  const { scenario } = await readScenarioFile(fileOf('compare-all'))
  const nameOf = (text: string) => text.split(':', 1)[0] ?? ''
  for (const f of [1, 4]) {
    const arms = scenario.arms.filter(({ settings }) => settings.f === f)
    const compared = new Set(arms.map(({ settings }) => nameOf(settings.agreement.protocol)))
    assert.deepEqual(
      [...compared].sort(),
      Object.keys(protocolTable).sort(),
      `Add the new protocol to examples/compare-all.ts, for f = ${f}.`,
    )
    for (const attack of ['none', 'ipm', 'alie', 'equivocate'])
      assert.equal(arms.filter(({ settings }) => settings.attack === attack).length, arms.length / 4, attack)
  }
})

test('examples/split-brain draws the picture that is checked in, byte by byte', async () => {
  const out = await mkdtemp(join(tmpdir(), 'medoid-split-brain-'))
  execFileSync(process.execPath, [fileOf('split-brain'), out])
  const [drawn, expected] = await Promise.all(
    [join(out, 'spread.svg'), new URL('../../docs/pictures/split-brain.svg', import.meta.url)].map((file) =>
      readFile(file, 'utf8'),
    ),
  )
  assert.equal(drawn, expected)
})

test('without CIFAR-10, examples/fall-of-empires starts no run, and says what to do', () => {
  const options = { env: { ...process.env, CIFAR: 'no-such-folder' }, encoding: 'utf8' } as const
  const { status, stderr } = spawnSync(process.execPath, [fileOf('fall-of-empires')], options)
  assert.equal(status, 2)
  assert.match(stderr, /Set CIFAR to .*fall-of-empires-small\.ts/s)
})

// What the words of sections 5.2.1 and 5.3.1 say, and the arithmetic of Krum's function values.
test('the toy examples of Fall of Empires: honest mean above 0, lies with a mean below 0, and so is what the rule makes of all', () => {
  for (const toy of [medianToy, krumToy]) {
    const { honestMean, lieMean, result } = playToy(toy)
    assert.ok(honestMean > 0 && lieMean < 0 && result < 0, toy.rule)
  }
  // -4, -2, -0.1, 0.1, 0.3: the middle one.
  assert.equal(playToy(medianToy).result, Math.fround(-0.1))
})

test('in the toy example of Krum the function value of a lie is least, so that a lie is chosen', () => {
  const { honest, lies } = krumToy
  const { result, values = [] } = playToy(krumToy)
  assert.equal(result, Math.fround(lies[0] ?? Number.NaN))
  // Sums of the n - f - 2 = 5 least squared distances. A lie: the three others at 0, then 0.3^2 and 0.5^2. The honest 0.2:
  // 0.2^2 and four lies at 0.3^2. 0.4: twice 0.2^2, 0.4^2, two lies at 0.5^2. 0.6, 0.8, 1: twice 0.2^2, twice 0.4^2, and
  // 0.6^2. 1.2: twice 0.2^2 and 0.4^2, 0.6^2, 0.8^2. 1.4: 0.2^2, 0.4^2, 0.6^2, 0.8^2, 1.
  const expected = [0.4, 0.74, 0.76, 0.76, 0.76, 1.24, 2.2, 0.34, 0.34, 0.34, 0.34]
  assert.equal(values.length, honest.length + lies.length)
  for (const [i, value] of values.entries()) assert.ok(Math.abs(value - (expected[i] ?? 0)) < 1e-6, `${i}`)
})

const ownData = [
  ['table', table, 7161],
  ['pictures', picturesOn(mnistFolder()), 90_460],
  ['text', textOn('to be or not to be\n'.repeat(200)), 60_019],
] as const

for (const [name, { settings, writeData }, parameters] of ownData)
  test(`the model of examples/own-data/${name} can be trained on the data of its founder`, async () => {
    const data = await mkdtemp(join(tmpdir(), 'medoid-own-data-'))
    await writeData(data)
    const { signal } = new AbortController()
    const options = { data, dataset: join(data, 'member-0'), signal }
    const { plan } = await makeFirstModel(newSwarm(settings), options)
    assert.equal(plan.dimension, parameters)
    await rm(data, { recursive: true })
  })

test('every script behind a figure of the defaults gets its settings from medoid init', async () => {
  const root = fileURLToPath(new URL('../..', import.meta.url))
  const pages = globSync('bench/*/README.md', { cwd: root })
  const ofDefaults = (await Promise.all(pages.map((page) => readFile(join(root, page), 'utf8')))).join('\n')
  const scripts = new Set(
    ofDefaults.match(/(?<=^(?:npx|python) .*)(?:bench|scripts|examples)\/\S+\.(?:ts|py)/gm),
  )
  assert.ok(scripts.size > 10)
  const usesInit = async (file: string, seen: Set<string>): Promise<boolean> => {
    if (seen.has(file) || file.startsWith(join(root, 'src'))) return false
    const text = await readFile(file, 'utf8')
    if (/\b(?:initScenario|initSettings|newSwarm)\(|\[["']init["']|\('init'/.test(text)) return true
    const named = Array.from(text.matchAll(/["']([\w./-]+\.ts)["']/g), ([, path = '']) => path)
    const imported = Array.from(text.matchAll(/^\s*from (\w+) import /gm), ([, name]) => [
      `${name}.py`,
      `../${name}.py`,
    ])
    for (const path of [...named, ...imported.flat()].map((path) => join(file, '..', path)))
      if (existsSync(path) && (await usesInit(path, seen.add(file)))) return true
    return false
  }
  for (const script of [...scripts, 'bench/calibration.ts', 'examples/hospitals/run.ts'])
    assert.ok(await usesInit(join(root, script), new Set()), script)
})

test('examples import medoid only by its entry points, so that they can be copied', async () => {
  const folder = fileURLToPath(new URL('../../examples', import.meta.url))
  const files = globSync(join(folder, '**/*.ts'))
  assert.ok(files.length > 20)
  for (const file of files)
    assert.doesNotMatch(await readFile(file, 'utf8'), /'(?:\.\.\/)+(?:src|dist|test|bench)\//, file)
})
