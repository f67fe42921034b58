/**
 * The process that fuzzes one target: `search.ts TARGET SECONDS FOLDER`. It mutates inputs, and continues from those that
 * reach new blocks of code, also in libraries. `FOLDER/current` always has the running input, so it survives any crash.
 * At the end, `FOLDER/best` has the new inputs that reached the most new blocks.
 */
import { ftruncateSync, openSync, writeFileSync, writeSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { readCorpus } from '../corpus.ts'
import type { TargetModule } from '../target.ts'
import { mutate, pick } from './mutate.ts'

/** Reading the coverage costs more than most inputs. So inputs run in batches, which are halved if they reach new code. */
const batchSize = 64
const maxBestInputs = 20
const maxResidentBytes = 2 ** 30

const [name = '', seconds = '', folder = ''] = process.argv.slice(2)
const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
const { fuzz, close } = (await import(`../targets/${name}.ts`)) as TargetModule
const current = openSync(join(folder, 'current'), 'w')
const corpus = readCorpus(name)
const seen = new Set<string>()
const found: { readonly input: Buffer; readonly blocks: number }[] = []

/** Runs the inputs, and returns the blocks that no earlier input has reached. */
async function newBlocks(inputs: readonly Buffer[]): Promise<string[]> {
  for (const input of inputs) {
    ftruncateSync(current, writeSync(current, input, 0, input.length, 0))
    await fuzz(Buffer.from(input))
    if (process.resourceUsage().maxRSS * 1024 > maxResidentBytes)
      throw new Error('the input took too much memory')
  }
  // Node.js frees a failed zlib stream only once the event loop turns.
  await setImmediate()
  const { result } = await session.post('Profiler.takePreciseCoverage')
  return result
    .filter(({ url }) => /\/(?:src|node_modules)\//.test(url))
    .flatMap(({ scriptId, functions }) =>
      functions.flatMap(({ ranges }) =>
        ranges.filter(({ count }) => count > 0).map(({ startOffset }) => `${scriptId}:${startOffset}`),
      ),
    )
    .filter((block) => !seen.has(block))
}

/**
 * Adds the first input that reaches new code to the corpus, and returns whether there is one.
 * V8 omits a block that ran as often as the code around it. Beside a known input, a new block has a count of its own.
 */
async function explore(known: Buffer, inputs: readonly Buffer[]): Promise<boolean> {
  const blocks = await newBlocks([known, ...inputs])
  const [input] = inputs
  if (blocks.length === 0 || input === undefined) return false
  if (inputs.length > 1) {
    const half = inputs.length / 2
    if ((await explore(known, inputs.slice(0, half))) || (await explore(known, inputs.slice(half))))
      return true
  } else {
    corpus.push(input)
    found.push({ input, blocks: blocks.length })
  }
  for (const block of blocks) seen.add(block)
  return inputs.length === 1
}

function processorSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

for (const block of await newBlocks(corpus)) seen.add(block)
const [before, end] = [seen.size, processorSeconds() + Number(seconds)]
let tried = 0
for (; processorSeconds() < end; tried += batchSize) {
  const known = pick(corpus)
  await explore(
    known,
    Array.from({ length: batchSize }, () => mutate(known, pick(corpus))),
  )
}
const best = found.sort((a, b) => b.blocks - a.blocks).slice(0, maxBestInputs)
writeFileSync(join(folder, 'best'), best.map(({ input }) => `${input.toString('base64')}\n`).join(''))
console.log(`${name}: no defect in ${tried} inputs; blocks reached: ${before} -> ${seen.size}`)
await close?.()
