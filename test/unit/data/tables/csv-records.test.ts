/** The quick way through plain lines must give what the parser gives. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'csv-parse/sync'
import fc from 'fast-check'
import { csvRecordsOf, dialect } from '../../../../src/data/tables/csv-records.ts'
import { plainNumberOf } from '../../../../src/data/values/column-blocks.ts'

async function* inPieces(text: string, length: number) {
  for (let start = 0; start < text.length; start += length) yield text.slice(start, start + length)
}

/** Returns the trimmed cells, or the error, which names a line. */
async function outcomeOf(read: () => Promise<string[][]>): Promise<string[][] | string> {
  return read().then(
    (records) => records.map((cells) => cells.map((cell) => cell.trim())),
    (error: Error) => error.message,
  )
}

test('records and errors are those of the parser, however the text is cut', async () => {
  const usual = fc.constantFrom('1.5', 'a b', '', ' ü ', '"a,b"', '""', '"a;\tb"')
  const odd = fc.constantFrom('"a""b"', '"a\nb"', '"a\r\nb"', ' "a"', '"a" ', '5"', '"', '"a"b', '\r')
  const cell = fc.oneof({ arbitrary: usual, weight: 15 }, { arbitrary: odd, weight: 1 })
  const table = fc.array(fc.array(cell, { maxLength: 4 }), { maxLength: 8 })
  const form = fc.tuple(fc.constantFrom(',', ';', '\t'), fc.constantFrom('\n', '\r\n'), fc.boolean())
  let plainRecords = 0
  await fc.assert(
    fc.asyncProperty(
      table,
      form,
      fc.integer({ min: 1, max: 90 }),
      async (rows, [separator, end, isEnded], length) => {
        const text = rows.map((cells) => cells.join(separator)).join(end) + (isEnded ? end : '')
        const ours = await outcomeOf(async () => {
          const all: string[][] = []
          for await (const { records, arePlain } of csvRecordsOf(inPieces(text, length), separator, 1)) {
            if (arePlain) plainRecords += records.length
            all.push(...records)
          }
          return all
        })
        assert.deepEqual(ours, await outcomeOf(async () => parse(text, dialect(separator))))
      },
    ),
    { seed: 1, numRuns: 1000 },
  )
  assert.ok(plainRecords > 1000, `${plainRecords}`)
})

test('a plain number has the bits that Number gives', () => {
  const written = fc.stringMatching(/^-?(?:0|[1-9]\d{0,14})(?:\.\d{1,20})?$/)
  fc.assert(
    fc.property(written, (text) => assert.equal(plainNumberOf(text, true), Number(text))),
    { seed: 1, numRuns: 3000 },
  )
  assert.equal(plainNumberOf('1.5e-07', false), 1.5e-7)
})

test('codes, and numbers that need a decision, are not plain', () => {
  for (const text of ['', '-', '.', '04103', '1234567890123456', '1E5', '1.2.3', '1,5', '3.900', '-12.500'])
    assert.equal(plainNumberOf(text, false), undefined, text)
})
