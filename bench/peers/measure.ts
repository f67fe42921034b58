/** Runs one framework, holds its sites between rounds, and checks their averages. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { freemem, totalmem } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Host, TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'
import { type AveragingErrors, checkAverages, type Report } from './average.ts'
import type { Contender } from './contenders.ts'
import { type Sandbox, startSandbox } from './sandbox.ts'

/** A framework fails if it leaves the machine less memory than this. */
const spareBytes = 2e9

export interface Task extends Contender {
  /** The folder of a Python environment. */
  readonly environment: string
  readonly sites: number
  readonly parameters: number
  /** The number of measurements behind each median. */
  readonly samples: number
  /** The framework fails if no site begins a round for this long. */
  readonly silenceMs: number
  readonly directory: string
  /** Print the output of the framework's processes. */
  readonly verbose: boolean
  /** Replaces the noise by real training. `file` is from prepare_fine_tuning.py. */
  readonly fineTuning?: { readonly file: string; readonly seed: number }
}

/** A site's test of the model that it has received, and the CPU time in which it has then trained that model. */
export type Training = Readonly<Record<'correct' | 'tested' | 'trainingSeconds', number>>

export interface Setup {
  /** The end of the run closes it. */
  readonly network: TestNetwork
  /** Of each site, and last of the server. */
  readonly hosts: readonly Host[]
  readonly addresses: readonly string[]
  /** The number of rounds that the benchmark will let the sites complete. */
  readonly rounds: number
}

export interface Run extends Sandbox {
  /** Lets the sites complete one round. Returns the time until the last one had its next model. */
  advance(): Promise<{ seconds: number; cpuSeconds: number }>
  /** The errors of all rounds so far. Throws if a round has not given every site the average. */
  errors(): AveragingErrors
  /** With `fineTuning`: what each site has done since the last round. */
  trainings(): Training[]
}

/** workload.py sends float32 in base64. */
function decodeSample(text: string): number[] {
  const { buffer } = new Uint8Array(Buffer.from(text, 'base64'))
  return Array.from(new Float32Array(buffer))
}

/** Collects the sites' reports. A site waits before it sends, until `release`. */
function listenToSites(path: string, { sites, silenceMs }: Task) {
  const reports: (Report & { readonly at: number; readonly training?: Training })[] = []
  const waiting: Socket[] = []
  const server = createServer((socket) => {
    createInterface({ input: socket })
      .on('error', () => socket.destroy())
      .once('line', (line) => {
        const report = JSON.parse(line)
        reports.push({
          ...report,
          received: decodeSample(report.received),
          trained: decodeSample(report.trained),
        })
        waiting.push(socket)
        server.emit('report')
      })
  }).listen(path)
  const of = (round: number) => reports.filter((report) => report.round === round)
  return {
    of,
    async reach(round: number, failure: Promise<never>) {
      while (of(round).length < sites) {
        const next = once(server, 'report', { signal: AbortSignal.timeout(silenceMs) }).catch(() => {
          throw new Error(`no site has begun a round for ${silenceMs / 1e3} s`)
        })
        await Promise.race([next, failure])
      }
    },
    /** Lets the waiting sites do what their framework hides behind training. */
    prepare: () =>
      Promise.all(
        waiting.map((socket) => {
          socket.write('\n')
          return once(socket, 'data', { signal: AbortSignal.timeout(silenceMs) }).catch(() => {
            throw new Error('a site has not become ready to send')
          })
        }),
      ),
    release: () => waiting.splice(0).map((socket) => socket.end()),
    close: () => server.close(),
  }
}

/** Throws if the framework fails. */
export async function withRun<T>(
  task: Task,
  { network, hosts, addresses, rounds }: Setup,
  use: (run: Run) => Promise<T>,
): Promise<T> {
  const { command, environment, parameters } = task
  const directory = mkdtempSync(join(task.directory, 'run-'))
  const socket = join(directory, 'reports')
  const [script, ...words] = command
  const sandbox = await startSandbox(
    hosts,
    ['python', join(import.meta.dirname, script), ...words],
    directory,
    {
      PATH: `${join(environment, 'bin')}:${process.env.PATH}`,
      HOME: directory,
      TMPDIR: directory,
      PYTHONPYCACHEPREFIX: join(environment, 'bytecode'),
      PYTHONUNBUFFERED: '1',
      // The sites share the cores, and idle threads of these pools would spin.
      OMP_NUM_THREADS: '1',
      FLWR_TELEMETRY_ENABLED: '0',
      FLWR_DISABLE_UPDATE_CHECK: '1',
      FLWR_DISABLE_RUNTIME_DEPENDENCY_INSTALLATION: '1',
      ORT_DISABLE_TELEMETRY: '1',
      PEERS_DTYPE: task.dtype,
      PEERS_FINE_TUNING: task.fineTuning?.file,
      PEERS_SEED: task.fineTuning?.seed.toString(),
      PEERS_ADDRESSES: addresses.join(' '),
      PEERS_PARAMETERS: `${parameters}`,
      // The sites report a round's result when they begin the next one.
      PEERS_ROUNDS: `${rounds + 1}`,
      PEERS_SOCKET: socket,
    },
  )
  let output = ''
  for (const stream of sandbox.streams)
    stream.on('data', (text) => {
      output = `${output}${text}`.slice(-2000)
      if (task.verbose) process.stderr.write(text)
    })
  const reports = listenToSites(socket, task)
  const { promise: failure, reject: fail } = Promise.withResolvers<never>()
  void sandbox.exit.then(([code]) => fail(new Error(`it ended with ${code}`)))
  failure.catch(() => {})
  const memoryWatch = setInterval(() => {
    if (freemem() < spareBytes)
      fail(new Error(`it fills the machine's ${Math.round(totalmem() / 1e9)} GB of memory`))
  }, 100)
  let round = 0
  let cpuSoFar = 0
  const advance = async () => {
    await Promise.race([reports.prepare(), failure])
    // Other work between two rounds counts, such as a checkpoint that is still being written.
    const cpuBefore = task.hasMatchmaking && round > 0 ? sandbox.cpuSeconds() : cpuSoFar
    const start = Date.now() / 1e3
    round += 1
    reports.release()
    await reports.reach(round, failure)
    const seconds = Math.max(...reports.of(round).map(({ at }) => at)) - start
    if (task.verbose)
      console.error(`${Math.round(process.uptime())} s: round ${round} after ${seconds.toFixed(2)} s`)
    cpuSoFar = sandbox.cpuSeconds()
    return { seconds, cpuSeconds: cpuSoFar - cpuBefore }
  }
  const errors = (): AveragingErrors => {
    const rounds = Array.from({ length: round }, (_, i) => reports.of(i + 1))
    return checkAverages(rounds, task.allowedError, task.droppedUpdates)
  }
  const trainings = () => reports.of(round).flatMap(({ training }) => training ?? [])
  try {
    // The sites start, and train for the first time.
    await advance()
    return await use({ ...sandbox, advance, errors, trainings })
  } catch (error) {
    throw new Error(`${(error as Error).message}. Its last output:\n${output}`)
  } finally {
    clearInterval(memoryWatch)
    await network.close()
    await sandbox.exit
    reports.release()
    reports.close()
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
  }
}
