/** Runs the code of `medoid up` until it would ask for admission, on a copy of the state directory. */

import { cp, symlink } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { Writable } from 'node:stream'
import { type CheckedStart, checkStart } from '../../daemon/daemon.ts'
import { daemonError } from '../../daemon/errors.ts'
import {
  chooseStateDirectory,
  findRunOf,
  rejectDatasetAsStateDirectory,
} from '../../daemon/launch/choose-state-directory.ts'
import { readOrigin } from '../../daemon/launch/origin-options.ts'
import { recallFlags, recallInterfaces } from '../../daemon/launch/remembered-flags.ts'
import { chooseDirectory } from '../../daemon/launch/script-directory.ts'
import { describeOthers } from '../../daemon/membership/show-members.ts'
import { openScriptCopy } from '../../daemon/project/script-copy.ts'
import { refuseOpenNetwork } from '../../daemon/start/interfaces.ts'
import type { DaemonOptions } from '../../daemon/start/options.ts'
import { findDamagedFiles } from '../../daemon/state/damage/damaged-files.ts'
import { stateError } from '../../daemon/state/errors.ts'
import { hasIdentity, keyPath } from '../../daemon/state/key-place.ts'
import { readRunState } from '../../daemon/state/run-state.ts'
import {
  isInUse,
  readLockHolder,
  readMembership,
  writingDirectory,
} from '../../daemon/state/state-directory.ts'
import { filesFor, rowOf } from '../../daemon/state/state-files.ts'
import { modelError } from '../../model/errors.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { peerError } from '../../peer/errors.ts'
import { createIdentity } from '../../peer/identity.ts'
import { canChangeRoster } from '../../settings/swarm-file/resize-swarm.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { silentLog } from '../../util/log.ts'
import { valueAt } from '../../util/settings-table.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { makeConfidentialDirectory } from '../../util/temporary-directory.ts'
import { existingParent, unlessAbsent } from '../../util/write-file.ts'
import { up } from '../swarm/up.ts'
import type { DoctorFlags, ReportFinding } from './checks.ts'
import { ScriptWatch, type TrialRound, tryRound } from './trainer.ts'

/** Adds the options that `up` would recall. Without `--data`, it looks for the swarm's directory under `.medoid`. */
export async function withRememberedFlags(typed: DoctorFlags): Promise<DoctorFlags> {
  // The check of the swarm reports an invalid file or address.
  const origin = await readOrigin(typed).catch(() => undefined)
  if (origin === undefined) return typed
  const data = typed.data ?? (await findRunOf(origin))
  const state = data === undefined ? undefined : await writingDirectory(data, () => readRunState(data))
  if (typed.from !== undefined && state?.options === undefined)
    return recallInterfaces(typed, await readRunState(typed.from), origin)
  return state === undefined ? typed : recallFlags(typed, state, origin)
}

/** Returns the state directory that `up` would take. */
export async function findDirectory(flags: DoctorFlags, signal: AbortSignal): Promise<string> {
  const { data, dataset, trainer: command } = flags
  if (data !== undefined) return data
  const origin = await readOrigin(flags)
  const options = { isPeek: true, log: silentLog, signal }
  return origin.kind === 'found' && command !== undefined
    ? chooseDirectory(origin.swarm, { ...options, command, dataset })
    : chooseStateDirectory(origin, options)
}

/** The tried start sets damaged files aside only in its copy. */
export async function checkStoredFiles(data: string, say: ReportFinding): Promise<void> {
  // That start reports a directory that is in use, or cannot be read.
  if (await writingDirectory(data, () => isInUse(data)).catch(() => true)) return
  for (const path of (await findDamagedFiles(data).catch(unlessAbsent)) ?? [])
    say('warning', `${path} is damaged. up sets it aside, and recovers from the other members where it can`)
}

export interface TriedStart extends CheckedStart {
  readonly data: string
  /** Whether the state directory has a key. Otherwise `peer` is the id of a key that was thrown away. */
  readonly hasKey: boolean
  /** The script, which has ended. */
  readonly learner: Trainer | undefined
  readonly round: Promise<TrialRound> | undefined
}

