/** Runs one framework, and measures its rounds from outside. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { freemem, totalmem } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { allowedError, errorOfAverage, type Report } from './average.ts'
import { address, type Sandbox, startSandbox } from './sandbox.ts'

export const sites = 4
/** The first rounds also import, compile and allocate. */
const warmUpRounds = 2
/** Reading the memory takes time, so it has rounds of its own. */
const memoryRounds = 2
const memoryEveryMs = 50
/** A framework fails if no site begins a round for this long. */
const silenceMs = 600_000
/** It also fails if it leaves the machine less memory than this. */
const spareBytes = 2e9

export interface Task {
  /** A script of this folder, and its arguments. */
  readonly command: readonly [string, ...string[]]
  /** The folder of a Python environment. */
  readonly environment: string
  readonly parameters: number
  /** The number of timed rounds. */
  readonly rounds: number
  readonly directory: string
  /** Print the output of the framework's processes. */
  readonly verbose: boolean
}

/** The cost of one round for all sites together, and for their server if they have one. */
export interface Figures {
  readonly cpuSeconds: number
  readonly nodeCpuSeconds: number
  readonly seconds: number
  readonly trafficBytes: number
  readonly peakBytes: number
  /** The largest `errorOfAverage` of all rounds. */
  readonly error: number
}

/** Collects the sites' reports. A site waits in the `held` rounds until `release`. */
function listenToSites(path: string, held: readonly number[]) {
  const reports: Report[] = []
  const waiting: Socket[] = []
  const server = createServer((socket) => {
    createInterface({ input: socket })
      .on('error', () => socket.destroy())
      .once('line', (line) => {
        const report: Report = JSON.parse(line)
        reports.push(report)
        if (held.includes(report.round)) waiting.push(socket)
        else socket.end()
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
    release: () => waiting.splice(0).map((socket) => socket.end()),
    close: () => server.close(),
  }
}

async function countersOf(sandbox: Sandbox) {
  const trafficBytes = await sandbox.trafficBytes()
  const [cpuSeconds, nodeCpuSeconds] = [sandbox.cpuSeconds(), sandbox.nodeCpuSeconds()]
  return { trafficBytes, cpuSeconds, nodeCpuSeconds, seconds: performance.now() / 1e3 }
}

/** Throws if the framework fails, or if one of its rounds does not give every site the average. */
export async function measure({ command, environment, parameters, rounds, ...task }: Task): Promise<Figures> {
  const first = warmUpRounds + 1
  const [afterTimed, last] = [first + rounds, first + rounds + memoryRounds]
  const directory = mkdtempSync(join(task.directory, 'run-'))
  const socket = join(directory, 'reports')
  const [script, ...words] = command
  const sandbox = await startSandbox(['python', join(import.meta.dirname, script), ...words], directory, {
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
    PEERS_ADDRESS: address,
    PEERS_PARAMETERS: `${parameters}`,
    PEERS_ROUNDS: `${last}`,
    PEERS_SOCKET: socket,
  })
  let output = ''
  for (const stream of sandbox.streams)
    stream.on('data', (text) => {
      output = `${output}${text}`.slice(-2000)
      if (task.verbose) process.stderr.write(text)
    })
  const reports = listenToSites(socket, [first, afterTimed, last])
  const { promise: failure, reject: fail } = Promise.withResolvers<never>()
  void sandbox.exit.then(([code]) => fail(new Error(`it ended with ${code}`)))
  failure.catch(() => {})
  const memoryWatch = setInterval(() => {
    if (freemem() < spareBytes)
      fail(new Error(`it fills the machine's ${Math.round(totalmem() / 1e9)} GB of memory`))
  }, 100)
  let sampler: NodeJS.Timeout | undefined
  try {
    await reports.reach(first, failure)
    const before = await countersOf(sandbox)
    reports.release()
    await reports.reach(afterTimed, failure)
    const after = await countersOf(sandbox)
    let peakBytes = 0
    sampler = setInterval(() => (peakBytes = Math.max(peakBytes, sandbox.memoryBytes())), memoryEveryMs)
    reports.release()
    await reports.reach(last, failure)
    const errors = Array.from({ length: last - 1 }, (_, i) => {
      if (reports.of(i + 1).length !== sites) throw new Error(`not all sites have trained in round ${i + 1}`)
      return errorOfAverage(reports.of(i + 1), reports.of(i + 2))
    })
    const error = Math.max(...errors)
    if (!(error <= allowedError))
      throw new Error(`the averages are wrong, by ${errors.map((x) => x.toFixed(3))}`)
    const each = (key: keyof typeof after) => (after[key] - before[key]) / rounds
    return {
      cpuSeconds: each('cpuSeconds'),
      nodeCpuSeconds: each('nodeCpuSeconds'),
      seconds: each('seconds'),
      trafficBytes: each('trafficBytes'),
      peakBytes,
      error,
    }
  } catch (error) {
    throw new Error(`${(error as Error).message}. Its last output:\n${output}`)
  } finally {
    clearInterval(sampler)
    clearInterval(memoryWatch)
    await sandbox.close()
    await sandbox.exit
    reports.release()
    reports.close()
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
  }
}
