/**
 * What a daemon costs as the swarm grows: real daemons on loopback run a script that only adds noise, with the
 * settings that `medoid init` writes. The figures leave out the script. Linux only.
 *
 *     npx node bench/members.ts [--members 16,64] [--parameters 10000] [--rounds 8] [--windows 1] [SETTING=VALUE ...]
 *
 * After a warm-up, each daemon's CPU time, bytes and writes are measured over `--windows` stretches of `--rounds` rounds.
 * Many windows show whether the cost drifts. `--cli FILE` measures another build. The settings go to `medoid init`.
 * `--profile DIRECTORY` saves a CPU profile of one daemon there.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { askStatus } from '../src/daemon/status/control-socket.ts'
import { commitmentLengths } from '../src/protocols/local-steps/commitments/commitment-messages.ts'
import { readSwarmFile } from '../src/settings/swarm-file/swarm-file.ts'
import { alignColumns } from '../src/util/format.ts'
import { builtCli, killAll, Medoid, onLoopback, setFlags } from '../test/harness/medoid-process.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    members: { type: 'string', default: '16,64' },
    parameters: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '8' },
    windows: { type: 'string', default: '1' },
    profile: { type: 'string' },
    cli: { type: 'string', default: builtCli },
  },
})
const cli = resolve(values.cli)
const [rounds, windows] = [Number(values.rounds), Number(values.windows)]
const warmUp = 3
const dimension = Number(values.parameters)
const script = `${process.env.PYTHON ?? 'python3'} '${join(import.meta.dirname, 'scale/noise.py')}' ${dimension}`
const profiling = values.profile ? ['--cpu-prof', '--cpu-prof-dir', values.profile] : []

/** What a daemon had used when it completed a round. */
interface Usage {
  readonly atMs: number
  readonly cpuMs: number
  /** Its calls of `write`. Nearly all go to sockets, and each carries one message or a few small ones. */
  readonly writes: number
  readonly peakBytes: number
  /** The bytes that it had read. All but its script's update come from sockets. */
  readonly bytesIn: number
}

class Daemon {
  readonly data: string
  readonly process: Medoid
  /** The usage after the warm-up, and after each window. */
  readonly marks: Usage[] = []
  readonly warm: Promise<unknown>
  readonly measured: Promise<unknown>
  /** The processor time until the daemon had loaded its data and its model. */
  startMs = Number.NaN

  constructor(data: string, origin: readonly string[], nodeOptions: readonly string[] = []) {
    this.data = data
    const options = ['--data', data, ...onLoopback, '--trainer', script, '--threads', '1']
    const quiet = ['--no-page', '--log', 'json', '--log-level', 'debug']
    const warm = Promise.withResolvers<void>()
    const measured = Promise.withResolvers<void>()
    const onLog = (line: string) => {
      const { msg, step = 0 }: { msg?: string; step?: number } = line.startsWith('{') ? JSON.parse(line) : {}
      if (msg?.startsWith('ready to train')) this.startMs = this.#read().cpuMs
      if (
        msg !== 'step complete' ||
        step < warmUp + rounds * this.marks.length ||
        this.marks.length > windows
      )
        return
      this.marks.push(this.#read())
      warm.resolve()
      if (this.marks.length > windows) measured.resolve()
    }
    this.process = new Medoid(['up', ...origin, ...options, ...quiet], { cli, onLog, nodeOptions })
    void this.process.ended().then(() => measured.reject(new Error(`a daemon ended: ${this.process.errors}`)))
    this.warm = warm.promise
    this.measured = measured.promise
  }

  #read(): Usage {
    const read = (name: string) => readFileSync(`/proc/${this.process.child.pid}/${name}`, 'utf8')
    const fields = read('stat').split(') ')[1]?.split(' ') ?? []
    return {
      atMs: performance.now(),
      cpuMs: 10 * (Number(fields[11]) + Number(fields[12])),
      writes: Number(/syscw: (\d+)/.exec(read('io'))?.[1]),
      bytesIn: Number(/rchar: (\d+)/.exec(read('io'))?.[1]),
      peakBytes: 1024 * Number(/VmHWM:\s*(\d+)/.exec(read('status'))?.[1]),
    }
  }
}

const mean = (numbers: readonly number[]) => numbers.reduce((sum, x) => sum + x, 0) / numbers.length

