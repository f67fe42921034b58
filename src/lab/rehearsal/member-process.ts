/** The process of one member of a rehearsal: it runs `medoid up`. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { HeardSenders } from '../../attack/split-log.ts'
import type { RehearsedAttacks } from '../../daemon/learner/rehearsal-stage.ts'
import { askStatus } from '../../daemon/status/control-socket.ts'
import { maxThreads } from '../../gar/threads/aggregator.ts'
import type { DaemonReport, DaemonStatus } from '../../results/status/status.ts'
import { childOptions, siblingModule } from '../../util/module-file.ts'
import { unlessAbsent } from '../../util/write-file.ts'
import type { RehearsalMember } from './members.ts'

export interface MemberProcess extends RehearsalMember {
  readonly child: ChildProcess
  /** Resolves when the process has ended and its log has been read: with the exit code, or the name of the signal. */
  readonly ended: Promise<number | string>
}

/**
 * Settings of V8 and glibc for peers that share one machine. No processor is idle, so helper threads do not speed up
 * garbage collection. The initial size avoids the full collections of a heap that is still growing.
 */
const sharedMachine = {
  options: ['--single-threaded-gc', '--initial-old-space-size=128'],
  environment: { MALLOC_ARENA_MAX: '1' },
}

export interface StartMemberOptions {
  /** Further options of `medoid up`, such as `--swarm FILE`. */
  readonly options: readonly string[]
  /** The number of threads that the daemon and its script may each use. */
  readonly threads: number
  /** The number of members that share this machine's memory. */
  readonly members: number
  /** The variables that give the member its share of the GPUs. */
  readonly gpuVariables: NodeJS.ProcessEnv
  /** The copy of the project in which the member works. */
  readonly folder: string | undefined
  readonly neverPauses?: boolean | undefined
  /** Undefined if nobody attacks. */
  readonly attacks: RehearsedAttacks | undefined
  /** Called after each step of an honest member, if somebody attacks. */
  readonly onHeard: (heard: HeardSenders) => void
  /** Called with each line that the daemon writes to stderr: its log as JSON, and a final error as plain text. */
  readonly onLine: (line: string) => void
}

/**
 * Runs `medoid up` for the member in a child process, and copies its log to its state directory. If the rehearsal
 * exits, the child sees its IPC channel close and exits too.
 */
export async function startMember(
  member: RehearsalMember,
  {
    options,
    threads,
    members,
    gpuVariables,
    folder,
    neverPauses,
    attacks,
    onHeard,
    onLine,
  }: StartMemberOptions,
): Promise<MemberProcess> {
  const { data, dataset, ledger, attack, number, name } = member
  const child = spawn(
    process.execPath,
    [
      ...[
        ...childOptions(),
        ...sharedMachine.options,
        fileURLToPath(siblingModule(import.meta.url, '../../cli')),
      ],
      ...[
        'up',
        ...options,
        '--data',
        data,
        '--listen',
        '/ip4/127.0.0.1/tcp/0',
        '--threads',
        `${Math.min(threads, maxThreads)}`,
      ],
      ...['--no-page', '--log', 'json', '--report', reportPath(member)],
      ...(dataset === undefined ? [] : ['--dataset', resolve(dataset)]),
      ...(ledger === undefined ? [] : ['--ledger', ledger]),
      ...(attack === undefined ? [] : ['--attack', attack]),
    ],
    {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      cwd: folder,
      env: {
        ...sharedMachine.environment,
        ...(await sharedEnvironment(threads)),
        ...gpuVariables,
        MEDOID_MEMBER: `${number}`,
        MEDOID_NAME: name,
        MEDOID_REHEARSAL: '1',
        MEDOID_REHEARSAL_MEMBERS: `${members}`,
        MEDOID_REHEARSAL_FIRST: member.firstSenders?.join() || undefined,
        MEDOID_REHEARSAL_ATTACKS: attacks && JSON.stringify(attacks),
        MEDOID_REHEARSAL_NO_PAUSE: neverPauses ? '1' : undefined,
        // Nothing leaves this machine, so the real ledgers are neither read nor charged.
        MEDOID_LEDGERS: `${data}-ledgers`,
      },
    },
  )
  if (child.stderr !== null) {
    // A full disk costs only the copy of the log, because `onLine` gets every line too.
    const copy = createWriteStream(join(data, 'log')).on('error', () => {})
    createInterface(child.stderr)
      .on('line', (line) => {
        copy.write(`${line}\n`)
        onLine(line)
      })
      .on('close', () => copy.end())
  }
  child.on('message', (message) => onHeard(message as HeardSenders))
  const ended = once(child, 'close').then(([code, signal]) => (code ?? signal) as number | string)
  return { ...member, child, ended }
}

/** Returns the environment of a process that shares this machine with other members. */
export async function sharedEnvironment(threads: number): Promise<NodeJS.ProcessEnv> {
  return {
    // PyTorch, MKL and OpenBLAS read this variable.
    OMP_NUM_THREADS: `${threads}`,
    // Every torchrun would otherwise listen on port 29500.
    PET_MASTER_PORT: `${await freePort()}`,
    ...process.env,
  }
}

export async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = server.address()
  return typeof address === 'object' && address !== null ? address.port : 0
}

/** Returns the member's status; undefined if the member does not answer, because it is starting or has ended. */
export async function currentStatus({ data }: RehearsalMember): Promise<DaemonStatus | undefined> {
  return askStatus(data).catch(() => undefined)
}

/** Returns the member's report; undefined if the member was stopped before it wrote a report. */
export async function readMemberReport(member: RehearsalMember): Promise<DaemonReport | undefined> {
  const text = await readFile(reportPath(member), 'utf8').catch(unlessAbsent)
  return text === undefined ? undefined : (JSON.parse(text) as DaemonReport)
}

/** Asks every process to end, and kills the processes that still run after `graceMs`. */
export async function stopMembers(
  members: readonly Pick<MemberProcess, 'child' | 'ended'>[],
  graceMs: number,
): Promise<void> {
  for (const { child } of members) if (!child.killed) child.kill('SIGTERM')
  const timer = setTimeout(() => {
    for (const { child } of members) child.kill('SIGKILL')
  }, graceMs)
  await Promise.all(members.map(({ ended }) => ended))
  clearTimeout(timer)
}

const reportPath = ({ data }: RehearsalMember) => join(data, 'report.json')
