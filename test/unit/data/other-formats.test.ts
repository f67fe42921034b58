/** Less common forms of tables and pictures, and formats that medoid does not read. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import sharp from 'sharp'
import { readSaved } from './saved-files.ts'

for (const compression of ['brotli', 'lz4'])
  test(`Parquet with ${compression} has decimals, halves, nulls, times, bytes and a dictionary`, async () => {
    const file = await readFile(new URL(`../../fixtures/data/types-${compression}.parquet`, import.meta.url))
    const { train } = await readSaved({ 'a.parquet': file })
    assert.deepEqual(train, [
      [1.25, 0.5, 7, 1000, 1, 'ill'],
      [-3.5, 2, 0, 2000, 2, 'well'],
    ])
  })

test('Parquet with LZ4 may have a column without values', async () => {
  const file = await readFile(new URL('../../fixtures/data/empty-column-lz4.parquet', import.meta.url))
  assert.deepEqual((await readSaved({ 'a.parquet': file })).train, [
    [61, 0, 'ill'],
    [47, 0, 'well'],
  ])
})

test('CMYK, WebP, a turned photo and an extension in capitals give the same picture', async () => {
  // Black on the left, and white on the right.
  const pixels = Uint8Array.from({ length: 16 * 16 }, (_, i) => (i % 16 < 8 ? 0 : 255))
  const picture = () => sharp(pixels, { raw: { width: 16, height: 16, channels: 1 } })
  const files = {
    'a/1.PNG': await picture().png().toBuffer(),
    'a/2.webp': await picture().webp({ lossless: true }).toBuffer(),
    'b/3.jpg': await picture().toColourspace('cmyk').jpeg().toBuffer(),
    // The orientation 3 tells the reader to turn the picture by 180 degrees.
    'b/4.jpg': await picture().rotate(180).withMetadata({ orientation: 3 }).jpeg().toBuffer(),
  }
  const { train } = await readSaved(files, { kind: 'images', height: 1, width: 2, channels: 1 })
  const rounded = train.map(([left, right]) => [Math.round(Number(left)), Math.round(Number(right))])
  assert.deepEqual(rounded, Array(4).fill([0, 1]))
})

test('Feather, ZIP and BMP are refused with the formats that are read', async () => {
  for (const [name, kind, message] of [
    ['a.feather', 'table', /\.csv/],
    ['a.zip', 'table', /\.csv/],
    ['a/1.bmp', 'images', /png/i],
  ] as const)
    await assert.rejects(readSaved({ [name]: 'x' }, { kind }), { code: 'DATA_MISSING', message })
})
