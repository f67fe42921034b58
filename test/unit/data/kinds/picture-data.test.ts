import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { crc32 } from 'node:zlib'
import sharp from 'sharp'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { openPictureData } from '../../../../src/data/kinds/picture-data.ts'
import { decodePicture, pictureMetadata } from '../../../../src/data/kinds/pictures.ts'
import type { LocalDataOptions } from '../../../../src/data/local-data.ts'
import { combineSummaries } from '../../../../src/data/shared-facts.ts'

const pictures = fileURLToPath(new URL('../../../fixtures/data/pictures', import.meta.url))
const directory = await mkdtemp(join(tmpdir(), 'medoid-pictures-'))
after(() => rm(directory, { recursive: true }))

const colour = { height: 4, width: 5, channels: 3, holdout: 0 } as const

async function samplesOf(path: string, settings: Partial<DataSettings>, options: LocalDataOptions = {}) {
  const data = await openPictureData(dataSettings.parse(settings), path, options)
  const { train, test } = await data.open(combineSummaries([data.summary], 0))
  const samples = await train.read([...Array(train.size).keys()])
  await data.close()
  return { data, train, test, samples, pixels: samples.inputs[0]?.data as Float32Array }
}

test('pictures of every format are scaled to one size, channels first, their folder the class', async () => {
  const { train, samples, pixels } = await samplesOf(pictures, colour)
  assert.deepEqual(train.inputs, [{ name: 'image', type: 'float32', shape: [3, 4, 5] }])
  assert.deepEqual(train.target?.classes, ['blue', 'red'])
  assert.deepEqual(samples.target?.data, Int32Array.of(0, 0, 0, 0, 1, 1, 1, 1))
  for (let sample = 0; sample < 8; sample++) {
    const [red, green, blue] = [0, 1, 2].map((channel) =>
      pixels.slice((3 * sample + channel) * 20).slice(0, 20),
    )
    const bright = sample < 4 ? blue : red
    const dark = sample < 4 ? red : blue
    // JPEG is not exact.
    assert.ok(bright?.every((value) => value > 0.98) && dark?.every((value) => value < 0.02), `${sample}`)
    assert.ok(
      green?.every((value) => value < 0.02),
      `${sample}`,
    )
  }
})

test('normalised by channel, pictures have mean 0 and deviation 1', async () => {
  const { pixels } = await samplesOf(pictures, { ...colour, normalise: 'all' })
  const red = Array.from({ length: 8 }, (_, sample) => pixels.slice(3 * sample * 20).slice(0, 20)).flatMap(
    (x) => [...x],
  )
  const mean = red.reduce((sum, value) => sum + value, 0) / red.length
  const square = red.reduce((sum, value) => sum + value ** 2, 0) / red.length
  assert.ok(Math.abs(mean) < 1e-5 && Math.abs(square - 1) < 1e-4, `${mean} ${square}`)
})

test('a table names pictures with or without folder and ending; those that are absent are reported', async () => {
  const home = join(directory, 'by-table')
  await cp(pictures, join(home, 'scans'), { recursive: true })
  const rows = [
    'id,uid,grade',
    '1,scans/red/a.png,high',
    '2,blue/a,low',
    '3,red/b,high',
    '4,none.png,low',
    '5,./scans/blue/b.jpg,low',
  ]
  await writeFile(join(home, 'annotation.csv'), rows.join('\n'))
  const { data, samples, train } = await samplesOf(home, { ...colour, target: 'grade' })
  assert.deepEqual(train.target?.classes, ['high', 'low'])
  assert.deepEqual(samples.target?.data, Int32Array.of(0, 1, 0, 1))
  assert.deepEqual(
    data.train.unreadable.map(({ file }) => file),
    ['none.png'],
  )
})

test('a file that is no picture is left out and reported, a truncated one if it is looked at closely', async () => {
  const home = join(directory, 'broken')
  await cp(pictures, home, { recursive: true })
  await writeFile(join(home, 'red/notes.png'), 'no picture')
  const whole = await readFile(join(pictures, 'red/b.jpg'))
  await writeFile(join(home, 'red/cut.jpg'), whole.subarray(0, whole.length - 6))
  const unreadable = ({ data }: Awaited<ReturnType<typeof samplesOf>>) =>
    data.train.unreadable.map(({ file }) => basename(file))
  const quick = await samplesOf(home, colour)
  assert.deepEqual([quick.train.size, unreadable(quick)], [9, ['notes.png']])
  const thorough = await samplesOf(home, colour, { isThorough: true })
  assert.deepEqual([thorough.train.size, unreadable(thorough)], [8, ['cut.jpg', 'notes.png']])
  // The eight pictures are two colours, each exact in three formats and almost so in JPEG.
  assert.equal(thorough.data.train.fingerprints.length, 8)
  assert.ok(new Set(thorough.data.train.fingerprints).size <= 4)
})

