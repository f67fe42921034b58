/** Opens the parts of a peer that do not depend on its swarm: state directory, key and libp2p host. */

import { resolve } from 'node:path'
import type { PeerId } from '../../messaging/mesh.ts'
import { type ConnectionRefusal, refusalSentences, refusalVerdicts } from '../../peer/errors.ts'
import { createHost, type Host } from '../../peer/host/host.ts'
import { missingIpv6Warning } from '../../peer/host/listen-failure.ts'
import type { Identity } from '../../peer/identity.ts'
import { findProxyProblem } from '../../peer/network/proxy.ts'
import { servePolls } from '../../peer/services/study-channel.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { keepAddresses, storedAddresses } from '../membership/member-addresses.ts'
import { logWithNames } from '../membership/member-names.ts'
import { setAsideDamagedFiles } from '../state/damage/damaged-files.ts'
import { findExposure } from '../state/exposed-secret.ts'
import { keepFilesBeforeFirstUse } from '../state/foreign-files.ts'
import { recordStateFormat } from '../state/format.ts'
import { openKey } from '../state/key.ts'
import { keyPath } from '../state/key-place.ts'
import { keepMemberIps } from '../state/member-ips.ts'
import { makeStateDirectory, readMembership, takeLock, writingDirectory } from '../state/state-directory.ts'
import { FaultCounter, type PeerFault } from '../status/throttled-warnings.ts'
import { removeOutdatedRound } from './earlier-edition.ts'
import { listenAddresses } from './interfaces.ts'
import { localLocksWarning } from './local-locks.ts'
import type { CompleteOptions } from './options.ts'

/** In a healthy swarm, many messages arrive on two paths. After any restart, some lie outside a member's window. */
const routineDrops: ReadonlySet<unknown> = new Set(['MESH_REPLAY', 'MESH_STALE', 'MESH_TOO_FAR_AHEAD'])

/** The resources that a peer uses from start to shutdown, such as its state directory, key, log and libp2p host. */
export interface PeerContext {
  readonly options: CompleteOptions
  /** The absolute path of the state directory. */
  readonly data: string
  readonly identity: Identity
  /** The path of the local socket through which commands such as `medoid status` reach this peer. */
  readonly socket: string
  readonly log: Log
  /** The names of present and former members, and those in the settings, as far as this peer knows them. */
  readonly names: Map<PeerId, string>
  /** What other peers did wrong. */
  readonly faults: FaultCounter
  /**
   * Counts harmless rejections of connections and messages. Nobody is blamed for them, and they appear only in the log.
   */
  readonly drops: FaultCounter
  /**
   * Returns the libp2p host. It starts only on the first call, so that a founder can check a new swarm before any
   * socket is opened.
   */
  readonly openHost: () => Promise<Host>
  /**
   * After this call, strangers are no longer blamed for trying a members-only protocol. Call it if the roster can
   * change: an honest member that was just added or removed can look like a stranger.
   */
  readonly expectRosterChanges: () => void
  readonly cleanup: Cleanup
  /** Aborts when the caller's signal aborts, or when `fail` is called. */
  readonly signal: AbortSignal
  /** Ends the run with the given error. Background tasks use it, because nobody awaits them. */
  readonly fail: (error: Error) => void
}

