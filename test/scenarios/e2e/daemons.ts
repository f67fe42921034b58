/** Real daemons as processes, for tests: ended by the test's end. */
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { init } from '../../../src/cli/swarm/init.ts'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { makeStateDirectory } from '../../../src/daemon/state/state-directory.ts'
import { askStatus } from '../../../src/daemon/status/control-socket.ts'
import type { PeerId } from '../../../src/messaging/mesh.ts'
import { createIdentity } from '../../../src/peer/identity.ts'
import type { DaemonReport, DaemonStatus } from '../../../src/results/status/status.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { killAll, Medoid, onLoopback, runningIn, setFlags } from '../../harness/medoid-process.ts'
import { keepPromiseHook } from '../../harness/suites/promise-hook.ts'

keepPromiseHook()

const started: MedoidProcess[] = []

/** A fresh directory. At the end of the test, the processes that run in it are killed, and the directory is deleted. */
export async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-e2e-'))
  after(async (context) => {
    const left = runningIn(directory)
    // After a test has timed out, only the logs tell what it was waiting for.
    if ('passed' in context && !context.passed)
      for (const { args, errors } of left) console.error(`medoid ${args.join(' ')}\n${errors.slice(-3000)}`)
    await killAll(left)
    await rm(directory, { recursive: true, force: true })
  })
  return directory
}

/** A process that ends with the test, if it runs in a `temporaryDirectory`. */
export class MedoidProcess extends Medoid {
  constructor(cwd: string, ...args: readonly string[]) {
    // A test may have replaced process.env, which a child does not inherit by default.
    super(args, { cwd, env: process.env })
    started.push(this)
  }
}

export interface Swarm {
  readonly directory: string
  /** The founder first. */
  readonly peers: readonly MedoidProcess[]
  readonly data: readonly string[]
  /** How to join: what the founder printed. */
  readonly join: readonly string[]
  /** Starts the peer at a position again, with the command that started it the first time. */
  restart(position: number): MedoidProcess
}

/**
 * Starts a swarm as a user would: `init`, `up`, and `up --join` with the multiaddr that `up` printed.
 *
 * @param settings that differ from those of `init`. By default n is the number of peers, and only the last step is measured
 * @param roles peers that have a role by name, by position; the founder is 0
 */
export async function startSwarm(
  peers: number,
  settings: readonly string[],
  flags: readonly (readonly string[])[] = [],
  roles: Readonly<Record<string, readonly number[]>> = {},
): Promise<Swarm> {
  const directory = await temporaryDirectory()
  const data = Array.from({ length: peers }, (_, i) => join(directory, `peer-${i + 1}`))
  const named = await Promise.all(
    Object.entries(roles).map(async ([role, positions]) => {
      const ids = await Promise.all(positions.map((i) => newPeerIn(data[i] as string)))
      return `membership.roles.${role}=[${ids.join(', ')}]`
    }),
  )
  const set = setFlags(['evaluation.everySteps=0', `n=${peers}`, ...settings, ...named])
  // If the founder has a rule of its own, the swarm file must name it.
  const [founderFlags = []] = flags
  const at = founderFlags.indexOf('--rule')
  const rule = at < 0 ? [] : founderFlags.slice(at, at + 2)
  await new MedoidProcess(directory, 'init', 'swarm.yaml', '--data', 'peer-1', ...set, ...rule).succeeds()
  const up = (i: number, ...origin: readonly string[]) =>
    new MedoidProcess(directory, 'up', ...origin, ...common(data[i] as string), ...(flags[i] ?? []))
  const founder = up(0, '--swarm', 'swarm.yaml')
  const joining = await founder.invitation()
  const joiners = data.slice(1).map((_, i) => up(i + 1, ...joining))
  const restart = (i: number) => (i === 0 ? up(0, '--swarm', 'swarm.yaml') : up(i, ...joining))
  return { directory, data, join: joining, peers: [founder, ...joiners], restart }
}

/** Writes the file of `medoid init --script`, and leaves no key beside it. */
export async function initScriptFile(file: string, ...set: string[]): Promise<void> {
  await using scratch = await makeTemporaryDirectory('medoid-e2e-')
  await init({ file, data: scratch.path, script: true, set }, () => {})
}

/** Makes a key before its peer is started. */
async function newPeerIn(data: string): Promise<PeerId> {
  await makeStateDirectory(data)
  return (await createIdentity(keyPath(data))).peer
}

function common(data: string): string[] {
  return ['--data', data, '--report', join(data, 'report.json'), ...onLoopback, '--log-level', 'debug']
}

/** Compares texts, because an assertion on nested objects prints `[Object]` instead of the fault. */
export function assertNoFaults({ faults, role }: Pick<DaemonReport, 'faults' | 'role'>): void {
  const texts = faults.map(
    ({ code, peer, count, message }) => `${code} by ${peer}, ${count} times: ${message}`,
  )
  assert.deepEqual(texts, [], `faults that a ${role} recorded`)
}

export async function readReport(data: string): Promise<DaemonReport> {
  return JSON.parse(await readFile(join(data, 'report.json'), 'utf8'))
}

/** The first status of the daemon in `data` of which `holds` is true. Rejects if the daemon ends before. */
export async function waitForStatus(
  data: string,
  holds: (status: DaemonStatus) => boolean,
): Promise<DaemonStatus> {
  const daemon = started.findLast(({ args }) => args.includes(data))
  for (;;) {
    if (daemon?.hasEnded) throw new Error(`the daemon ended before its status was right:\n${daemon.errors}`)
    const status = await askStatus(data).catch(() => undefined)
    if (status !== undefined && holds(status)) return status
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
}
