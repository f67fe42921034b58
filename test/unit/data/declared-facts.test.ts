/** Facts that the swarm file states: data.scales and data.levels. */
import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { differencesFromFacts } from '../../../src/data/compare-facts.ts'
import { parseDataSettings } from '../../../src/data/data-settings.ts'
import { declaredFacts } from '../../../src/data/declared-facts.ts'
import { openLocalData } from '../../../src/data/open-data.ts'
import { openSamples } from '../../../src/model/training/open-training.ts'

const table = { kind: 'table', target: 'ill', classes: ['no', 'yes'], holdout: 0 } satisfies Given
type Given = Parameters<typeof parseDataSettings>[0]

test('rows are encoded by the declared facts alone, and scaled inputs stay between -5 and 5', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'medoid-facts-'))
  const source = join(folder.path, 'a.csv')
  await writeFile(source, 'age,sex,ward,ill\n70,m,a,no\n900,f,b,yes\n-900,x,c,no\n')
  const samples = { ...table, scales: { age: [60, 20] }, levels: { sex: ['m', 'f'] } } satisfies Given
  const { train, close } = await openSamples({ source, samples })
  const { inputs } = await train.read([0, 1, 2])
  await close()
  assert.deepEqual(
    inputs.map(({ data }) => Array.from(data, Number)),
    [
      [0.5, 5, -5],
      [1, 2, 0],
    ],
  )
})

test('facts that contradict the other settings are refused, with the column', () => {
  const cases: readonly (readonly [Given, RegExp])[] = [
    [{ scales: { a: [0, 1] }, levels: { a: ['x'] } }, /"a" is in both/],
    [{ scales: { a: [0, 1] }, inputs: ['a', 'b'] }, /"b" is in data.inputs/],
    [{ scales: { a: [0, 1] }, categories: ['a'] }, /"a" is in data.categories/],
    [{ levels: { id: ['x'] }, group: 'id' }, /"id" is data.group/],
    [{ scales: { a: [0, 1] }, predict: 'number' }, /"ill" is predicted/],
    [{ scales: { a: [0, 1] }, kind: 'images' }, /for tables/],
  ]
  for (const [given, message] of cases)
    assert.throws(() => declaredFacts(parseDataSettings({ ...table, ...given })), {
      code: 'DATA_BAD_FACTS',
      message,
    })
  assert.equal(declaredFacts(parseDataSettings(table)), undefined)
})

test('declared columns are found in any spelling, and a member is told of codes that the levels lack', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'medoid-facts-'))
  const source = join(folder.path, 'a.csv')
  await writeFile(source, 'Age,PAIN,ill\n70,1,no\n80,2,yes\n40,3,no\n')
  const settings = parseDataSettings({ ...table, scales: { age: [60, 20] }, levels: { pain: ['1', '2'] } })
  const facts = declaredFacts(settings) ?? assert.fail()
  const data = await openLocalData(settings, source)
  const { inputs } = await (await data.open(facts)).train.read([0, 1, 2])
  await data.close()
  assert.deepEqual(
    inputs.map(({ data }) => data.join()),
    ['0.5,1,-1', '1,2,0'],
  )
  const signed = { ...settings, inputs: ['age', 'pain'] }
  assert.match(differencesFromFacts(data, facts, signed).join(), /categories "3" of "pain": data.levels/)
})
