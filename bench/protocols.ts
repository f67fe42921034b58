/**
 * What a step of each published protocol costs, as a ratio to plain averaging at one server. Real daemons run in this
 * process, and talk over loopback. There are six workers, f is 1, and nobody attacks.
 *
 *     npx node bench/protocols.ts [PROTOCOL ...]
 *
 * Gradients are stored noise, so the figures leave out training, which DRACO does 2f+1 times. CPU time and bytes are sums
 * over all daemons, servers included. The elapsed time needs an idle machine. The ratios under "reported" are the
 * authors' times, which include training on a cluster.
 */
import { join } from 'node:path'
import { type DaemonStatus, type Learner, runDaemon, type SwarmOrigin } from '../src/index.ts'
import { protocolTable } from '../src/protocols/protocol-table.ts'
import { newSwarm } from '../src/settings/init/new-swarm.ts'
import { type Log, silentLog } from '../src/util/log.ts'
import { seededRandom } from '../src/util/prng.ts'
import { makeTemporaryDirectory } from '../src/util/temporary-directory.ts'

/** The size of the default model, and of the smallest one in LiuBei's paper. */
const dimension = 79_510
const warmUp = 3
/** LiuBei's servers exchange their models once in ten steps. */
const steps = 10

interface Case {
  readonly set?: readonly string[]
  readonly reported?: string
}

const trusting = { set: ['f=0'] }
const multiKrum = 'agreement.rule=multikrum'
const mda = 'agreement.rule=mda'

const cases: Readonly<Record<string, Case>> = {
  'ps-average': trusting,
  allreduce: trusting,
  'gossip-average': trusting,
  'local-sgd': trusting,
  learn: {
    set: [mda, 'agreement.modelRule=mda', 'defaults=plain', 'synchrony.late=0', 'limits.inlineBytes=65536'],
  },
  aggregathor: { set: [multiKrum] },
  // Tables 5 and 6 of the paper, as quoted in lecture slides: the sum of a row, divided by that of SGD.
  draco: { reported: '1.9 to 2.8' },
  'draco:code=cyclic': { reported: '2.1 to 3.4' },
  'two-server': { set: [multiKrum] },
  // Section 5.3 of the paper: the time until 60 % accuracy, against the authors' own plain averaging.
  guanyu: { set: [multiKrum], reported: '1.33' },
  byzsgd: { set: [mda] },
  // Section 4.3 of the paper: the time to converge, against TensorFlow.
  liubei: { set: [mda, 'agreement.protocol=liubei:contract=meamed'], reported: '1.24' },
  'clipped-gossip': { set: ['agreement.protocol=clipped-gossip:graph=complete'] },
  'cs-plus': { set: ['agreement.protocol=cs-plus:graph=complete'] },
  gts: { set: ['agreement.protocol=gts:graph=complete'] },
  rpel: { set: ['agreement.modelRule=nnm>trmean'] },
}

interface Usage {
  readonly elapsedMs: number
  readonly cpuMs: number
  readonly bytes: number
}

const random = seededRandom(1, 'noise')
const noise = Float32Array.from({ length: 2 * dimension }, () => 0.001 * random.normal())

/** Each gradient is another stretch of the noise. Members with the same `share` of the data get the same. */
function noiseLearner(share: number): Learner {
  const theta = new Float32Array(dimension)
  return {
    dimension,
    async gradient({ step }) {
      const start = (step + 1000 * share) % dimension
      return noise.slice(start, start + dimension)
    },
    async apply(direction) {
      for (let i = 0; i < dimension; i++) theta[i] = Number(theta[i]) - Number(direction[i])
    },
    parameters: async () => theta.slice(),
    load: async (parameters) => theta.set(parameters),
    evaluate: async () => ({ loss: 0, accuracy: 0, samples: 0 }),
    close: async () => {},
  }
}

function readUsage(statuses: readonly (() => DaemonStatus)[]): Usage {
  const { user, system } = process.cpuUsage()
  const bytes = statuses.reduce((sum, status) => sum + status().bytesOut, 0)
  return { elapsedMs: performance.now(), cpuMs: (user + system) / 1000, bytes }
}

/** Runs a swarm, and returns its usage at the moments when the first daemon completed the given steps. */
async function runSwarm(settings: readonly string[], marks: readonly number[]): Promise<Usage[]> {
  await using folder = await makeTemporaryDirectory('medoid-protocols-')
  const swarm = newSwarm(settings)
  const statuses: (() => DaemonStatus)[] = []
  const usages: Usage[] = []
  const log: Log = {
    ...silentLog,
    debug(message, fields) {
      if (message === 'step complete' && fields?.step === marks[usages.length])
        usages.push(readUsage(statuses))
    },
  }

  const address = Promise.withResolvers<string>()
  const run = (member: number, origin: SwarmOrigin) =>
    runDaemon({
      data: join(folder.path, `${member}`),
      origin,
      learner: noiseLearner(swarm.protocol.data === 'shared' ? 0 : member),
      listen: ['/ip4/127.0.0.1/tcp/0'],
      outsideProof: true,
      log,
      onRunning(status) {
        statuses.push(status)
        address.resolve(status().addresses[0] ?? '')
      },
    })

  const daemons = Array.from({ length: swarm.plan.n + swarm.protocol.servers.length }, async (_, member) =>
    run(member, member === 0 ? { kind: 'found', swarm } : { kind: 'join', address: await address.promise }),
  )
  await Promise.all(daemons)
  return usages
}

/** Returns the cost of one step. */
async function measure(protocol: string): Promise<Usage> {
  // The last step is not measured, because some protocols exchange more in it.
  const length = [`training.steps=${warmUp + steps + 1}`, 'evaluation.everySteps=0', 'limits.lingerMs=1000']
  const common = ['n=6', 'f=1', `model=${dimension}`, 'training.momentum=0', ...length]
  const settings = [...common, `agreement.protocol=${protocol}`, ...(cases[protocol]?.set ?? [])]

  const [before, after] = await runSwarm(settings, [warmUp, warmUp + steps])
  if (before === undefined || after === undefined) throw new Error(`${protocol} did not complete its steps`)

  const perStep = (figure: keyof Usage) => (after[figure] - before[figure]) / steps
  return { elapsedMs: perStep('elapsedMs'), cpuMs: perStep('cpuMs'), bytes: perStep('bytes') }
}

const named = process.argv.slice(2)
const published = Object.keys({ ...cases, ...protocolTable }).filter((name) => name !== 'local-steps')
const withRatio = (value: number, base: number) => `${value.toFixed(0)} (${(value / base).toFixed(1)}x)`

const printRow = (...cells: string[]) =>
  console.log(
    cells
      .map((cell) => cell.padEnd(19))
      .join('')
      .trimEnd(),
  )

// The first swarm lets V8 compile the code that all protocols share.
await measure('ps-average')
const base = await measure('ps-average')

// The row of ps-average is a further run, and so shows the noise of the measurement.
printRow('protocol', 'elapsed, ms', 'CPU, ms', 'kB', 'reported')
for (const protocol of named.length > 0 ? named : published) {
  const cost = await measure(protocol)
  printRow(
    protocol,
    withRatio(cost.elapsedMs, base.elapsedMs),
    withRatio(cost.cpuMs, base.cpuMs),
    withRatio(cost.bytes / 1000, base.bytes / 1000),
    cases[protocol]?.reported ?? '',
  )
}
