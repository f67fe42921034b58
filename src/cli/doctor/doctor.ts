/** `medoid doctor`: checks whether this machine can run a peer, and says what to change. */

import { baseCost, predictCost } from '../../daemon/cost/predict-cost.ts'
import { withRunToContinue } from '../../daemon/launch/continue-run.ts'
import { readNetwork } from '../../daemon/launch/network-options.ts'
import { withKindOfData } from '../../daemon/learner/founder-data.ts'
import { admitsOnlyLocalPeers, onlyLocalPeers } from '../../daemon/start/interfaces.ts'
import { readMachine } from '../../daemon/start/machine.ts'
import { withReadingOfRun } from '../../daemon/state/isolated-records.ts'
import { isInUse, writingDirectory } from '../../daemon/state/state-directory.ts'
import { hasRoster } from '../../peer/membership/admission-client.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { founderDirectory } from '../../settings/choices.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import { type ExitCode, exitCodes } from '../../util/terminal/exit-codes.ts'
import { existingParent } from '../../util/write-file.ts'
import {
  checkClock,
  checkDataset,
  checkDisk,
  checkEngine,
  checkListening,
  checkMemory,
  checkProof,
  checkReach,
  type DoctorFlags,
  findSwarmToCheck,
  type ReportFinding,
} from './checks.ts'
import { checkLine } from './line.ts'
import { checkPrivacy } from './privacy.ts'
import { checkSeededModel } from './seeded-model.ts'
import { checkAdmission, checkStoredFiles, findDirectory, tryStart, withRememberedFlags } from './start.ts'
import { withRunOfStudy } from './study.ts'
import { checkAlone, reportRound } from './trainer.ts'

/** One line of the output. */
export interface CheckResult {
  readonly check: string
  /** The outcome of the check. `error` means that `medoid up` would refuse to start or fail to join. */
  readonly verdict: 'ok' | 'warning' | 'error'
  /** The finding, and what to do about it. */
  readonly text: string
  /** The code of the error, as in docs/reference/ERRORS.md. */
  readonly code?: string
}

export interface DoctorContext {
  readonly print: (line: string) => void
  readonly signal: AbortSignal
}

/** Without `--trainer`, these only keep the start from being tried. They say nothing against the machine. */
const untried = ['DAEMON_NO_LEARNER', 'DAEMON_DATA_IN_USE']

const isRunning = (data: string) => writingDirectory(data, () => isInUse(data)).catch(() => false)

