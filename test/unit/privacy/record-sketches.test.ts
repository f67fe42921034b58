/** Edited copies of a data set have similar sketches, and other sites' data have not. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { sketchRecords } from '../../../src/privacy/record-sketches.ts'
import { areSimilar, sketchesSchema } from '../../../src/privacy/sketch.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { type Files, save } from '../data/saved-files.ts'

type Row = readonly (string | number)[]

async function areRecognised(some: Files, others: Files): Promise<boolean> {
  const [first, second] = [await sketchRecords(await save(some)), await sketchRecords(await save(others))]
  return sketchesSchema.keyof().options.some((kind) => {
    const [one, other] = [first[kind], second[kind]]
    return one !== undefined && other !== undefined && areSimilar(one, other)
  })
}

const header = ['id', 'visit', 'crp', 'weight', 'smokes', 'outcome']

function patients(site: string, length = 400): Row[] {
  const random = seededRandom(1, site)
  return Array.from({ length }, (_, row) => [
    `${row}`.padStart(4, '0'),
    `2024-03-${10 + (row % 19)}`,
    random.normal().toFixed(3),
    (70 + 9 * random.normal()).toFixed(2),
    `${random.normal() > 0}`,
    random.normal() > 1 ? 'ill' : 'well',
  ])
}

const csv = (rows: readonly Row[], names: Row = header) =>
  [names, ...rows].map((row) => row.join()).join('\n')
const withoutFractions = ([id = '', visit = '', , weight, ...rest]: Row): Row => [
  id,
  visit,
  1,
  Math.round(Number(weight)),
  ...rest,
]

/** As a German spreadsheet saves it. */
function savedAgain(rows: readonly Row[]): string {
  const cellOf = (cell: string | number) => {
    const [, year, month, day] = /^(\d+)-(\d+)-(\d+)$/.exec(`${cell}`) ?? []
    if (year !== undefined) return `${day}.${month}.${year}`
    if (/^(?:true|false)$/.test(`${cell}`)) return `${cell}`.toUpperCase()
    return Number.isNaN(Number(cell)) ? `"${cell}"` : `${Number(cell)}`.replace('.', ',')
  }
  return `\ufeff${[header, ...rows].map((row) => row.map(cellOf).join(';')).join('\r\n')}\r\n`
}

for (const [name, convert] of [
  ['measurements', (row: Row) => row],
  ['whole numbers', withoutFractions],
] as const)
  test(`a table of ${name} is recognised after the usual edits, and another site's is not`, async () => {
    const [rows, others] = [patients('bern').map(convert), patients('graz').map(convert)]
    const copies: Record<string, Files> = {
      'one row more': { 'b.csv': csv([...rows, ...others.slice(0, 1)]) },
      'half as many again': { 'b.csv': csv([...others.slice(0, 200), ...rows]) },
      'two thirds': { 'b.csv': csv(rows.slice(130)) },
      sorted: { 'b.csv': csv(rows.toSorted((a, b) => Number(a[3]) - Number(b[3]))) },
      'saved again': { 'b.csv': savedAgain(rows) },
      'in Latin-1': { 'b.csv': Buffer.from(csv(rows, header.with(3, 'Körpergewicht')), 'latin1') },
      'in UTF-16': { 'b.csv': Buffer.from(`\ufeff${csv(rows)}`, 'utf16le') },
      'with an index': {
        'b.csv': csv(
          rows.toReversed().map((row, i) => [i, ...row]),
          ['', ...header],
        ),
      },
      'with reordered columns': {
        'b.csv': csv(
          rows.map((row) => row.toReversed()),
          header.toReversed(),
        ),
      },
      'with reordered and renamed columns': {
        'b.csv': csv(
          rows.map((row) => row.toReversed()),
          [...'abcdef'],
        ),
      },
      divided: { 'train/a.csv': csv(rows.slice(100)), 'test/a.csv': csv(rows.slice(0, 100)) },
      'JSON Lines': {
        'b.jsonl': rows
          .map((row) => JSON.stringify(Object.fromEntries(header.map((key, i) => [key, row[i]]))))
          .join('\n'),
      },
    }
    for (const [edit, copy] of Object.entries(copies))
      assert.equal(await areRecognised({ 'a.csv': csv(rows) }, copy), true, edit)

    const common = { 'test.csv': csv(patients('common', 100).map(convert)) }
    assert.equal(
      await areRecognised({ 'a.csv': csv(rows), ...common }, { 'a.csv': csv(others), ...common }),
      false,
    )
  })

test('measurements are recognised without ids and labels, and in another order', async () => {
  const rows = patients('bern')
  const copy = csv(
    rows.map(([, , crp = '', weight = '']) => [weight, crp]),
    ['kg', 'crp'],
  )
  assert.equal(await areRecognised({ 'a.csv': csv(rows) }, { 'a.csv': copy }), true)
})

test('a table of zeros and ones is recognised with its columns in another order', async () => {
  const genes = Array.from({ length: 20 }, (_, i) => `gene${i}`)
  const mutations = (site: string) => {
    const random = seededRandom(4, site)
    return Array.from({ length: 200 }, () => genes.map(() => +(random.normal() > 0)))
  }
  const own = { 'a.csv': csv(mutations('bern'), genes) }
  const reordered = mutations('bern').map((row) => row.toReversed())
  assert.equal(await areRecognised(own, { 'a.csv': csv(reordered, genes.toReversed()) }), true)
  assert.equal(await areRecognised(own, { 'a.csv': csv(mutations('graz'), genes) }), false)
})

test('sites whose columns allow few different rows stay apart', async () => {
  const coarse = (site: string) => {
    const random = seededRandom(2, site)
    const rows = Array.from({ length: 1000 }, () => [
      Math.round(55 + 12 * random.normal()),
      +(random.normal() > 0),
    ])
    return { 'a.csv': csv(rows, ['age', 'outcome']) }
  }
  for (let site = 1; site <= 10; site++)
    assert.equal(await areRecognised(coarse('0'), coarse(`${site}`)), false)
})

test('arrays and folders of pictures are recognised with more records, and under other names', async () => {
  const numbers = (site: string, length: number) => {
    const random = seededRandom(3, site)
    return Array.from({ length }, () => random.normal())
  }
  const npy = (values: number[]) => ({
    'x.npy': Buffer.concat([
      encodeNpyHeader('<f4', [values.length / 2, 2]),
      new Uint8Array(Float32Array.from(values).buffer),
    ]),
  })
  const pictures = (values: number[]) =>
    Object.fromEntries(
      values.map((value, i) => [`${i}.png`, new Uint8Array(Math.round(9000 + 1000 * value))]),
    )
  const [own, other] = [numbers('bern', 200), numbers('graz', 200)]
  for (const filesOf of [npy, pictures]) {
    assert.equal(await areRecognised(filesOf(own), filesOf([...other.slice(0, 40), ...own])), true)
    assert.equal(await areRecognised(filesOf(own), filesOf(other)), false)
  }
})

test('few records get no sketch, since a guess of one could be confirmed', async () => {
  const sketches = await sketchRecords(
    await save({ 'a.csv': csv(patients('bern', 63)), 'b.parquet': 'damaged' }),
  )
  assert.deepEqual(new Set(Object.values(sketches)), new Set([undefined]))
})
