/** `medoid up --rounds`: turns the finished run in a state directory into the start of the next one. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { daemonError } from '../../daemon/errors.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import { storedAddresses } from '../../daemon/membership/member-addresses.ts'
import { type NextRunChoice, planNextRun, readRoster } from '../../daemon/membership/next-run.ts'
import { keepFinishedRun } from '../../daemon/state/kept-results.ts'
import { openKey } from '../../daemon/state/key.ts'
import { readMembership, takeLock, writingDirectory } from '../../daemon/state/state-directory.ts'
import { isRunFinished } from '../../daemon/state/stored-model.ts'
import { formatSwarmDescription } from '../../daemon/swarm/swarm-file.ts'
import { RunRecord } from '../../page/run-record.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { silentLog } from '../../util/log.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { stateRoot } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'
import { type OriginFlags, readOrigin } from '../shared/options.ts'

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
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value: 'missing', allowed })
}

/**
 * Like `readOrigin`, but `--rounds` names the swarm that continues the stored one. The stored run stays as it is until
 * all members of the next one have met.
 *
 * @throws DAEMON_CANNOT_CONTINUE, DAEMON_NOTHING_TO_RUN, DAEMON_DATA_IN_USE, and the errors of `planNextRun`
 */
export async function readNextOrigin(flags: ContinueFlags): Promise<SwarmOrigin> {
  const given = await readOrigin(flags)
  const { data, rounds } = flags
  if (rounds === undefined || data === undefined) return given
  const membership = await readMembership(data)
  if (membership === undefined) throw daemonError({ code: 'DAEMON_NOTHING_TO_RUN', data })
  const { peer } = await openKey(data, silentLog)
  const { swarm: stored, sized } = await readRoster(data, membership)
  const { steps } = sized.settings.training
  const isFinished = await isRunFinished(data, membership.signed.roster.run, steps)
  // The same command returns to the run that it began, unless that has ended early and is closed.
  const isSame = stored.settings.continues !== undefined && stored.settings.training.steps === rounds
  if (isSame && (steps === rounds || !isFinished))
    return given.kind === 'join' ? { ...given, swarmId: swarmIdOf(membership.document) } : { kind: 'resume' }
  const derive = async (): Promise<[SwarmOrigin, string]> => {
    // A member that has missed a vote cannot derive the next swarm.
    if (given.kind === 'join' && given.swarmId !== undefined)
      return [{ ...given, mayContinue: true }, given.swarmId]
    const { swarm, founder } = await planNextRun(data, membership, { ...flags, rounds })
    const refuse = (reason: string) => daemonError({ code: 'DAEMON_CANNOT_CONTINUE', data, reason })
    if (!swarm.settings.membership.peers.includes(peer))
      throw refuse('this peer is no member of the next run')
    if (peer === founder && !isFinished)
      throw refuse(
        `it has no checkpoint of round ${steps}. Finish it first: ${medoidCommand('up', '--data', data)}. If the checkpoint is lost, start a new swarm from the model: ${medoidCommand('init', 'next.yaml', '--from', data)}`,
      )
    const address =
      given.kind === 'join' ? given.address : (await storedAddresses(data, membership, founder)).join()
    if (peer !== founder && address === '' && !flags.mdns)
      throw refuse(
        `this peer has no address of ${founder}, which founds the next run. Add --join with the address that it prints`,
      )
    const swarmId = swarmIdOf({ description: formatSwarmDescription(swarm.settings), founder })
    return [
      peer === founder ? { kind: 'found', swarm } : { kind: 'join', address, swarmId, mayContinue: true },
      swarmId,
    ]
  }
  const [origin, swarmId] = await derive()
  const lock = await takeLock(data)
  try {
    await writingDirectory(data, async () => {
      if (isFinished) await keepFinishedRun(data, steps)
      using record = new RunRecord(join(data, 'runs.sqlite'))
      record.carryOver(swarmIdOf(membership.document), swarmId, rounds)
    })
  } finally {
    await lock.release()
  }
  return origin
}
