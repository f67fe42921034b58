/**
 * Runs lines of the journal again, and compares all results, including the digest of the final model. The exit code
 * is 1 if one differs.
 *
 *     npx node bench/results/reproduce.ts DATA [LINE]... [--random COUNT] [--settings]
 *
 * LINE is a line number. `--settings` prints all settings of those runs instead.
 */
import { randomInt } from 'node:crypto'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { type Line, nameOf, readLines, settingsOf } from './lines.ts'
import { Runner } from './runner.ts'

const { values, positionals } = parseArgs({
  options: { random: { type: 'string' }, settings: { type: 'boolean', default: false } },
  allowPositionals: true,
})
const [data, ...named] = positionals
const lines = await readLines()

function parseNumber(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= lines.length) return Number(text)
  throw new Error(`"${text}" must be a number from 1 to ${lines.length}, the journal's last line.`)
}

function drawNumbers(count: number): Set<number> {
  const drawn = new Set<number>()
  while (drawn.size < count) drawn.add(1 + randomInt(lines.length))
  return drawn
}

async function reproduce(line: Line, runner: Runner): Promise<void> {
  const { settings, result } = await runner.run(line)
  if (settings === line.settings && isDeepStrictEqual(result, line.result)) {
    console.log(`  reproduced: score ${result.score}, model ${result.model ?? 'none'}`)
    return
  }
  console.log(
    `  DIFFERS. At commit ${line.commit}: settings ${line.settings}, ${JSON.stringify(line.result)}`,
  )
  console.log(`  Now: settings ${settings}, ${JSON.stringify(result)}`)
  process.exitCode = 1
}

const numbers = [...named.map(parseNumber), ...drawNumbers(values.random ? parseNumber(values.random) : 0)]
if (data === undefined || numbers.length === 0)
  throw new Error('Name the folder of the data sets, and then line numbers or --random COUNT.')

await using runner = new Runner(data)
for (const number of numbers) {
  const line = lines[number - 1] as Line
  console.log(`line ${number}: ${nameOf(line)}`)
  if (values.settings) console.log(JSON.stringify(settingsOf(line), null, 2))
  else await reproduce(line, runner)
}
