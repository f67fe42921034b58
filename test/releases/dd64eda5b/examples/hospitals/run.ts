/**
 * Eight hospitals train one model, and compare it with training alone and with all data in one place. See README.md.
 *
 *     npx node examples/hospitals/run.ts
 */
import { join } from 'node:path'
import { type DaemonReport, readSwarmFile, runDaemon } from 'medoid'
import { init, makeFolder, medoid } from '../command.ts'
import { settings, trainTogether } from './consortium.ts'
import { sites, writeData } from './sites.ts'

const folder = await makeFolder()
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
for (const row of rows)
  console.log(
    row
      .map((cell) => cell.padEnd(11))
      .join('')
      .trimEnd(),
  )
console.log(`\nrounds lost: ${lost || 'none'}\ntime: ${process.uptime().toFixed(0)} s`)
process.exitCode = lost === 0 ? 0 : 1

/** Trains a swarm of one member on each data set, with the settings of the consortium. */
async function trainAlone(names: readonly string[]): Promise<void> {
  await init(folder, 'alone.yaml', [...settings, 'n=1', 'f=0', 'evaluation.everySteps=0', 'saveEverySteps=0'])
  const swarm = await readSwarmFile(join(folder, 'alone.yaml'))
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

/** Measures a model of `trainAlone` on the test pictures of a site. */
async function accuracyOf(trainedOn: string, site: string): Promise<number> {
  return JSON.parse(await medoid(folder, 'evaluate', `alone-${trainedOn}`, site, '--json')).accuracy
}
