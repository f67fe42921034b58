/**
 * What a round costs with medoid, Flower, NVFlare and hivemind. docs/BENCHMARKS.md has the method.
 *
 *     npm run bench:peers -- [--parameters 10e6,100e6] [--rounds 6] [--only medoid,hivemind] [--python PATH] [--verbose]
 *       [--sites 4,8] [--lines 50@30,400@150] [--tcp bbr] [--earlier CLONE]
 *
 * `--lines` takes Mbit/s @ milliseconds of a round trip, and `--tcp` their congestion control. Without it: loopback.
 * `--only` takes parts of the rows' names. `--python` names Python 3.11, for which the requirements are pinned.
 * Needs Linux with util-linux, iproute2, nftables and `cc`. Exits with 1 if a row is missing, and says why.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Line } from '../../test/hosts/lines.ts'
import { earlier, onLines, onLoopback } from './contenders.ts'
import { install } from './environment.ts'
import type { Task } from './measure.ts'
import { measureOnLines, printLine } from './on-lines.ts'
import { measureOnLoopback, printLoopback } from './on-loopback.ts'
import { measurePlainTcp } from './plain-tcp.ts'
import { short } from './table.ts'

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
    only: { type: 'string', default: '' },
    python: { type: 'string', default: 'python3' },
    verbose: { type: 'boolean', default: false },
  },
})
const [sizes, rounds] = [values.parameters.split(',').map(Number), Number(values.rounds)]
const counts = values.sites.split(',').map(Number)
const lines = values.lines?.split(',').map(parseLine)
const contenders = (lines ? onLines : onLoopback).toSpliced(
  1,
  0,
  ...(values.earlier ? [earlier(values.earlier)] : []),
)
const chosen = contenders.filter(({ name }) =>
  values.only.split(',').some((part) => name.toLowerCase().includes(part.toLowerCase())),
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

const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

async function measureAll<Row>(sites: number, parameters: number, measure: (task: Task) => Promise<Row>) {
  const rows: Row[] = []
  for (const contender of chosen) {
    console.error(`${Math.round(process.uptime())} s: ${contender.name}`)
    try {
      const { folder: environment, version } = install(contender.requirements, values.python)
      const name = contender.name.startsWith('medoid')
        ? contender.name
        : contender.name.replace(/,|$/, ` ${version}$&`)
      rows.push(
        await measure({
          ...contender,
          name,
          environment,
          sites,
          parameters,
          rounds,
          directory,
          verbose: values.verbose,
        }),
      )
    } catch (error) {
      console.log(`${contender.name} has no figures: ${(error as Error).message}`)
      process.exitCode = 1
    }
  }
  return rows
}

async function compare(sites: number, parameters: number): Promise<void> {
  const title = `A round of ${sites} sites with ${parameters / 1e6} million parameters`
  if (!lines) return printLoopback(title, await measureAll(sites, parameters, measureOnLoopback))
  const rows = (await measureAll(sites, parameters, (task) => measureOnLines(task, lines, values.tcp))).flat()
  for (const line of lines) {
    printLine(
      `${title}, at ${line.mbit} Mbit/s and ${line.roundTripMs} ms.`,
      rows.filter((row) => row.line === line),
    )
    if (values.only) continue
    const { mbit, busyCores } = await measurePlainTcp(line, sites, values.tcp, values.python)
    console.log(
      `Plain TCP between all sites at once: ${short(mbit)} Mbit/s a line, ${short(busyCores)} busy cores.`,
    )
  }
}

for (const sites of counts) for (const parameters of sizes) await compare(sites, parameters)