test('train and test folders are told apart, and a picture without class is refused', async () => {
  const home = join(directory, 'parts')
  await cp(pictures, join(home, 'train'), { recursive: true })
  await cp(join(pictures, 'red'), join(home, 'test/red'), { recursive: true })
  const { train, test } = await samplesOf(home, colour)
  assert.deepEqual([train.size, test.size], [8, 4])
  assert.deepEqual((await test.readTargets([0]))?.data, Int32Array.of(1))
  await cp(join(pictures, 'red/a.png'), join(home, 'a.png'))
  await rm(join(home, 'train'), { recursive: true })
  await assert.rejects(samplesOf(home, colour), {
    code: 'DATA_BAD_PICTURES',
    message: /a\.png is not in a folder/,
  })
  await mkdir(join(directory, 'empty'))
  await assert.rejects(samplesOf(join(directory, 'empty'), colour), { code: 'DATA_MISSING' })
})

test('a folder test beside the folders of the classes is the test data', async () => {
  const home = join(directory, 'beside')
  await cp(pictures, home, { recursive: true })
  await cp(join(pictures, 'red'), join(home, 'test/red'), { recursive: true })
  const { train, test } = await samplesOf(home, colour)
  assert.deepEqual([train.size, test.size, train.target?.classes], [8, 4, ['blue', 'red']])
  assert.deepEqual((await test.readTargets([0]))?.data, Int32Array.of(1))
  await cp(join(pictures, 'red/a.png'), join(home, 'test/a.png'))
  await assert.rejects(samplesOf(home, colour), {
    code: 'DATA_BAD_PICTURES',
    message: /test\/a\.png is not in a folder .* rename the folder/,
  })
})

/** Pixels [n][height][width] and labels as the four files of MNIST. */
async function writeIdx(
  home: string,
  part: string,
  shape: readonly number[],
  pixels: Uint8Array,
  labels: Uint8Array,
) {
  const u32 = (...values: readonly number[]) =>
    Buffer.concat(values.map((value) => Buffer.from([0, 0, 0, value])))
  await writeFile(
    join(home, `${part}-images-idx3-ubyte`),
    Buffer.concat([u32(0), u32(...shape), pixels].with(0, Buffer.from([0, 0, 8, 3]))),
  )
  await writeFile(
    join(home, `${part}-labels-idx1-ubyte`),
    Buffer.concat([Buffer.from([0, 0, 8, 1]), u32(labels.length), labels]),
  )
}

test('arrays of pixels are pictures, scaled where their size is another', async () => {
  const home = join(directory, 'idx')
  await mkdir(home)
  await writeIdx(
    home,
    'train',
    [3, 2, 2],
    Uint8Array.of(0, 51, 102, 255, 10, 10, 10, 10, 0, 0, 0, 0),
    Uint8Array.of(7, 3, 7),
  )
  await writeIdx(home, 't10k', [1, 2, 2], Uint8Array.of(255, 255, 255, 255), Uint8Array.of(3))
  const exact = await samplesOf(home, { height: 2, width: 2 })
  assert.deepEqual(exact.pixels.slice(0, 4), Float32Array.of(0, 0.2, 0.4, 1))
  assert.deepEqual([exact.train.size, exact.test.size], [3, 1])
  assert.deepEqual(exact.train.target?.classes, ['3', '7'])
  assert.deepEqual(exact.samples.target?.data, Int32Array.of(1, 0, 1))
  const larger = await samplesOf(home, { height: 4, width: 4 })
  assert.equal(larger.pixels.length, 48)
  assert.ok(larger.pixels.slice(16, 32).every((value) => Math.abs(value - 10 / 255) < 1e-6))
})

test('a tiny file that declares a huge picture is refused before it is decoded', async () => {
  // Found by fuzzing: a GIF of 47 bytes whose frame needed 1 GB.
  const file = join(directory, 'huge.gif')
  await writeFile(
    file,
    Buffer.from('R0lGODlhAgACAIAAAExpcf8AACH5BAUAAAAALHRoZSAAAAAAAgACAAACAoxTADs=', 'base64'),
  )
  await assert.rejects(pictureMetadata(file), /pixel limit/)
  await assert.rejects(decodePicture(file, colour), { code: 'DATA_UNREADABLE' })
})

test('a large picture is read even if it compresses very well', async () => {
  const file = join(directory, 'blank.png')
  const create = { width: 5_000, height: 5_000, channels: 3, background: 'black' } as const
  await sharp({ create }).png({ compressionLevel: 9, colours: 2 }).toFile(file)
  assert.deepEqual(await decodePicture(file, colour), new Uint8Array(4 * 5 * 3))
})

test('a file may declare 8,192 pixels per byte, but always 2^24 and never more than 2^28', async () => {
  const file = join(directory, 'declared.png')
  const png = await sharp({ create: { width: 1, height: 1, channels: 3, background: 'black' } })
    .png()
    .toBuffer()
  const open = async (bytes: number, width: number, height: number) => {
    // The chunk IHDR spans the bytes 12 to 28, and its checksum follows.
    png.writeUInt32BE(width, 16)
    png.writeUInt32BE(height, 20)
    png.writeUInt32BE(crc32(png.subarray(12, 29)), 29)
    await writeFile(file, Buffer.concat([png], bytes))
    return pictureMetadata(file)
  }
  for (const [bytes, side] of [
    [200, 2 ** 12],
    [8192, 8192],
    [100_000, 2 ** 14],
  ] as const) {
    assert.equal((await open(bytes, side, side)).height, side)
    await assert.rejects(open(bytes, side, side + 1), /pixel limit/)
  }
})
