/**
 * Five real daemons with the settings of `medoid init --script --learn mda` train on emulated links. Needs Linux with the
 * tools that test/scenarios/hosts/lines.ts names.
 *
 *     npx node bench/large/learn-on-links.ts --dataset FASHION_MNIST [--python PATH] [--attack ipm] [--kill 3]
 *
 * --dataset FOLDER   fine-tunes a whole pretrained ResNet-18. Without it, 2 million parameters train on noise
 * --attack ATTACK    the last site runs it
 * --kill ROUND       kills the second site in this round, and starts it again
 * --pauses SECONDS   on noise: how long each site's training lasts, such as 1,9,1,1,1
 * --rounds, --mbit, --set    the run's length; the links' rate; another setting
 * --keep FOLDER      keeps logs and state directories in this new folder
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { quoteWord } from '../../src/util/shell-command.ts'
import { Medoid, setFlags } from '../../test/harness/medoid-process.ts'
import { addressOf, Lines } from '../../test/scenarios/hosts/lines.ts'
import { TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'
import { scriptPath } from '../robustness/python.ts'
import { openProject } from './returns/project.ts'
import { Site } from './returns/site.ts'
import { digestOfWeights } from './returns/targets.ts'

const { values } = parseArgs({
  options: {
    python: { type: 'string', default: 'python3' },
    dataset: { type: 'string' },
    attack: { type: 'string' },
    kill: { type: 'string' },
    pauses: { type: 'string', default: '0' },
    rounds: { type: 'string', default: '8' },
    mbit: { type: 'string', default: '50' },
    set: { type: 'string', multiple: true, default: [] },
    keep: { type: 'string' },
  },
})
const members = 5

function flagsOf(index: number): string[] {
  const { python, dataset, attack, pauses } = values
  const script = dataset
    ? [scriptPath('train.py'), 'whole-resnet', `--sites=${members}`]
    : [join(import.meta.dirname, 'returns/train.py'), '2000000', `${index}`, pauses.split(',')[index] ?? '0']
  return [
    `--trainer=${[python, ...script].map((word) => quoteWord(word)).join(' ')}`,
    `--listen=/ip4/${addressOf(index)}/tcp/4001`,
    '--admit-anyone',
    '--no-baseline',
    ...(dataset ? [`--dataset=${resolve(dataset)}`] : []),
    ...(attack && index === members - 1 ? [`--attack=${attack}`] : []),
  ]
}

// The hosts have no route to the internet, so the model is downloaded first.
if (values.dataset)
  execFileSync(values.python, ['-c', 'import networks; networks.whole_resnet()'], {
    cwd: scriptPath('.'),
    stdio: 'inherit',
  })

const { directory, place } = openProject(values.keep)
const network = await TestNetwork.create()
const lines = await Lines.create(network, members)
await lines.set({ mbit: Number(values.mbit), roundTripMs: 30 })

// A member's place in the roster chooses its share of the data. Sorted keys give each site the same share in every run.
const keys = await Promise.all(
  lines.hosts.map(async (_, index) => {
    const data = join(directory, `${index}`)
    return { data, peer: await new Medoid(['key', '--data', data], place).says(/12D3\w+/) }
  }),
)
keys.sort((a, b) => (a.peer < b.peer ? -1 : 1))
const sites = keys.map(
  ({ data }, index) =>
    new Site({ data, host: lines.hosts[index] ?? assert.fail(), flags: flagsOf(index), process: place }),
)
const [founder = assert.fail(), second = assert.fail()] = sites
const honest = values.attack ? sites.slice(0, -1) : sites
const invitation = ['--join', `/ip4/${addressOf(0)}/tcp/4001/p2p/${keys[0]?.peer}`]

const settings = setFlags([`training.steps=${values.rounds}`, ...values.set])
await new Medoid(
  ['init', 'swarm.yaml', '--script', '--learn=mda', '--data', founder.data, ...settings],
  place,
).succeeds()

const megabytes = (bytes: number) => Math.round(bytes / 1e5) / 10
const startedAt = performance.now()
const seconds = () => ((performance.now() - startedAt) / 1000).toFixed(0)

/** Prints each round as the founder sees it. Rejects if a daemon fails. */
async function followUntil(isDone: () => boolean): Promise<void> {
  while (!isDone() && !founder.daemon?.hasEnded) {
    await sleep(500)
    const { step } = founder
    for (const site of sites) site.sampleUsage()
    await Promise.all(sites.map((site) => (site.daemon?.hasEnded ? site.finish() : site.refresh())))

    const received = sites.map(({ traffic }) => megabytes(traffic.received))
    if (founder.step > step)
      console.log(`${seconds()} s: round ${founder.step}, MB received: ${received.join(', ')}`)
  }
}

for (const site of sites) site.start(site === founder ? ['--swarm', 'swarm.yaml'] : invitation)
if (values.kill) {
  await followUntil(() => second.step + 1 >= Number(values.kill))
  await second.kill()
  second.start(invitation)
  console.log(`${seconds()} s: site 1 was killed, and starts again`)
}
await followUntil(() => false)
setTimeout(() => assert.fail('a site has not finished five minutes after the founder'), 300_000).unref()
await Promise.all(honest.map((site) => site.finish()))
console.log(`${seconds()} s: the honest sites have finished`)
for (const site of sites) if (!site.daemon?.hasEnded) await site.kill()
await network.close()

console.table(
  sites.map((site) => ({
    'rounds with its gradient': founder.roundsWith(site).length,
    'received MB': megabytes(site.traffic.received),
    'sent MB': megabytes(site.traffic.sent),
    'memory MB': megabytes(site.peaks.memory),
    ...(honest.includes(site) && {
      accuracy: site.status?.evaluation?.accuracy,
      model: digestOfWeights(site).slice(0, 8),
    }),
  })),
)
