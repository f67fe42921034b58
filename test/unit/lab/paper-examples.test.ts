/**
 * The index of the examples, and its experiments from papers. On MNIST they would take minutes, so here every arm
 * minimises a noisy quadratic loss instead.
 */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { judgeClaim } from '../../../src/lab/report/judge-claim.ts'
import type { RunResult } from '../../../src/lab/results.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import type { ArmSettings } from '../../../src/lab/scenarios/scenario-schema.ts'
import { readScenarioFile } from '../../../src/lab/sweeps/scenario-file.ts'

const folder = join(import.meta.dirname, '../../../examples')
const read = (file: string) => readFileSync(join(folder, file), 'utf8')
const matchesOf = (text: string, pattern: RegExp) =>
  Array.from(text.matchAll(pattern), ([, part = '']) => part)
const index = read('README.md')
const programs = globSync('**/*.{ts,mjs,py,sh}', { cwd: folder })

test('the index leads to every example: by a link, by the README of its folder, or by a linked program', () => {
  const reached = new Set(matchesOf(index, /\]\((\w[^)#]*)\)/g))
  for (const file of reached)
    for (const imported of matchesOf(read(file), /from '(\.[^']+)'/g))
      reached.add(join(dirname(file), imported))
  const missing = programs.filter(
    (file) => !reached.has(file) && !reached.has(join(dirname(file), 'README.md')),
  )
  assert.deepEqual(missing, [], 'Add them to examples/README.md.')
})

test('the commands in examples use the Node.js of the clone, because Node.js 20 cannot run TypeScript', () => {
  for (const file of programs) assert.doesNotMatch(read(file), /(?<!npx )node examples\/\S+\.ts/, file)
})

/** Returns the final loss of the arm with a label. It is infinite if the arm diverged. */
type Losses = (label: string) => number

async function simulate(file: string, { rounds: steps, change = (same) => same }: Claim): Promise<Losses> {
  const losses = new Map<string, number>()
  const { scenario } = await readScenarioFile(join(folder, file))
  for (const { label, settings: original } of scenario.arms) {
    const settings = change(original)
    const {
      outcome,
      sentence,
      final,
      attackers = [],
    } = await runArm({
      ...settings,
      task: { ...settings.task, data: 'quadratic', dimension: 400, apart: 0, noise: 0.3 },
      training: { ...settings.training, steps },
    })
    assert.match(outcome, /done|diverged/, `${label}: ${sentence}`)
    assert.doesNotMatch(
      attackers.flatMap(({ warnings }) => warnings).join(),
      /ATTACK_(DID|SENT)_NOTHING/,
      label,
    )
    losses.set(label, final?.loss ?? Number.POSITIVE_INFINITY)
  }
  return (label) => losses.get(label) ?? assert.fail(`${file} has no arm "${label}"`)
}

interface Claim {
  readonly rounds: number
  readonly change?: (settings: ArmSettings) => ArmSettings
  /** Two arms, of which the first must end with less than half the loss of the second. */
  readonly beats?: readonly [string, string]
  /** Two arms that must end with the same loss, up to rounding. */
  readonly equals?: readonly [string, string]
}

/** The quadratic loss has no labels to flip, and needs a learning rate below 2. */
const withoutLabels = ({ attack, training, ...settings }: ArmSettings): ArmSettings => ({
  ...settings,
  attack: attack === 'label-flip' ? 'reverse:scale=10' : attack,
  training: { ...training, learningRate: { ...training.learningRate, rate: 0.3 } },
})

const claims: Readonly<Record<string, Claim>> = {
  'learn-mda.ts': { rounds: 6, beats: ['LEARN with MDA, ipm', 'average, ipm'] },
  'krum-paper.ts': { rounds: 4, beats: ['Krum, random', 'average, random'] },
  'trimmed-mean.ts': { rounds: 4, change: withoutLabels, beats: ['trimmed mean', 'average, label-flip'] },
  'bulyan.ts': { rounds: 12, beats: ['Bulyan', 'Krum, one poisoned coordinate'] },
  'fall-of-empires-small.ts': {
    rounds: 40,
    beats: ['median (f = 12), none', 'median (f = 12), ipm:tau=10,from=31'],
  },
  'draco.ts': { rounds: 4, equals: ['DRACO, cyclic code, constant', 'DRACO, repetition code, none'] },
  'kardam.ts': {
    rounds: 120,
    beats: ['Kardam, gradient times -10', 'trusting all workers (f = 0)'],
  },
  'lossy-links.ts': { rounds: 4, equals: ['fill=nan, multikrum', 'fill=drop-vector, multikrum'] },
  'lying-server.ts': { rounds: 6, beats: ['LiuBei', 'one server, sign-flip'] },
  'two-server.ts': {
    rounds: 4,
    equals: ['Multi-Krum, two servers, reverse:scale=10', 'Multi-Krum, one server, reverse:scale=10'],
  },
}

test('every experiment in the table of papers is tested here, and has its command and its results', () => {
  const listed = matchesOf(index.slice(index.indexOf('## By paper')), /\]\((\S+\.ts)\) \|/g)
  assert.deepEqual(listed, Object.keys(claims))
  for (const file of listed) {
    assert.ok(read(file).includes(`npx node examples/${file}`), file)
    assert.match(read(file), /^ \* Results?: /m, file)
  }
})

for (const [file, claim] of Object.entries(claims))
  test(`every arm of examples/${file} runs, and the arms compare as expected`, async () => {
    const { beats, equals } = claim
    const lossOf = await simulate(file, claim)
    const ratioOf = ([first, second]: readonly [string, string]) => lossOf(first) / lossOf(second)
    if (beats) assert.ok(ratioOf(beats) < 0.5, `ratio ${ratioOf(beats)}`)
    if (equals) assert.ok(Math.abs(ratioOf(equals) - 1) < 1e-4, `ratio ${ratioOf(equals)}`)
  })

for (const file of [...Object.keys(claims), 'fall-of-empires.ts', 'non-iid.ts'])
  test(`examples/${file} has a folder of its own, and its claim fails if no arm learns`, async () => {
    assert.ok(read(file).includes(`{ out: 'results/${file.replace('.ts', '')}' }`))
    const { scenario } = await readScenarioFile(join(folder, file))
    const guessing = { outcome: 'done', final: { accuracy: 0.1, spread: 0 } }
    const results = scenario.arms.flatMap(({ number, seeds }) =>
      seeds.map((seed) => ({ arm: number, seed, ...guessing })),
    )
    assert.match(`${judgeClaim(scenario, results as RunResult[]).at(-1)}`, /^This run does not support/)
  })
