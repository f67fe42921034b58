/** Scans with more than 8 bits, stacks, and formats that need a training script. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import sharp from 'sharp'
import { checkData } from '../../../../src/data/check-data.ts'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { guessKind } from '../../../../src/data/open-data.ts'
import { emptySummary } from '../../../../src/data/shared-facts.ts'
import { openNewData } from '../../../../src/data/unlabelled-data.ts'

const root = await mkdtemp(join(tmpdir(), 'medoid-scans-'))
after(() => rm(root, { recursive: true }))

type Values = Uint8Array | Uint16Array | Int16Array | Int32Array | Float32Array

/** An uncompressed grey TIFF (revision 6.0) with one row on each page. */
function tiff(...pages: Values[]) {
  const parts = [Buffer.from([0x49, 0x49, 42, 0, 8, 0, 0, 0])]
  let start = 8
  for (const [page, values] of pages.entries()) {
    const head = Buffer.alloc(2 + 9 * 12 + 4)
    const format = values instanceof Float32Array ? 3 : values.constructor.name.startsWith('Int') ? 2 : 1
    const tags = {
      ...{ 256: values.length, 257: 1, 258: 8 * values.BYTES_PER_ELEMENT, 259: 1, 262: 1 },
      ...{ 273: start + head.length, 278: 1, 279: values.byteLength, 339: format },
    }
    head.writeUInt16LE(9)
    for (const [i, [tag, value]] of Object.entries(tags).entries())
      head.set(new Uint8Array(Uint16Array.of(Number(tag), 3, 1, 0, value, 0).buffer), 2 + 12 * i)
    start += head.length + values.byteLength
    head.writeUInt32LE(page + 1 < pages.length ? start : 0, head.length - 4)
    parts.push(head, Buffer.from(new Uint8Array(values.buffer)))
  }
  return Buffer.concat(parts)
}

async function folderOf(files: Record<string, Uint8Array | string>) {
  const folder = await mkdtemp(join(root, 'scans-'))
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), content)
  }
  return folder
}

const settingsOf = (changes: Partial<DataSettings>) => dataSettings.parse({ height: 1, width: 4, ...changes })

/** Returns the pixels that a model receives, times `white`. */
async function levels(files: Record<string, Uint8Array>, white: number, changes: Partial<DataSettings> = {}) {
  const format = { settings: settingsOf(changes), facts: emptySummary }
  for await (const { samples } of openNewData(format, await folderOf(files), assert.fail)) {
    const { inputs } = await samples.read(Array.from({ length: samples.size }, (_, i) => i))
    return [...(inputs[0]?.data ?? [])].map((value) => Number((Number(value) * white).toPrecision(6)))
  }
  return []
}

async function findings(files: Record<string, Uint8Array | string>, changes: Partial<DataSettings> = {}) {
  const report = await checkData(settingsOf(changes), await folderOf(files))
  return report.findings.map(({ text }) => text).join('\n')
}

const png16 = (values: number[], channels: 1 | 3) =>
  sharp(Uint16Array.from(values), { raw: { width: 4, height: 1, channels } })
    .toColourspace(channels === 1 ? 'grey16' : 'rgb16')
    .png()
    .toBuffer()

test('12-bit, signed, 32-bit and floating-point pictures keep every grey level', async () => {
  assert.deepEqual(await levels({ 'a.png': await png16([0, 1, 2, 4095], 1) }, 65_535), [0, 1, 2, 4095])
  const hounsfield = [-1024, -1, 0, 3071]
  assert.deepEqual(await levels({ 'a.tif': tiff(Int16Array.from(hounsfield)) }, 65_535), hounsfield)
  assert.deepEqual(await levels({ 'a.tif': tiff(Int32Array.from(hounsfield)) }, 1), hounsfield)
  const floats = [-0.5, 0.001, 300.5, 3000]
  assert.deepEqual(await levels({ 'a.tif': tiff(Float32Array.from(floats)) }, 1), floats)
})

test('deep pictures are scaled, change their channels, and share a batch with bytes', async () => {
  const flat = { 'a.tif': tiff(new Int16Array(8).fill(-700)) }
  assert.deepEqual(await levels(flat, 65_535, { width: 2, channels: 3 }), new Array(6).fill(-700))
  const colour = { 'a.png': await png16([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12], 3) }
  assert.deepEqual(await levels(colour, 65_535, { channels: 3 }), [1, 4, 7, 10, 2, 5, 8, 11, 3, 6, 9, 12])
  const mixed = {
    'a.tif': tiff(Uint8Array.of(0, 51, 102, 255)),
    'b.tif': tiff(Float32Array.of(0, 0.25, 1, 2)),
  }
  assert.deepEqual(await levels(mixed, 1), [0, 0.2, 0.4, 1, 0, 0.25, 1, 2])
})

test('the first reading keeps 8 bits, and the check says what it cuts off', async () => {
  const scan = { 'a/1.tif': tiff(Float32Array.of(0, 100, 300, 3000)) }
  assert.deepEqual(await levels(scan, 255, { reading: 1 }), [0, 100, 255, 255])
  assert.match(await findings(scan, { reading: 1 }), /floating-point images.* are clipped/)
})

test('the check names a range far from 0 to 1, also beside an 8-bit picture', async () => {
  const scans = {
    'a/1.tif': tiff(Float32Array.of(300, 1, 2, 3000)),
    'b/1.tif': tiff(Float32Array.of(400, 1, 2, 3000)),
  }
  assert.match(await findings(scans), /^2 floating-point images.* range 1 to 3000.*data\.normalise to all\.$/)
  assert.equal(await findings(scans, { normalise: 'all' }), '')
  const mixed = { 'a/1.png': await png16([0, 1, 2, 4095], 1), 'b/1.tif': tiff(Uint8Array.of(0, 1, 2, 255)) }
  assert.match(
    await findings(mixed, { normalise: 'all' }),
    /16-bit images.* range 0 to 0\.062.*different bit depth/,
  )
  assert.equal(await findings({ ...mixed, 'a/1.png': await png16([0, 1, 2, 65_535], 1) }), '')
})

test('a stack and a picture with NaN are named', async () => {
  const page = Uint8Array.of(0, 1, 2, 255)
  const text = await findings({
    'a/stack.tif': tiff(page, page, page),
    'b/masked.tif': tiff(Float32Array.of(0, 1, Number.NaN, 1)),
  })
  assert.match(text, /stack\.tif \(3 pages\), and only their first page is read/)
  assert.match(text, /left out: .*masked\.tif \(it has pixels that are NaN/)
})

test('NIfTI and DICOM point to --trainer, also without an extension and beside a table', async () => {
  const dicom = `${'\0'.repeat(128)}DICM`
  await assert.rejects(guessKind(await folderOf({ 'a/1.nii.gz': '' })), /NIfTI.*--trainer/)
  await assert.rejects(guessKind(await folderOf({ 'a/1.2.840.7': dicom })), /DICOM.*--trainer/)
  for (const kind of ['images', 'arrays'] as const)
    assert.match(await findings({ 'a/1.dcm': dicom }, { kind }), /DICOM.*--trainer/)
  const table = { 'annotation.csv': 'age,label\n1,a\n2,b\n', 'scans/1.nii': '' }
  assert.match(await findings(table, { kind: 'table' }), /NIfTI.*--trainer/)
})