/** Runs a swarm of n, and returns the mean figures of its daemons for each window. */
async function measure(n: number) {
  const folder = mkdtempSync(join(tmpdir(), 'medoid-members-'))
  const file = join(folder, 'swarm.yaml')
  const settings = [`n=${n}`, `training.steps=${warmUp + rounds * windows + 1000}`, ...positionals]
  const daemons: Daemon[] = []
  try {
    await new Medoid(['init', file, '--script', '--data', join(folder, '0'), ...setFlags(settings)], {
      cli,
    }).succeeds()
    const founder = new Daemon(join(folder, '0'), ['--swarm', file])
    daemons.push(founder)
    const joining = await founder.process.invitation()
    for (let i = 1; i < n; i++)
      daemons.push(new Daemon(join(folder, `${i}`), joining, i === 1 ? profiling : []))
    void Promise.all(daemons.map(({ warm }) => warm)).then(() => console.error(`${n} members have warmed up`))
    await Promise.all(daemons.map(({ measured }) => measured))
    const { members = [] } = (await askStatus(daemons.at(-1)?.data ?? '').catch(() => undefined)) ?? {}
    const relayed = members.filter(({ route }) => route === 'relayed').length
    if (relayed > 0)
      console.error(
        `The machine is overloaded: a member has ${relayed} relayed connections, whose bytes count twice.`,
      )
    const { protocol, plan } = await readSwarmFile(file)
    const commitmentBytes = (n - 1) * commitmentLengths(plan).reduce((sum, bytes) => sum + bytes, 0)
    const updateBytes = protocol.cost({ ...plan, dimension }, warmUp + 1).bytes / n - commitmentBytes
    const at = (mark: number) => {
      const usages = daemons.flatMap(({ marks }) => marks[mark] ?? [])
      return {
        atMs: mean(usages.map(({ atMs }) => atMs)),
        cpuMs: mean(usages.map(({ cpuMs }) => cpuMs)),
        writes: mean(usages.map(({ writes }) => writes)),
        peakBytes: Math.max(...usages.map(({ peakBytes }) => peakBytes)),
        meanPeakBytes: mean(usages.map(({ peakBytes }) => peakBytes)),
        bytesIn: mean(usages.map(({ bytesIn }) => bytesIn)),
      }
    }
    const figures = []
    for (let i = 0; i < windows; i++) {
      const [before, after] = [at(i), at(i + 1)]
      figures.push({
        n,
        until: warmUp + rounds * (i + 1),
        startMs: mean(daemons.map(({ startMs }) => startMs)),
        roundMs: (after.cpuMs - before.cpuMs) / rounds,
        rate: (1000 * rounds) / (after.atMs - before.atMs),
        bytes: (after.bytesIn - before.bytesIn) / rounds,
        writes: (after.writes - before.writes) / rounds,
        updateBytes,
        peakBytes: after.peakBytes,
        meanPeakBytes: after.meanPeakBytes,
      })
    }
    return figures
  } finally {
    // A process writes its profile only if it ends by itself.
    if (values.profile) {
      daemons[1]?.process.kill('SIGINT')
      await daemons[1]?.process.ended()
    }
    await killAll(daemons.map(({ process }) => process))
    rmSync(folder, { recursive: true })
  }
}

const figures = []
for (const n of values.members.split(',')) {
  const measured = await measure(Number(n))
  // A larger swarm can take many minutes, and may be interrupted.
  console.error(JSON.stringify(measured))
  figures.push(...measured)
}
const [first] = figures
const withRatio = (value: number, base = Number.NaN) => `${value.toFixed(0)} (${(value / base).toFixed(2)}x)`
const header = [
  'members',
  'until round',
  'start, CPU s',
  'round, CPU ms',
  'received, kB',
  'writes',
  'updates, % of bytes',
  'mean peak, MB',
  'worst peak, MB',
  'rounds a second',
]
const rows = figures.map(
  ({ n, until, startMs, roundMs, rate, bytes, writes, updateBytes, meanPeakBytes, peakBytes }) => [
    `${n}`,
    `${until}`,
    (startMs / 1000).toFixed(2),
    withRatio(roundMs, first?.roundMs),
    withRatio(bytes / 1000, first && first.bytes / 1000),
    withRatio(writes, first?.writes),
    ((100 * updateBytes) / bytes).toFixed(0),
    (meanPeakBytes / 1e6).toFixed(0),
    (peakBytes / 1e6).toFixed(0),
    rate.toFixed(2),
  ],
)
console.log(alignColumns([header, ...rows]).join('\n'))
