/** How long the sites wait for a round, if each has a line of its own. */
import { addressOf, type Line, Lines } from '../../test/scenarios/hosts/lines.ts'
import { TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'
import { type Run, type Task, withRun } from './measure.ts'
import type { Result, Sample } from './results.ts'

/** The start is not timed, so the first model may travel on fast links. */
export const startMbit = 500

/** Times the next round. `mbitOf` is the bandwidth of each host's link. */
export async function timeRound(
  run: Run,
  { hasServer }: Task,
  lines: Lines,
  mbitOf: (host: number) => number,
): Promise<Sample> {
  const before = await lines.traffic()
  const times = await run.advance()
  const loads = (await lines.traffic()).map((after, host) => {
    const sent = after.sent - (before[host]?.sent ?? 0)
    const received = after.received - (before[host]?.received ?? 0)
    // A server answers only when it has all models, so the two directions take turns.
    const bytes = hasServer ? sent + received : Math.max(sent, received)
    return { bytes, linkSeconds: (8e-6 * bytes) / mbitOf(host) }
  })
  return { ...times, ...loads.reduce((a, b) => (a.linkSeconds > b.linkSeconds ? a : b)) }
}

interface Stage {
  readonly line: Line
  /** The bandwidth of the server's link, as a multiple of a site's. */
  readonly serverFactor: number
  readonly warmUpRounds: number
}

function stagesOn(line: Line, { hasServer }: Task): Stage[] {
  if (!hasServer) return [{ line, serverFactor: 1, warmUpRounds: 3 }]
  // A server's rounds are long. Those on its fast link also warm up for those on the slow one.
  return [
    { line, serverFactor: 10, warmUpRounds: 1 },
    { line, serverFactor: 1, warmUpRounds: 0 },
  ]
}

/** Starts the framework once. Reports a result for each link, and a second one with a faster link for its server. */
export async function measureOnLines(
  task: Task,
  settings: readonly Line[],
  tcp: string,
  onResult: (result: Result) => Promise<void>,
): Promise<void> {
  const { sites, parameters } = task
  const stages = settings.flatMap((line) => stagesOn(line, task))
  const network = await TestNetwork.create()
  const lines = await Lines.create(network, sites + 1, tcp)
  await lines.set({ ...(settings[0] as Line), mbit: startMbit })
  const { hosts } = lines
  const rounds = stages.reduce((sum, { warmUpRounds }) => sum + warmUpRounds + task.samples, 0)
  return withRun(
    task,
    { network, hosts, addresses: [...hosts.keys()].map(addressOf), rounds },
    async (run) => {
      for (const { line, serverFactor, warmUpRounds } of stages) {
        const server = { [sites]: serverFactor * line.mbit }
        await lines.set(line, server)
        for (let i = 0; i < warmUpRounds; i++) await run.advance()
        const samples: Sample[] = []
        while (samples.length < task.samples)
          samples.push(await timeRound(run, task, lines, (host) => server[host] ?? line.mbit))
        const name = serverFactor === 1 ? task.name : `${task.name}, server's link x ${serverFactor}`
        await onResult({ name, sites, parameters, line, samples, errors: run.errors() })
      }
    },
  )
}
