/** Eight sites train together, while things go wrong. */
import { join } from 'node:path'
import type { DaemonReport } from 'medoid'
import { init, medoid } from '../command.ts'
import { Machine } from './machine.ts'
import { type Site, sites } from './sites.ts'

/** The values of `--set` for `medoid init`. */
export const settings = [
  'name=hospitals',
  'n=8',
  // One site may attack while another one is away.
  'f=2',
  `model=${join(import.meta.dirname, 'model.onnx')}`,
  'task.data=own',
  'data.target=finding',
  // 64 batches of 16 are about three epochs at a site of average size. The smallest site has 16 pictures.
  'agreement.protocol=local-steps:local=64',
  'training.batch=16',
  'training.steps=20',
  // The staged outages must not cost a round.
  'synchrony.deadlineMs=60000',
  'saveEverySteps=1',
]
const loopback = ['--listen', '/ip4/127.0.0.1/tcp/0']

const outageMs = 8_000
const replacementRound = 2
const killRound = 10

/** Returns the report of each site, in the order of `sites`. */
export async function trainTogether(folder: string): Promise<DaemonReport[]> {
  const current = new Map<Site, Machine>()
  await init(folder, 'swarm.yaml', settings)
  let origin = ['--swarm', join(folder, 'swarm.yaml')]
  const start = (site: Site, name = site.name) => {
    const network = site.trouble === 'dials out' ? ['--dial-only'] : loopback
    const options = [...origin, ...network, '--dataset', join(folder, site.name), '--publish-metrics']
    if (site !== sites[0]) options.push('--no-page')
    const machine = new Machine(name, join(folder, `state-of-${name}`), options)
    current.set(site, machine)
    return machine
  }

  const [first, ...others] = sites as [Site, ...Site[]]
  const founder = start(first)
  const { addresses, swarm } = await founder.reaches(0)
  console.log(`To watch the run: npx medoid open --data ${founder.data}`)
  origin = ['--join', `${addresses[0]}`, '--swarm-id', swarm.id]
  for (const site of others) start(site)

  const replacements: Promise<void>[] = []
  for (let round = 2; round <= swarm.steps; round++) {
    await founder.reaches(round - 1)
    console.log(`round ${round}`)
    for (const [site, machine] of current) {
      const { name, trouble } = site
      if (trouble === 'outages' && round % 3 === 0) {
        console.log(`  ${name} loses its network for ${outageMs / 1000} s`)
        machine.loseNetwork(outageMs)
      } else if (trouble === 'killed' && round === killRound) {
        console.log(`  ${name} is killed, and starts again`)
        await machine.kill()
        machine.start()
      } else if (trouble === 'replaced' && round === replacementRound) {
        console.log(`  ${name} loses its machine with its key, and sets up a new one`)
        await machine.kill()
        const voters = sites.flatMap((one) =>
          one === site || one.trouble === 'outages' ? [] : (current.get(one) ?? []),
        )
        replacements.push(voteToReplace(machine, start(site, `${name}-new`), voters))
      }
    }
  }
  await Promise.all(replacements)
  return await Promise.all([...current.values()].map((machine) => machine.report()))
}

async function voteToReplace(old: Machine, fresh: Machine, voters: readonly Machine[]): Promise<void> {
  const peers = [(await old.reaches(0)).peer, (await fresh.reaches(0)).peer]
  await Promise.all(voters.map(({ data }) => medoid(data, 'members', 'replace', ...peers, '--data', data)))
  console.log(`  ${voters.length} sites have voted for ${fresh.name}`)
}