/** @throws DAEMON_DATA_IN_USE, DAEMON_UNKNOWN_FORMAT, and the errors of `openKey` */
export async function openPeer(options: CompleteOptions, cleanup: Cleanup): Promise<PeerContext> {
  const names = new Map<PeerId, string>()
  const log = logWithNames(options.log, names)
  const data = resolve(options.data)
  await makeStateDirectory(data)
  const lock = await takeLock(data)
  cleanup.add(() => lock.release())
  const unguarded = localLocksWarning(data)
  if (unguarded) log.warn(unguarded)
  const identity = await openKey(data, log)
  const exposure = await findExposure(keyPath(data))
  if (exposure) log.warn(...logLineOf(exposure))
  await writingDirectory(data, () => keepFilesBeforeFirstUse(data))
  await writingDirectory(data, () => setAsideDamagedFiles(data, log))
  await writingDirectory(data, () => removeOutdatedRound(data))
  await writingDirectory(data, () => recordStateFormat(data))
  const proxy = findProxyProblem()
  if (proxy) log.warn(...logLineOf(proxy.error))
  const faults = new FaultCounter(log.warn)
  const drops = new FaultCounter((message, fields) =>
    log[routineDrops.has(fields?.code) ? 'debug' : 'info'](message, fields),
  )
  const failure = new AbortController()
  let host: Promise<Host> | undefined
  const excused = new Set<ConnectionRefusal['code']>()
  return {
    options,
    data,
    identity,
    socket: lock.socket,
    log,
    names,
    faults,
    drops,
    openHost: () => (host ??= startHost({ ...options, data }, identity, { faults, drops, excused }, cleanup)),
    expectRosterChanges: () => excused.add('PEER_MEMBERS_ONLY'),
    cleanup,
    signal: AbortSignal.any([options.signal, failure.signal]),
    fail: (error) => failure.abort(error),
  }
}

async function startHost(
  options: CompleteOptions,
  { key, peer }: Identity,
  {
    faults,
    drops,
    excused,
  }: Pick<PeerContext, 'faults' | 'drops'> & { readonly excused: ReadonlySet<string> },
  cleanup: Cleanup,
): Promise<Host> {
  const { data, origin, announce, certificate, answerPoll, log } = options
  let opened: Host | undefined
  const onRefused = (refusal: ConnectionRefusal) => {
    // Some members receive the roster earlier than this peer, and use protocols for members at once.
    if (refusal.code === 'PEER_MEMBERS_ONLY' && !opened?.gater.knowsMembers) return
    const isToBlame = opened?.gater.knowsMembers === true && refusalVerdicts[refusal.code] === 'reject'
    const counter = isToBlame && !excused.has(refusal.code) ? faults : drops
    counter.add(refusalFault(refusal))
  }
  const start = (listen: readonly string[]) => createHost({ key, listen, announce, certificate, onRefused })
  // Ignore a damaged file here. It is reported when the swarm is read.
  const membership = await readMembership(data).catch(() => undefined)
  const listen = listenAddresses(options, peer, membership)
  const port = membership && lastPort(await storedAddresses(data, membership, peer))
  const host =
    port === undefined
      ? await start(listen)
      : await start(listen.map((address) => address.replace(/\/tcp\/0$/, port))).catch((error) => {
          // If another program now uses the port, listen on another one. This peer then dials the other
          // members.
          if (isCodedError(error, 'PEER_CANNOT_LISTEN')) return start(listen)
          throw error
        })
  opened = host
  cleanup.add(() => host.close())
  const missingIpv6 = missingIpv6Warning(host.node, listen)
  if (missingIpv6) log.warn(...logLineOf(missingIpv6))
  if (answerPoll !== undefined) await servePolls(host, answerPoll)
  cleanup.add(await keepMemberIps(data, host.work))
  const given = membership && origin.kind === 'join' ? origin.address.split(',') : []
  cleanup.add(await keepAddresses(data, host, given))
  return host
}

/**
 * Returns the port at which the other members know this peer, for example `/tcp/4001`. A restarted peer reuses it: if
 * all members chose new ports after a power cut, they could not find each other.
 */
function lastPort(own: readonly string[]): string | undefined {
  return /\/tcp\/\d+(?=\/p2p\/)/.exec(own.join())?.[0]
}

function refusalFault<R extends ConnectionRefusal>(refusal: R): PeerFault {
  const { code } = refusal
  const sentence = refusalSentences[code] as (refusal: R) => string
  return { peer: 'peer' in refusal ? refusal.peer : refusal.address, code, message: sentence(refusal) }
}

/** Returns the fault to record for a peer that violated the admission protocol. */
export function admissionFault(error: CodedError): PeerFault {
  const { problem, code } = error
  const [message] = logLineOf(error)
  return { peer: 'peer' in problem ? String(problem.peer) : 'unknown', code, message }
}
