/** `medoid up --rounds`: turns the finished run in a state directory into the start of the next one. */

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { daemonError } from '../../daemon/errors.ts'
import { type OriginFlags, readOrigin } from '../../daemon/launch/origin-options.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import { storedAddresses } from '../../daemon/membership/member-addresses.ts'
import { beganWith, type NextRunChoice, planNextRun } from '../../daemon/membership/next-run.ts'
import { requireUndamaged } from '../../daemon/state/damage/damaged-files.ts'
import { readVerifiedRoster } from '../../daemon/state/damage/signed-files.ts'
import { stateError } from '../../daemon/state/errors.ts'
import { firstReleaseError } from '../../daemon/state/first-release.ts'
import { keepFinishedRun } from '../../daemon/state/kept-results.ts'
import { openKey } from '../../daemon/state/key.ts'
import { type AdmittedRun, readRunState, type StoredRunState } from '../../daemon/state/run-state.ts'
import { takeLock, writingDirectory } from '../../daemon/state/state-directory.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { stateRoot } from '../../settings/choices.ts'
import { decodeSwarmDescription, formatSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { silentLog } from '../../util/log.ts'
import { valueAt } from '../../util/settings-table.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import type { NetworkFlags } from './network-options.ts'
import { recallFlags } from './remembered-flags.ts'

export interface ContinueFlags extends OriginFlags, Omit<NextRunChoice, 'rounds'> {
  readonly data?: string
  readonly rounds?: number
}

/** With `--rounds`, fills in the only state directory that has a run. @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT */
export function withRunToContinue<Flags extends ContinueFlags>(flags: Flags): Flags {
  const { rounds, data, add, drop } = flags
  if (rounds === undefined && (add ?? drop) !== undefined) {
    const [option, value] = add === undefined ? ['--drop', `${drop}`] : ['--add', `${add}`]
    throw commandError({ code: 'COMMAND_BAD_OPTION', option, value, allowed: 'given together with --rounds' })
  }
  if (rounds !== undefined && flags.swarm !== undefined)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--rounds and --swarm' })
  if (rounds === undefined || data !== undefined) return flags
  const all = existsSync(stateRoot) ? readdirSync(stateRoot).map((name) => join(stateRoot, name)) : []
  const runs = all.filter((directory) => existsSync(join(directory, 'swarm.json')))
  if (runs.length === 1) return { ...flags, data: runs[0] }
  const allowed = `the directory of the run to continue${runs.length === 0 ? '' : `: ${runs.join(' or ')}`}`
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', allowed })
}

/**
 * Like `readOrigin`, but `--rounds` names the swarm that continues the stored one. The stored run stays as it is until
 * all members of the next one have met.
 *
 * @throws DAEMON_CANNOT_CONTINUE, DAEMON_NOTHING_TO_RUN, DAEMON_DATA_IN_USE, and the errors of `planNextRun`
 */
export async function readNextOrigin(typed: ContinueFlags & Partial<NetworkFlags>): Promise<SwarmOrigin> {
  const given = await readOrigin(typed)
  const { data, rounds } = typed
  if (rounds === undefined || data === undefined) return given
  const state = await readRunState(data)
  switch (state.kind) {
    case 'new':
      throw daemonError({ code: 'DAEMON_NOTHING_TO_RUN', data })
    case 'damaged':
      throw state.error
    case 'preview':
      throw firstReleaseError(state.preview)
  }
  const { run } = state
  refuseStudyRun(data, run)
  const flags = recallFlags({ listen: [], announce: [], ...typed, rounds }, state, given)
  if (await isRepeatedCommand(state, flags, given))
    return given.kind === 'join' ? { ...given, swarmId: run.swarmId } : { kind: 'resume' }
  const { origin, swarmId } = await findNextSwarm(state, flags, given)
  const lock = await takeLock(data)
  try {
    await writingDirectory(data, async () => {
      if (state.kind === 'finished') await keepFinishedRun(data, run.steps)
      carryOverCurves(data, run.swarmId, swarmId, rounds)
    })
  } finally {
    await lock.release()
  }
  return origin
}

/** After a missed run, the next swarm has another id than the derived one, under which the curves wait. */
export function keepCurvesAfterMissedRun(
  data: string,
  origin: SwarmOrigin,
  { id, steps }: DaemonStatus['swarm'],
): void {
  const derived = origin.kind === 'join' && origin.isDerived ? origin.swarmId : undefined
  if (derived !== undefined && derived !== id) carryOverCurves(data, derived, id, steps)
}

function carryOverCurves(data: string, earlier: string, next: string, rounds: number): void {
  using record = new RunRecord(join(data, 'runs.sqlite'))
  record.carryOver(earlier, next, rounds)
}

/** More rounds would replace the model and the scores that the study lists under the run's settings. */
function refuseStudyRun(data: string, { membership }: AdmittedRun): void {
  const number = valueAt(decodeSwarmDescription(membership.document.description), ['studyRun', 'number'])
  if (number === undefined) return
  const command = medoidCommand('study', 'add', '--from', `${number}`)
  const reason = `it is run ${number} of a study, whose results must not change. To train its model further, the founder runs: ${command}`
  throw stateError({ code: 'DAEMON_CANNOT_CONTINUE', data, reason })
}

type MemberState = Extract<StoredRunState, { run: AdmittedRun }>
type NextRunFlags = NextRunChoice & OriginFlags & NetworkFlags

/** Whether this is the command that began the stored run. A service manager repeats it, also after the run's end. */
async function isRepeatedCommand(
  { kind, directory, run }: MemberState,
  flags: NextRunFlags,
  given: SwarmOrigin,
): Promise<boolean> {
  if (!run.isContinuation || flags.rounds !== run.plannedSteps) return false
  if (kind !== 'finished' || run.steps === run.plannedSteps) return true
  // After an early end, the same number can also ask for the remaining rounds in another swarm.
  const isOtherSwarm = given.kind === 'join' && (given.swarmId ?? run.swarmId) !== run.swarmId
  return !isOtherSwarm && (await beganWith(directory, run.membership, flags))
}

async function findNextSwarm(
  state: MemberState,
  flags: NextRunFlags,
  given: SwarmOrigin,
): Promise<{ origin: SwarmOrigin; swarmId: string }> {
  const { directory: data, run } = state
  const { peer } = await openKey(data, silentLog)
  const { rounds, add = [], drop = [] } = flags
  const continuing = { mayContinue: true, requested: { rounds, add, drop } }
  // A member that has missed a vote cannot derive the next swarm.
  if (given.kind === 'join' && given.swarmId !== undefined)
    return { origin: { ...given, ...continuing }, swarmId: given.swarmId }
  await requireUndamaged(data, ['changes.json'])
  await readVerifiedRoster(data, run.membership)
  const { swarm, founder } = await planNextRun(data, run.membership, flags)
  const swarmId = swarmIdOf({ description: formatSwarmDescription(swarm.settings), founder })
  const { peers } = swarm.settings.membership
  const refuse = (reason: string) => stateError({ code: 'DAEMON_CANNOT_CONTINUE', data, reason })
  if (!peers.includes(peer)) throw refuse('this member has no place in the next run')

  if (peer === founder) {
    const anew = `start a new swarm from the newest model, which may be in another member's directory: ${medoidCommand('init', 'next.yaml', '--from', data)}`
    if (state.kind !== 'finished')
      throw refuse(
        `it has not ended at this member. Finish it first: ${medoidCommand('up', '--data', data)}. If that is impossible, ${anew}`,
      )
    if (!state.hasCheckpoint) throw refuse(`it has no checkpoint of round ${run.steps}, so ${anew}`)
    await requireUndamaged(data, ['checkpoint.safetensors', 'model.safetensors'])
    if (flags.dialOnly && peers.length > 1)
      throw refuse(
        'this member founds the next run, and the others cannot reach a founder with --dial-only. Pass --listen',
      )
    return { origin: { kind: 'found', swarm }, swarmId }
  }
  const address =
    given.kind === 'join' ? given.address : (await storedAddresses(data, run.membership, founder)).join()
  if (address === '' && !flags.mdns)
    throw refuse(
      `this member has no address of ${founder}, which founds the next run. Add --join with the address that it prints`,
    )
  return { origin: { kind: 'join', address, swarmId, ...continuing, isDerived: true }, swarmId }
}