/** With a script, also trains one round. @throws the errors with which `up` would refuse to start */
export async function tryStart(
  flags: DoctorFlags,
  { data, dataset }: { readonly data: string; readonly dataset: string | undefined },
  signal: AbortSignal,
): Promise<TriedStart> {
  if (flags.data !== undefined && flags.dataset === undefined && flags.trainer === undefined)
    await rejectDatasetAsStateDirectory(data)
  if (await writingDirectory(data, () => isInUse(data)))
    throw stateError({ code: 'DAEMON_DATA_IN_USE', data, ...(await readLockHolder(data)) })
  // Only the script's model tells whether a swarm file describes the stored swarm.
  const stored = flags.swarm && flags.trainer === undefined && (await readMembership(data))
  const dimension = stored && valueAt(decodeSwarmDescription(stored.document.description), ['model'])
  if (typeof dimension === 'number') throw daemonError({ code: 'DAEMON_NO_LEARNER', dimension })
  // On the same disk and with the same rights as the state directory.
  await using folder = await writingDirectory(data, () =>
    makeConfidentialDirectory('.medoid-doctor-', existingParent(data)),
  )
  const copy = folder.path
  const watch = new ScriptWatch(signal)
  const { trainer: command } = flags
  await using project =
    command === undefined
      ? undefined
      : await openScriptCopy({ command, dataset, data, hasOtherState: true, signal })
  const isChecked = new Error('the start is checked')
  let tried: TriedStart | undefined
  const daemon = async (options: DaemonOptions): Promise<never> => {
    // The check of the port holds it.
    const checked = await checkStart({ ...options, listen: [], announce: [] })
    refuseOpenNetwork(checked.swarm, { ...options, announce: options.announce ?? [] })
    const learner = checked.learner instanceof Trainer ? checked.learner : undefined
    const isEvaluator = checked.swarm.plan.evaluators?.has(checked.peer)
    const round = learner && tryRound(learner, checked.swarm, { ...flags, watch }, isEvaluator)
    await Promise.allSettled([round])
    await learner?.abort()
    for (const text of (await project?.checkOriginals()) ?? [])
      learner?.warnings.add(modelError({ code: 'MODEL_TRAINER_LEFT_COPY', text }), text)
    tried = { ...checked, data, hasKey: hasIdentity(data), learner, round }
    throw isChecked
  }
  const log = new Writable({
    write(line: Buffer, _, done) {
      const { level, msg, ...fields } = JSON.parse(line.toString())
      if (level === 'warn') watch.log.warn(msg, fields)
      done()
    },
  })
  const isReportInside = flags.report !== undefined && dirname(resolve(flags.report)) === resolve(data)
  const own = {
    data: copy,
    ...(project && { trainer: project.command }),
    log: 'json',
    logLevel: 'warn',
    ...(isReportInside && { report: join(copy, 'report') }),
  } as const
  try {
    for (const name of filesFor('doctor', data)) {
      const [from, to] = [resolve(data, name), join(copy, name)]
      await (rowOf(data, name)?.isLinked
        ? symlink(from, to).catch(() => {})
        : cp(from, to, { dereference: true }))
    }
    // A new key would otherwise stay in the folder of keys, long after the copy is gone.
    const isNew = !hasIdentity(copy) && flags.from === undefined && (await readMembership(copy)) === undefined
    if (isNew) await createIdentity(keyPath(copy))
    await up(
      { colluders: [], page: false, ...flags, ...own },
      { stdout: log, stderr: log, signal: watch.signal, daemon, phase: 'doctor' },
    )
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replaceAll(copy, data)
    if (error !== isChecked) throw error
  }
  return tried as TriedStart
}

/**
 * Finds out whether the swarm would admit this peer, without asking for a place.
 *
 * @throws PEER_NOT_LISTED, PEER_SWARM_FULL, PEER_KEY_IN_USE
 */
export function checkAdmission(
  { swarm, peer: self, data, hasKey }: TriedStart,
  { isFounder, hasBegun }: { readonly isFounder: boolean; readonly hasBegun: boolean },
  say: ReportFinding,
): void {
  if (!isFounder && swarm.membership === undefined && !swarm.isContinuing) {
    const { founder: peer } = swarm.document
    const { policy, peers } = swarm.settings.membership
    const { named, servers, trainers } = swarm.roles
    if (hasBegun) {
      if (!canChangeRoster(swarm)) throw peerError({ code: 'PEER_SWARM_FULL', peer })
      const vote = medoidCommand('members', 'add', hasKey ? self : 'ID')
      say('warning', `The run has begun. A new member waits until enough members run: ${vote}`)
      return
    }
    if (self === peer) throw peerError({ code: 'PEER_KEY_IN_USE', peer, self })
    const isAllReserved = named.size - Number(named.has(peer)) >= servers.length + trainers - 1
    if ((policy === 'listed' && !peers.includes(self)) || (isAllReserved && !named.has(self)))
      throw peerError({
        code: 'PEER_NOT_LISTED',
        peer,
        self: hasKey ? self : 'the id that medoid key prints',
      })
    if (policy === 'listed')
      for (const line of describeOthers(swarm, [peer, ...peers], self))
        say('ok', `the swarm lists these other members: ${line}`)
  }
  say('ok', hasKey ? `as ${self}, in ${data}` : `with a new key, in ${data}`)
}