/** Runs all checks, and prints each result. Returns `exitCodes.failed` if there is an error. */
export async function doctor(words: DoctorFlags, { print, signal }: DoctorContext): Promise<ExitCode> {
  const typed = withRunToContinue(words)
  const isResumed = (typed.swarm ?? typed.join ?? typed.swarmId) === undefined
  /** The checks of what a running peer may hold itself. */
  const held: string[] = []
  const results: CheckResult[] = []
  const report = (result: CheckResult) => {
    // The start repeats some of the other checks.
    const isRepeated = ({ code, text }: CheckResult) =>
      code === result.code && (result.check === 'start' || text === result.text)
    if (result.code !== undefined && results.some(isRepeated)) return
    results.push(result)
    if (!typed.json) print(`${result.verdict.padEnd(8)} ${result.check.padEnd(7)} ${result.text}`)
  }
  /** Runs one check. If it throws, reports the error and returns undefined. */
  const examine = async <T>(
    check: string,
    run: (say: ReportFinding) => Promise<T> | T,
  ): Promise<T | undefined> => {
    try {
      return await run((verdict, text) => report({ check, verdict, text }))
    } catch (error) {
      signal.throwIfAborted()
      const found = describeError(error)
      const isExcused =
        typed.trainer === undefined && (held.includes(check) || untried.includes(`${found.code}`))
      const text = isExcused ? `Not tried. ${found.text}` : found.text
      report({ check, verdict: isExcused ? 'warning' : 'error', ...found, text })
      return undefined
    }
  }

  const cleanup = new Cleanup()
  let hasSwarm = false
  try {
    const { path: directory, remove } = await makeTemporaryDirectory('medoid-doctor-')
    cleanup.add(remove)
    await examine('node', (say) => say('ok', `Node.js ${process.versions.node}`))
    // A faulty study file must not be refused a second time, as a swarm file.
    const { swarm: _, ...withoutFile } = typed
    const given = (await examine('study', (say) => withRunOfStudy(typed, directory, say))) ?? withoutFile
    const flags: DoctorFlags = (await examine('swarm', () => withRememberedFlags(given))) ?? given
    if (typed.data !== undefined && (await isRunning(typed.data))) {
      if (isResumed) held.push('memory', 'disk', 'privacy')
      if (typed.listen.length === 0) held.push('port')
    }
    const host = await examine('port', async (say) => {
      await readNetwork(typed, typed.swarm)
      // A running peer holds its remembered port, and `--join` needs one to ask a member.
      const needsOtherPort = held.includes('port') && !isResumed
      const listen = flags.listen.map((one) => (needsOtherPort ? one.replace(/\/tcp\/\d+/, '/tcp/0') : one))
      return checkListening({ ...flags, listen }, { say, cleanup })
    })
    const found = await examine('swarm', (say) => findSwarmToCheck(flags, { say, host, signal }))
    hasSwarm = found !== undefined
    // The connection to the member may not outlast the start.
    const connection = host?.node.getConnections().at(-1)
    const hasBegun = host && connection && (await hasRoster(host.node, connection))
    if (
      found &&
      flags.swarm !== undefined &&
      admitsOnlyLocalPeers(found, { ...flags, origin: { kind: 'found', swarm: found } })
    )
      await examine('reach', (say) => say('warning', onlyLocalPeers))
    else if (host && (connection || flags.join === undefined))
      await examine('reach', (say) => checkReach(host, say))
    const { trainer, backend, dataset = found?.dataset } = flags
    const isFounder = flags.swarm !== undefined
    const chosen =
      found &&
      (await examine('start', () => findDirectory({ ...flags, ...(dataset && { dataset }) }, signal)))
    const data = chosen ?? flags.data ?? founderDirectory
    // A script's model decides what the other checks need. They explain a refusal best, so they report first.
    const starting = chosen === undefined ? undefined : tryStart(given, { data: chosen, dataset }, signal)
    const started = await starting?.catch(() => undefined)
    const fitted = found && isFounder && trainer === undefined ? await withKindOfData(found, dataset) : found
    const swarm =
      started?.learner || started?.swarm.isContinuing
        ? started.swarm
        : fitted && (await withReadingOfRun(fitted, data).catch(() => fitted))
    if (swarm) await examine('proof', (say) => checkProof(swarm, flags.outsideProof, say))
    const machine = await readMachine(existingParent(data))
    // Only the start tells the size of a founder's model.
    const sized = started?.swarm ?? (isFounder && swarm?.modelKind !== 'own' ? undefined : swarm)
    const known = sized ?? swarm
    const cost = known ? predictCost(known, flags) : baseCost
    await examine('memory', (say) => checkMemory(machine, cost.memory, say))
    await examine('disk', (say) => checkDisk(machine, cost.disk, data, say))
    await examine('disk', (say) => checkStoredFiles(data, say))
    await examine('clock', checkClock)
    let hasData = false
    let parameters: number | undefined
    if (trainer === undefined) {
      const isEvaluator = started?.swarm.plan.evaluators?.has(started.peer)
      hasData = (await examine('data', (say) => checkDataset(swarm, dataset, say, isEvaluator))) ?? false
      // A joiner receives some models only when it is admitted.
      const isKnown = hasData && (isFounder || swarm?.modelKind === 'reference')
      parameters = await examine('engine', (say) =>
        checkEngine(isKnown ? swarm : undefined, { directory, dataset, backend, signal }, say),
      )
    }
    const learner = started?.learner
    if (swarm && (trainer === undefined || learner))
      await examine('privacy', (say) =>
        checkPrivacy(
          swarm,
          { ...flags, data, ...(dataset && { dataset }) },
          { hasData, parameters, learner, say },
        ),
      )
    if (starting)
      await examine('start', async (say) =>
        checkAdmission(await starting, { isFounder, hasBegun: hasBegun === true }, say),
      )
    const round = started?.round
    if (round) await examine('trainer', async (say) => reportRound(await round, started, say))
    else if (trainer !== undefined && found === undefined)
      await examine('trainer', (say) => checkAlone({ ...flags, trainer }, { say, signal }))
    const isNew = started?.swarm.membership === undefined && !started?.swarm.isContinuing
    if (learner && found && trainer !== undefined && isFounder && isNew)
      await examine('trainer', (say) =>
        checkSeededModel(learner, found, { ...flags, trainer, dataset }, { say, signal }),
      )
    await examine('line', (say) => {
      if (sized && memberCount(sized.roles) > 1) checkLine(sized, typed.line, say)
      else if (typed.line)
        say('warning', 'Not tried. --line needs a swarm of several members, and its model.')
    })
  } finally {
    await cleanup.run()
  }
  const errors = results.filter(({ verdict }) => verdict === 'error').length
  if (typed.json) print(JSON.stringify({ ready: errors === 0, checks: results }))
  else print(`\n${conclusion(errors, hasSwarm)}`)
  return errors === 0 ? exitCodes.ok : exitCodes.failed
}

function conclusion(errors: number, hasSwarm: boolean): string {
  if (errors > 0)
    return `This machine cannot run this daemon yet. Correct the ${errors === 1 ? 'error' : 'errors'} above.`
  if (hasSwarm) return 'This machine can run this daemon.'
  return 'This machine can run a daemon. To check your data too, add --dataset PATH with --swarm FILE or --join MULTIADDR.'
}

function describeError(error: unknown): Pick<CheckResult, 'text' | 'code'> {
  if (!isCodedError(error)) return { text: error instanceof Error ? error.message : String(error) }
  return { code: error.code, text: error.message }
}
