/** Scenarios with one data set for each member. */

import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { memberData } from '../../../src/lab/runs/member-datasets.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { describeSites } from '../../../src/lab/scenarios/same-sites.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-datasets-'))
after(() => rm(directory, { recursive: true }))

/** Writes a site at which a patient is ill if x is positive. Of its 10 test rows, `wrong` have the other label. */
async function site(name: string, wrong: number, shift = 0): Promise<string> {
  const path = join(directory, name)
  const row = (i: number, isWrong: boolean) =>
    `${(i % 2 === 0 ? 1 : -1) * (2 + (i % 5) / 10) + shift},${(i % 2 === 0) !== isWrong ? 'ill' : 'well'}`
  const table = (length: number, wrong: number) => [
    'x,y',
    ...Array.from({ length }, (_, i) => row(i, i < wrong)),
  ]
  await mkdir(path)
  await writeFile(join(path, 'train.csv'), table(40, 0).join('\n'))
  await writeFile(join(path, 'test.csv'), table(10, wrong).join('\n'))
  return path
}

const datasets = [await site('a', 0), await site('b', 2), await site('c', 4), await site('d', 0, 1000)]

function armWith(input: Partial<ScenarioInput> = {}) {
  const { arms } = defineScenario({
    defaults: 'plain',
    ...{ name: 'sites', n: 4, f: 1, attack: 'label-flip', backend: 'cpu', model: 'table:hidden=8' },
    task: { datasets },
    data: { kind: 'table', target: 'y' },
    training: { steps: 30, batch: 16, learningRate: { rate: 0.5 } },
    ...input,
  })
  assert.equal(arms.length, 1)
  return arms[0]?.settings ?? assert.fail()
}

test('sparseColumns reaches the statistics', async () => {
  const tables = await Promise.all(
    [1, 1, 0, 0, 0].map(async (flag, i) => {
      const rows = Array.from(
        { length: 200 },
        (_, row) => `${row === 0 ? flag : 0},${row + i / 8},${row % 2}`,
      )
      await writeFile(join(directory, `rare-${i}.csv`), ['flag,x,y', ...rows].join('\n'))
      return join(directory, `rare-${i}.csv`)
    }),
  )
  const data = { kind: 'table', target: 'y', holdout: 0 } as const
  const arm = (agreement: object) => armWith({ n: 5, task: { datasets: tables }, data, agreement })
  const [first] = await memberData(arm({ sparseColumns: 'auto' }))
  // Pooled: sqrt(0.002 * 0.998).
  assert.equal(first?.facts?.numbers.get('flag')?.deviation.toPrecision(3), '0.0447')
})

test('each member is measured on its own test rows, also if the models are equal', async () => {
  const { final } = await runArm(armWith({ attack: 'backdoor' }))
  assert.deepEqual(
    final?.bySite?.map(({ accuracy }) => accuracy),
    [1, 0.8, 0.6],
  )
  assert.equal(final?.leastAccuracy, 0.6)
  assert.equal(final?.backdoorSuccess?.length, 3)
})

test("a server's result is the mean over the honest members' test rows", async () => {
  const { final } = await runArm(
    armWith({ agreement: { protocol: 'aggregathor', rule: 'median' }, outsideProof: true }),
  )
  assert.equal(final?.accuracy?.toFixed(6), '0.800000')
  assert.deepEqual(
    final?.bySite?.map(({ site, samples, accuracy }) => [site, samples, accuracy]),
    [
      [1, 10, 1],
      [2, 10, 0.8],
      [3, 10, 0.6],
    ],
  )
})

test('a member that crashes returns with its own data', async () => {
  const crashes = [{ members: [1], atMs: 300, backAtMs: 900 }]
  const { final } = await runArm(armWith({ attack: 'none', crashes }))
  assert.equal(final?.bySite?.[1]?.accuracy, 0.8)
})

test('a site keeps its number if an earlier one has crashed for good', async () => {
  const { final } = await runArm(armWith({ attack: 'none', crashes: [{ members: [0], atMs: 300 }] }))
  assert.deepEqual(
    final?.bySite?.map(({ site }) => site),
    [2, 3, 4],
  )
  assert.equal(final?.bySite?.[1]?.accuracy, 0.6)
})

test('all members encode their rows by the same means, which one member cannot move', async () => {
  const means = (await memberData(armWith())).map(({ facts }) => facts?.numbers.get('x')?.mean ?? Number.NaN)
  assert.equal(new Set(means).size, 1)
  assert.ok(Math.abs(means[0] ?? 1) < 0.01, `${means}`)
})

test('a wrong number of data sets, and settings that would be ignored, are refused', () => {
  assert.throws(() => armWith({ n: 5 }), /task\.datasets is a list of 4 .* n = 5/)
  assert.throws(() => armWith({ task: { datasets, split: 'dirichlet' } }), /task\.split/)
  assert.throws(() => armWith({ task: { datasets, data: 'all.csv' } }), /task\.data /)
  assert.throws(() => armWith({ agreement: { protocol: 'draco' } }), /all have the same data/)
})

test('an arm without the setting has the settings, and so the digest, that it always had', () => {
  assert.ok(!('datasets' in armWith({ task: {} }).task))
})

test('all arms are measured at the sites that are honest in all of them', async () => {
  const [a = '', b = '', c = '', d = ''] = datasets
  const armsOf = (input: Partial<ScenarioInput>) =>
    defineScenario({
      defaults: 'plain',
      ...armWith(),
      name: 'sites',
      outsideProof: true,
      ...input,
    } as ScenarioInput).arms.map(({ settings }) => settings)
  const arms = armsOf({
    arms: [
      { attack: ['none', 'delay:ms=0'] },
      { attack: 'none', agreement: { protocol: 'aggregathor', rule: 'median' } },
      { attack: 'delay:ms=0', task: { datasets: [d, b, c, a] } },
    ],
  })
  for (const arm of arms) {
    const { final, curve } = await runArm(arm)
    assert.deepEqual([final?.accuracy?.toFixed(3), curve[0]?.accuracy?.toFixed(3)], ['0.700', '0.700'])
  }
  assert.deepEqual(describeSites(arms), [`all arms are measured on the test data of ${b}, ${c}`])
  const disjoint = armsOf({ byzantine: 2, arms: [{}, { task: { datasets: [c, d, a, b] } }] })
  assert.match(`${describeSites(disjoint)}`, /^warning: .* different sites/)
  assert.deepEqual(describeSites(armsOf({ task: { datasets: [a, a, a, a] }, attack: ['none', 'zero'] })), [])
  assert.throws(() => armsOf({ evaluation: { sites: [d] } }), { code: 'SCENARIO_BAD_VALUE' })
})
