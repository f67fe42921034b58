/**
 * What a round costs with medoid, Flower, NVFlare and hivemind. docs/reference/BENCHMARKS.md has the method.
 *
 *     npm run bench:peers -- [--parameters 10e6,100e6] [--rounds 6] [--only medoid,hivemind] [--python PATH] [--verbose]
 *       [--sites 4,8] [--lines 50@30,400@150] [--tcp bbr] [--earlier CLONE]
 *     npm run bench:peers -- --tables [--earlier CLONE]     # the tables on lines of docs/reference/BENCHMARKS.md
 *
 * `--lines` takes Mbit/s @ milliseconds of a round trip, and `--tcp` their congestion control. Without it: loopback.
 * `--only` takes parts of the rows' names, without commas.
 * `--python` names Python 3.11, for which the requirements are pinned.
 * Needs Linux with util-linux, iproute2, nftables and `cc`. Exits with 1 if a row is missing, and says why.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Line } from '../../test/hosts/lines.ts'
import { type Contender, earlier, onLines, onLoopback } from './contenders.ts'
import { install } from './environment.ts'
import type { Task } from './measure.ts'
import { type Row as LineRow, measureOnLines, printLine } from './on-lines.ts'
import { measureOnLoopback, printLoopback } from './on-loopback.ts'
import { measurePlainTcp } from './plain-tcp.ts'
import { short } from './table.ts'

/** Only each peer's fastest settings run with many sites, so that two cores need less than half an hour. */
const tables = [
  {
    sites: '4',
    parameters: '2e6',
    lines: '50@30,200@150,10@30',
    only: 'medoid,uniform,hivemind float16,start_server,adaquant up',
  },
  {
    sites: '8',
    parameters: '2e6',
    lines: '50@30,200@150,10@30',
    only: 'medoid 4,earlier,uniform,start_server,adaquant up',
  },
  { sites: '16', parameters: '1e6', lines: '50@30', only: 'medoid 4,uniform,start_server' },
].map((table) => ({ ...table, rounds: '2' }))

function parseLine(text: string): Line {
  const [mbit = 0, roundTripMs = -1] = text.split('@').map(Number)
  if (mbit > 0 && roundTripMs >= 0) return { mbit, roundTripMs }
  throw new Error(`--lines takes Mbit/s and the milliseconds of a round trip, such as 50@30, not "${text}".`)
}

const { values } = parseArgs({
  options: {
    parameters: { type: 'string', default: '10e6,100e6' },
    rounds: { type: 'string', default: '6' },
    sites: { type: 'string', default: '4' },
    lines: { type: 'string' },
    tcp: { type: 'string', default: 'cubic' },
    earlier: { type: 'string' },
    tables: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    python: { type: 'string', default: 'python3' },
    verbose: { type: 'boolean', default: false },
  },
})

interface Comparison {
  readonly chosen: readonly Contender[]
  readonly lines: readonly Line[] | undefined
  readonly sites: number
  readonly parameters: number
  readonly rounds: number
}

function comparisonsOf(options: typeof values): Comparison[] {
  const [sizes, counts] = [options.parameters.split(',').map(Number), options.sites.split(',').map(Number)]
  const [rounds, lines] = [Number(options.rounds), options.lines?.split(',').map(parseLine)]
  const contenders = [...(lines ? onLines : onLoopback)]
  if (options.earlier) contenders.splice(1, 0, earlier(options.earlier))
  const parts = options.only.toLowerCase().split(',')
  const chosen = contenders.filter(({ name }) =>
    parts.some((part) => name.toLowerCase().replaceAll(',', '').includes(part)),
  )
  if (!sizes.every((size) => size > 0 && size % 1e6 === 0))
    throw new Error('--parameters takes whole millions, such as 10e6,100e6.')
  if (!(rounds > 0 && rounds % 2 === 0))
    throw new Error('--rounds must be even: medoid saves every second round.')
  if (!counts.every((sites) => sites > 0 && sites < 254 && sites % 2 === 0))
    throw new Error(
      '--sites takes even numbers up to 252, such as 4,8: half of the updates lie above the mean.',
    )
  if (chosen.length === 0)
    throw new Error(`--only names none of: ${contenders.map(({ name }) => name).join('; ')}`)
  return counts.flatMap((sites) => sizes.map((parameters) => ({ chosen, lines, sites, parameters, rounds })))
}

const silenceMs = values.tables ? 180_000 : 600_000
const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

async function measureAll<Row>(
  { chosen, ...size }: Comparison,
  measure: (task: Task) => Promise<Row>,
): Promise<Row[]> {
  const rows: Row[] = []
  for (const contender of chosen) {
    console.error(`${Math.round(process.uptime())} s: ${contender.name}`)
    try {
      const { folder: environment, version } = install(contender.requirements, values.python)
      const name = contender.name.startsWith('medoid')
        ? contender.name
        : contender.name.replace(/,|$/, ` ${version}$&`)
      const task = { ...contender, ...size, name, environment, silenceMs, directory, verbose: values.verbose }
      rows.push(await measure(task))
    } catch (error) {
      console.log(`${contender.name} lacks figures: ${(error as Error).message}`)
      process.exitCode = 1
    }
  }
  return rows
}

async function plainTcp(line: Line, sites: number): Promise<string> {
  const { mbit, roundTripMs, busyCores } = await measurePlainTcp(line, sites, values.tcp, values.python)
  return `${short(mbit)} Mbit/s each way, a handshake in ${short(roundTripMs)} ms, ${short(busyCores)} busy cores`
}

async function compare(comparison: Comparison): Promise<void> {
  const { sites, parameters, lines } = comparison
  const title = `A round of ${sites} sites with ${parameters / 1e6} million parameters`
  if (!lines) return printLoopback(title, await measureAll(comparison, measureOnLoopback))
  // A server's rounds would take minutes on the slow line of the tables.
  const linesOf = ({ hasServer }: Task) =>
    lines.filter(({ mbit }) => !(values.tables && hasServer && mbit < 50))
  // A framework that fails on one line keeps its rows of the lines before.
  const rows: LineRow[] = []
  await measureAll<void>(comparison, (task) => measureOnLines(task, linesOf(task), values.tcp, rows))
  for (const line of lines) {
    printLine(
      `${title}, at ${line.mbit} Mbit/s and ${line.roundTripMs} ms.`,
      rows.filter((row) => row.line === line),
    )
    if (values.only) continue
    console.log(`Plain TCP between all sites at once: ${await plainTcp(line, sites).catch(String)}.`)
  }
}

for (const table of values.tables ? tables : [{}])
  for (const comparison of comparisonsOf({ ...values, ...table })) await compare(comparison)
