/** A sweep reuses a stored result only if no setting has changed it. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { digestSettings } from '../../../src/lab/report/runs.ts'
import { type ArmSettings, armSchema } from '../../../src/lab/scenarios/scenario-schema.ts'
import { mergeSections, type Section } from '../../../src/lab/scenarios/sweep.ts'
import { valueAt } from '../../../src/util/settings-table.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { settingRows } from './oracle/trials.ts'
import { otherValues } from './oracle/values.ts'

const { path: folder, remove } = await makeTemporaryDirectory('medoid-test-')
after(remove)

/** Writes five sites, whose rare flag occurs at the first `varying` of them. */
async function writeSites(name: string, varying: number): Promise<string[]> {
  const paths = [0, 1, 2, 3, 4].map((site) => join(folder, `${name}-${site}.csv`))
  for (const [site, path] of paths.entries()) {
    const rows = Array.from(
      { length: 60 },
      (_, row) => `${Number(site < varying && row % 20 === 0)},${row},${row % 2}`,
    )
    await writeFile(path, ['flag,x,y', ...rows].join('\n'))
  }
  return paths
}

const common: Section = { edition: 3, n: 5, f: 1 }
const onSites = (datasets: string[]): Section => ({
  ...common,
  model: 'table:hidden=4',
  task: { datasets },
  data: { kind: 'table', target: 'y' },
})
const withRareColumn = onSites(await writeSites('rare', 2))
const withScript: Section = { ...common, trainer: 'node train.mjs' }

/** The values of the settings for which the oracle derives none. */
const furtherValues: Readonly<Record<string, unknown[]>> = {
  attack: ['sign-flip', 'ipm:tau=1', 'ipm:tau=2'],
  trainer: ['node a.mjs', 'node b.mjs'],
  'task.datasets': [
    ['a', 'b'],
    ['b', 'a'],
  ],
  'agreement.protocol': ['learn', 'local-steps', 'local-steps:local=2'],
  'agreement.rule': ['mda', 'median'],
  'agreement.modelRule': ['mda', 'trmean'],
  'evaluation.sites': [['a'], ['b']],
  'privacy.delta': [1e-6, 1e-7],
  'privacy.sampling': [0.2, 0.3],
  'privacy.clip': [2, 3],
}

function armWith(base: Section, path: string, value: unknown): ArmSettings | undefined {
  const section = path.split('.').reduceRight((inner, name) => ({ [name]: inner }), value)
  const needed = path.startsWith('privacy.') ? { privacy: { epsilon: 8 } } : {}
  return armSchema.safeParse(mergeSections({ ...base, ...needed }, section as Section)).data
}

for (const [name, base] of Object.entries({ 'tables of sites': withRareColumn, 'a script': withScript }))
  test(`each value of each setting has stored results of its own, with ${name}`, () => {
    const first = armSchema.parse(base)
    const untried: string[] = []
    const confused: string[] = []

    for (const { path, allowed = '' } of settingRows.filter(({ path }) => path !== 'label')) {
      const textOf = (arm: ArmSettings) => JSON.stringify(valueAt(arm, path.split('.')))
      const values = furtherValues[path] ?? otherValues(path, allowed, valueAt(first, path.split('.'))).flat()
      const arms = [first, ...values.flatMap((value) => armWith(base, path, value) ?? [])]
      const distinct = [...new Map(arms.map((arm) => [textOf(arm), arm])).values()]
      if (distinct.length < 2) untried.push(path)
      if (new Set(distinct.map((arm) => digestSettings(arm))).size < distinct.length) confused.push(path)
    }
    assert.deepEqual({ untried, confused }, { untried: [], confused: [] })
  })

test("a script's values count also if two of them have the names of a rule's fields", () => {
  const digestWith = (lr: number) =>
    digestSettings(armSchema.parse({ ...withScript, config: { aggregate: 'mean', text: true, lr } }))
  assert.notEqual(digestWith(0.1), digestWith(0.2))
})
