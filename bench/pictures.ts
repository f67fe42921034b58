/**
 * How many pictures a second become batches of 224 x 224, here and in PyTorch's DataLoader on the same cores:
 *
 *     npx node bench/pictures.ts [--python python3] [--pictures 512] [--rounds 3]
 *
 * Both read the same generated JPEG files of 500 x 375 pixels, and take turns. The medians are compared, by
 * elapsed time and by processor time, which other load disturbs less. Needs torchvision.
 * On more than four cores, set UV_THREADPOOL_SIZE to their number, as the command medoid does.
 */
import { spawn } from 'node:child_process'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import sharp from 'sharp'
import { dataSettings } from '../src/data/data-settings.ts'
import { openLocalData } from '../src/data/open-data.ts'
import { type Dataset, readAhead } from '../src/data/samples.ts'
import { seededRandom } from '../src/util/prng.ts'
import { freeArray } from '../src/util/typed-array.ts'

const { values: flags } = parseArgs({
  options: {
    python: { type: 'string', default: 'python3' },
    pictures: { type: 'string', default: '512' },
    rounds: { type: 'string', default: '3' },
  },
})
const count = Number(flags.pictures)
const batch = 64
const cores = availableParallelism()
const settings = dataSettings.parse({ height: 224, width: 224, channels: 3, holdout: 0 })
const folder = await mkdtemp(join(tmpdir(), 'medoid-bench-'))
/** The seconds and the processor seconds of each pass. */
const passes = new Map<string, number[][]>()
const record = (name: string, times: number[]) => passes.set(name, [...(passes.get(name) ?? []), times])

try {
  const bytes = await writePictures()
  const script = fileURLToPath(new URL('pictures_torch.py', import.meta.url))
  const torch = spawn(flags.python, [script, folder, `${batch}`, `${cores}`], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const lines = createInterface({ input: torch.stdout })[Symbol.asyncIterator]()
  if ((await lines.next()).done) throw new Error(`${flags.python} cannot run ${script}`)
  for (let round = 0; round < Number(flags.rounds); round++) {
    for (const filter of ['lanczos', 'bilinear']) {
      torch.stdin.write(`${filter}\n`)
      record(`PyTorch, ${filter}`, `${(await lines.next()).value}`.split(' ').map(Number))
    }
    await measure({}, 'medoid, first use', 'medoid, from memory')
    await measure({ memoryBytes: 0 }, 'medoid, first use, written to disk', 'medoid, from disk')
  }
  torch.stdin.end()
  console.log(`${count} files of ${Math.round(bytes / 1000)} kB, batches of ${batch}, ${cores} cores`)
  for (const name of passes.keys()) {
    const figures = ['second', 'processor second'].map((unit, clock) => {
      const ratio = median('PyTorch, lanczos', clock) / median(name, clock)
      return `${(count / median(name, clock)).toFixed(0).padStart(5)} a ${unit} (ratio ${ratio.toFixed(2)})`
    })
    console.log(name.padEnd(35), ...figures)
  }
} finally {
  await rm(folder, { recursive: true })
}

/** Writes pieces of one smooth noise, which compresses about as well as a photo. Returns the mean size of a file. */
async function writePictures(): Promise<number> {
  const random = seededRandom(1, 'pictures')
  const noise = Uint8Array.from({ length: 3 * 300 * 300 }, () => random.below(256))
  const raw = { width: 1000, height: 1000, channels: 3 } as const
  const whole = await sharp(noise, { raw: { ...raw, width: 300, height: 300 } })
    .resize(1000)
    .raw()
    .toBuffer()
  let bytes = 0
  for (let i = 0; i < count; i++) {
    await mkdir(join(folder, `class${i % 2}`), { recursive: true })
    const piece = sharp(whole, { raw }).extract({
      left: random.below(500),
      top: random.below(625),
      width: 500,
      height: 375,
    })
    bytes += (
      await piece
        .jpeg({ quality: 75, optimiseCoding: false })
        .toFile(join(folder, `class${i % 2}`, `${i}.jpg`))
    ).size
  }
  return bytes / count
}

/** Opens the folder anew, and makes one pass for each of `names`. */
async function measure(options: { readonly memoryBytes?: number }, ...names: string[]): Promise<void> {
  const data = await openLocalData(settings, folder, options)
  const { train } = await data.open(data.summary)
  for (const [step, name] of names.entries()) {
    const [start, before] = [performance.now(), process.cpuUsage()]
    await readAll(train, step)
    const { user, system } = process.cpuUsage(before)
    record(name, [(performance.now() - start) / 1e3, (user + system) / 1e6])
  }
  await data.close()
}

/** Reads every picture once, in a random order, as a learner reads its batches. */
async function readAll(train: Dataset, step: number): Promise<void> {
  const random = seededRandom(1, 'order', step)
  const keys = Array.from({ length: train.size }, () => random.uniform())
  const order = Uint32Array.from(keys.keys()).sort((a, b) => Number(keys[a]) - Number(keys[b]))
  for (let start = 0; start < order.length; start += batch) {
    const batchAt = (at: number) => order.subarray(at, at + batch)
    const { inputs } = await readAhead(train, batchAt(start), batchAt(start + batch))
    for (const { data } of inputs) freeArray(data)
  }
}

function median(name: string, clock: number): number {
  const sorted =
    passes
      .get(name)
      ?.map((times) => Number(times[clock]))
      .sort((a, b) => a - b) ?? []
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN
}
