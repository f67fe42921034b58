/** How long the sites wait for a round, if each has a line of its own. */
import { availableParallelism } from 'node:os'
import { addressOf, type Line, Lines } from '../../test/hosts/lines.ts'
import { TestNetwork } from '../../test/hosts/namespaces.ts'
import { type Run, type Task, withRun } from './measure.ts'
import { printTable, short } from './table.ts'

/** A round that keeps a server's line busy for this long is timed once: TCP's search for the rate hardly counts. */
const longSeconds = 5

/** The mean of the next rounds. `mbitOf` is the rate of each host's line. */
async function timeRounds(
  run: Run,
  { rounds, hasServer }: Task,
  lines: Lines,
  mbitOf: (host: number) => number,
) {
  const before = await lines.traffic()
  const times: number[] = []
  let cpuSeconds = 0
  while (times.length < rounds) {
    const round = await run.advance()
    times.push(round.seconds)
    cpuSeconds += round.cpuSeconds / rounds
  }
  const loads = (await lines.traffic()).map((after, host) => {
    const each = (way: keyof typeof after) => (after[way] - (before[host]?.[way] ?? 0)) / rounds
    // A server answers only when it has all models, so the two directions take turns.
    const bytes = hasServer ? each('sent') + each('received') : Math.max(each('sent'), each('received'))
    return { bytes, limitSeconds: (8e-6 * bytes) / mbitOf(host) }
  })
  const busiest = loads.reduce((a, b) => (a.limitSeconds > b.limitSeconds ? a : b))
  return {
    ...busiest,
    cpuSeconds,
    times,
    seconds: times.reduce((a, b) => a + b) / rounds,
    error: run.error(),
  }
}

/** Starts the framework once. Adds a row for each line, and a second one with a faster line for its server. */
export async function measureOnLines(task: Task, settings: readonly Line[], tcp: string, rows: Row[]) {
  const stages = settings.flatMap((line) =>
    (task.hasServer ? [1, 10] : [1]).map((factor) => ({ line, factor })),
  )
  const network = await TestNetwork.create()
  const lines = await Lines.create(network, task.sites + 1, tcp)
  await lines.set(settings[0] as Line)
  const { hosts } = lines
  const held = Array.from({ length: stages.length * (1 + task.rounds) + 1 }, (_, i) => i + 1)
  return withRun(task, { network, hosts, addresses: [...hosts.keys()].map(addressOf), held }, async (run) => {
    const { seconds: startSeconds } = await run.advance()
    for (const [index, { line, factor }] of stages.entries()) {
      const server = { [task.sites]: factor * line.mbit }
      await lines.set(line, server)
      const time = (rounds: number) =>
        timeRounds(run, { ...task, rounds }, lines, (host) => server[host] ?? line.mbit)
      const warmUp = await time(1)
      rows.push({
        name: factor === 1 ? task.name : `${task.name}, server's line x ${factor}`,
        line,
        startSeconds: index === 0 ? startSeconds : undefined,
        ...(task.hasServer && warmUp.limitSeconds > longSeconds ? warmUp : await time(task.rounds)),
      })
    }
  })
}

export interface Row extends Awaited<ReturnType<typeof timeRounds>> {
  readonly name: string
  readonly line: Line
  readonly startSeconds: number | undefined
}

/** The busier of the two, if it is busy for half of the round. Otherwise the sites wait for round trips or timers. */
function boundBy({ seconds, limitSeconds, cpuSeconds }: Row): string {
  const coreSeconds = cpuSeconds / availableParallelism()
  if (Math.max(limitSeconds, coreSeconds) < seconds / 2) return 'waits'
  return limitSeconds > coreSeconds ? 'line' : 'cores'
}

const columns: Record<string, (row: Row) => string | number> = {
  '': (row) => row.name,
  'round s': (row) => row.seconds,
  'single rounds': ({ times }) => times.map(short).join(', '),
  'MB on the busiest line': (row) => row.bytes / 1e6,
  "line's limit s": (row) => row.limitSeconds,
  'round / limit': (row) => row.seconds / row.limitSeconds,
  'CPU s': (row) => row.cpuSeconds,
  'bound by': boundBy,
  'first round after s': (row) => row.startSeconds ?? '',
  'error of the average': (row) => row.error.toFixed(3),
}

export function printLine(title: string, rows: readonly Row[]): void {
  const cells = rows.map((row) => Object.values(columns).map((cell) => cell(row)))
  printTable(title, Object.keys(columns), cells)
}
