/** What a round costs all sites together, and their server if they have one, where no line holds them up. */
import { TestNetwork } from '../../test/hosts/namespaces.ts'
import { measureFloor } from '../large/floor.ts'
import { type Task, withRun } from './measure.ts'
import { printTable, short } from './table.ts'

/** The first rounds also import, compile and allocate. */
const warmUpRounds = 2
/** Reading the memory takes time, so it has rounds of its own. */
const memoryRounds = 2
const memoryEveryMs = 50
/** Sites listen here for each other. Only the traffic of this address counts. */
const address = '127.0.0.2'
const counter = `counter sites {}
  chain output {
    type filter hook output priority 0
    ip daddr ${address} counter name sites accept
    ip saddr ${address} counter name sites accept
  }`

export async function measureOnLoopback(task: Task) {
  const network = await TestNetwork.create()
  await network.hub.setTable('ip traffic', counter)
  const hosts = Array.from({ length: task.sites + 1 }, () => network.hub)
  const held = [0, task.rounds, task.rounds + memoryRounds].map((rounds) => warmUpRounds + rounds + 1)
  return withRun(task, { network, hosts, addresses: hosts.map(() => address), held }, async (run) => {
    const counters = async () => ({
      trafficBytes: Number(
        /bytes (\d+)/.exec(await network.hub.run('nft list counter ip traffic sites'))?.[1],
      ),
      cpuSeconds: run.cpuSeconds(),
      nodeCpuSeconds: run.nodeCpuSeconds(),
      seconds: performance.now() / 1e3,
    })
    const before = await run.advance().then(counters)
    const after = await run.advance().then(counters)
    let peakBytes = 0
    const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, run.memoryBytes())), memoryEveryMs)
    await run.advance().finally(() => clearInterval(sampler))
    const each = (key: keyof typeof after) => (after[key] - before[key]) / task.rounds
    return {
      ...task,
      cpuSeconds: each('cpuSeconds'),
      nodeCpuSeconds: each('nodeCpuSeconds'),
      seconds: each('seconds'),
      trafficBytes: each('trafficBytes'),
      peakBytes,
      error: run.error(),
    }
  })
}

type Row = Awaited<ReturnType<typeof measureOnLoopback>>

export function printLoopback(title: string, rows: readonly Row[]): void {
  const medoid = rows.find(({ name }) => name === 'medoid')
  const cells = (row: Row) => {
    const cell = (key: 'cpuSeconds' | 'seconds' | 'peakBytes' | 'trafficBytes', unit = 1) =>
      `${short(row[key] / unit)}${medoid && row !== medoid ? ` (${short(row[key] / medoid[key])})` : ''}`
    return [
      row.name,
      row.encryption,
      cell('cpuSeconds'),
      cell('seconds'),
      cell('peakBytes', 1e6),
      cell('trafficBytes', 1e6),
      row.error.toFixed(3),
    ]
  }
  const head = ['', 'encryption', 'CPU s', 'elapsed s', 'peak MB', 'MB between sites', 'error of the average']
  printTable(`${title}. Brackets: over medoid.`, head, rows.map(cells))
  if (medoid) printSummary(rows, medoid)
}

function printSummary(rows: readonly Row[], medoid: Row): void {
  const { parameters, sites, directory } = medoid
  const [cheapest] = rows
    .filter(({ name }) => !name.startsWith('medoid'))
    .sort((a, b) => a.cpuSeconds - b.cpuSeconds)
  if (cheapest)
    console.log(
      `medoid / the cheapest peer (${cheapest.name}), CPU: ${short(medoid.cpuSeconds / cheapest.cpuSeconds)}`,
    )
  const floor = Object.values(measureFloor(parameters, sites, directory).parts).reduce(
    (sum, part) => sum + part,
  )
  const daemon = medoid.nodeCpuSeconds / sites
  console.log(
    `a daemon's round / its floor, CPU: ${short(daemon)} s / ${short(floor)} s = ${short(daemon / floor)}`,
  )
}
