/**
 * Eight hospitals train one model, and compare it with training alone and with all data in one place. See README.md.
 *
 *     npx node examples/hospitals/run.ts
 */
import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { evaluate } from '../../src/commands/models/evaluate.ts'
import { alignColumns } from '../../src/commands/shared/terminal.ts'
import { resolveSwarm } from '../../src/daemon/swarm/resolve-swarm.ts'
import { readSwarmFile } from '../../src/daemon/swarm/swarm-file.ts'
import { type DaemonReport, runDaemon } from '../../src/index.ts'
import { swarmFile, trainTogether } from './consortium.ts'
import { sites, writeData } from './sites.ts'

const folder = await mkdtemp(join(tmpdir(), 'medoid-hospitals-'))
console.log(`Data, logs and models are in ${folder}`)
await writeData(folder)
const reports = await trainTogether(folder)
console.log('For comparison, each site trains alone, and one machine trains on the data of all honest sites.')
await trainAlone([...sites.map(({ name }) => name), 'pooled'])

const [founder] = reports as [DaemonReport]
const rows = [['site', 'pictures', 'trouble', 'alone', 'together', 'pooled', 'counted', 'ignored']]
for (const [i, { name, pictures, trouble }] of sites.entries()) {
  const { peer, evaluation } = reports[i] ?? {}
  const { counted = 0, ignored = 0 } = founder.members.find((member) => member.peer === peer)?.history ?? {}
  const accuracies = [await accuracyOf(name, name), evaluation?.accuracy, await accuracyOf('pooled', name)]
  rows.push([
    name,
    `${pictures}`,
    trouble,
    ...accuracies.map((one) => one?.toFixed(3) ?? ''),
    `${counted}`,
    `${ignored}`,
  ])
}
// A round that the swarm skips has no duration.
const lost = Math.max(0, founder.swarm.steps - founder.stepMs.length)
console.log(
  `\nAccuracy on each site's test pictures, and the rounds in which its update counted or was ignored:\n`,
)
console.log(alignColumns(rows).join('\n'))
console.log(`\nrounds lost: ${lost || 'none'}\ntime: ${process.uptime().toFixed(0)} s`)
process.exitCode = lost === 0 ? 0 : 1

/** Trains a swarm of one member on each data set, with the settings of the consortium. */
async function trainAlone(names: readonly string[]): Promise<void> {
  const { settings } = await readSwarmFile(swarmFile)
  const swarm = resolveSwarm({ ...settings, n: 1, f: 0, evaluation: {}, saveEverySteps: 0 })
  const train = (name: string) =>
    runDaemon({
      data: join(folder, `alone-${name}`),
      dataset: join(folder, name),
      origin: { kind: 'found', swarm },
      listen: ['/ip4/127.0.0.1/tcp/0'],
      backend: 'cpu',
      rules: { threads: 1 },
    })
  await Promise.all(names.map(train))
}

/** Measures a model of `trainAlone` on the test pictures of a site, as `medoid evaluate` does. */
async function accuracyOf(trainedOn: string, site: string): Promise<number> {
  const lines: string[] = []
  const flags = {
    model: join(folder, `alone-${trainedOn}`),
    data: join(folder, site),
    set: [],
    batch: 64,
    json: true,
  }
  await evaluate(flags, (line) => lines.push(line), new AbortController().signal)
  return JSON.parse(lines.join('')).accuracy
}
