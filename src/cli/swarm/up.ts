/** `medoid up`: runs one peer until its model is trained, and shows its progress. */

import { lstatSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { parseAttack } from '../../attack/parse-attack.ts'
import { notPrivate, outcomeLines } from '../../daemon/baseline/outcome.ts'
import { runDaemon } from '../../daemon/daemon.ts'
import { daemonError } from '../../daemon/errors.ts'
import { PeerRecord } from '../../daemon/history/peer-record.ts'
import {
  chooseStateDirectory,
  rejectDatasetAsStateDirectory,
} from '../../daemon/launch/choose-state-directory.ts'
import { addOwnResults, finishScript } from '../../daemon/launch/conclude-peer.ts'
import {
  type ContinueFlags,
  keepCurvesAfterMissedRun,
  readNextOrigin,
  withRunToContinue,
} from '../../daemon/launch/continue-run.ts'
import { choosesInterfaces, type NetworkFlags, readNetwork } from '../../daemon/launch/network-options.ts'
import {
  checkPersonalise,
  joinWarnings,
  type PrivacyFlags,
  readMetricOption,
} from '../../daemon/launch/origin-options.ts'
import { PeerScript } from '../../daemon/launch/peer-script.ts'
import {
  recallFlags,
  recallInterfaces,
  rememberFlags,
  rememberWithdrawal,
} from '../../daemon/launch/remembered-flags.ts'
import { warnOfKeptFiles } from '../../daemon/launch/replaced-files.ts'
import { chooseDirectory } from '../../daemon/launch/script-directory.ts'
import { takeOverMember } from '../../daemon/launch/take-over.ts'
import { requireScript } from '../../daemon/launch/up-trainer.ts'
import type { AttackChoice } from '../../daemon/learner/attacker.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import { RoundStop } from '../../daemon/recovery/round-stop.ts'
import type { DaemonOptions } from '../../daemon/start/options.ts'
import { checkOutputFile, writeOutputFile } from '../../daemon/state/output-file.ts'
import { lostOptionsWarning } from '../../daemon/state/require-options.ts'
import { readRunState, type StoredRunState } from '../../daemon/state/run-state.ts'
import { makeStateDirectory } from '../../daemon/state/state-directory.ts'
import { keepTables } from '../../data/kept/kept-tables.ts'
import type { Kernels } from '../../gar/kernels/kernels.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { comparedModelLines } from '../../results/dashboard/scores/score-lines.ts'
import { digestOfFile } from '../../results/record/weights.ts'
import type { PublishOwn } from '../../results/scores/own-results.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import { readOwnRule } from '../../settings/init/own-rule-file.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import { editionWarning } from '../../settings/swarm-file/resolve-swarm.ts'
import { relayPollsToSupervisor } from '../../study/poll-relay.ts'
import { commandError } from '../../util/command-errors.ts'
import { type Log, type LogFormat, type LogLevel, logLineOf } from '../../util/log.ts'
import { LossyOutput, type LossyStream, Screen } from '../../util/terminal/terminal.ts'
import { conclusionLines } from '../shared/peer-lines.ts'
import { openPeerOutput, type PeerOutput } from '../shared/peer-output.ts'
import { repeatedRunLines } from './repeated-run.ts'
import { PeerWatch } from './up-watch.ts'

/** The options of the command line, unparsed. */
export interface UpFlags extends ContinueFlags, NetworkFlags, PrivacyFlags {
  /** The state directory. @default a free directory under `.medoid` */
  readonly data?: string
  /** The state directory of an earlier run, whose key, name and privacy choices a joiner keeps. */
  readonly from?: string
  readonly name?: string
  /** Whether the founder of a swarm without listed members admits peers from other machines. */
  readonly admitAnyone?: boolean
  readonly dataset?: string
  readonly gpu?: number
  readonly commonTest?: string
  readonly calibration?: boolean
  /**
   * Whether to train alone after the run, for comparison.
   *
   * A restart of a finished run trains alone again only if the verdict or the personalised model is missing, or if the
   * global model now gets another score. It then replaces both. A signal during this training skips the verdict, and
   * the exit code is 0.
   *
   * @default if that is cheap, or if the script validates
   */
  readonly baseline?: boolean
  /** Whether to make a model of this member's own along with the baseline. @default true */
  readonly own?: boolean
  /** Whether to make that model by fine-tuning alone. A later start with `baseline` overrides it. @default false */
  readonly personalise?: boolean
  /** The metric of the verdict and of that model, in the words of `best`. Another one makes both again. */
  readonly metric?: string
  readonly backend: BackendChoice
  /** The command that starts the user's own training script. */
  readonly trainer?: string
  /** How long to wait for an answer of the trainer, in seconds. */
  readonly trainerTimeout?: number
  /** The number of threads that compute the rules. @default a thread for each processor */
  readonly threads?: number
  /** The implementation of the rules' arithmetic: `simd` or `reference`. @default the fastest that works here */
  readonly kernels?: Kernels['name']
  readonly stream?: boolean
  /** The file with the user's own rule for gradients. */
  readonly rule?: string
  readonly attack?: string
  readonly colluders: readonly string[]
  readonly outsideProof: boolean
  /** The JSON file for the report. */
  readonly report?: string
  /** Whether to serve the page of the run on this machine. @default true */
  readonly page?: boolean
  /** Whether to tell the other members how good the model is on this peer's test data. */
  readonly publishMetrics?: boolean
  readonly publishScores?: boolean
  readonly publishOwn?: boolean
  readonly minCount?: number
  readonly evaluateOnly?: boolean
  /** The file whose digest this member signs in the record. */
  readonly signScript?: string
  /** The metric by which the best round is kept. */
  readonly best?: string
  /** Whether to print the status as lines of JSON. */
  readonly json: boolean
  readonly logLevel: LogLevel
  readonly log: LogFormat
}

export interface UpContext {
  /** Receives the status and the result. */
  readonly stdout: LossyStream
  /** Receives the log. */
  readonly stderr: LossyStream
  /** When this signal aborts, the peer leaves the swarm. */
  readonly signal: AbortSignal
  /** Replaces `runDaemon`. So `medoid doctor` reads the options and starts the script exactly as `up` does. */
  readonly daemon?: typeof runDaemon
  /** What a script learns as its phase. @default swarm */
  readonly phase?: 'doctor' | undefined
}

export async function up(words: UpFlags, context: UpContext): Promise<DaemonReport> {
  const { stdout, stderr, phase, daemon = runDaemon } = context
  // Node.js would save its compiled code only at the exit. The next peer on this machine may start before that.
  flushCompileCache()
  const typed = withRunToContinue(words)
  const origin = await readNextOrigin(typed)
  await checkCommandLine(typed, origin)
  const programs = await loadPrograms(typed)
  const screen = new Screen(new LossyOutput(stdout))
  const output = openPeerOutput(typed, screen, stderr)
  const { log } = output
  for (const warning of joinWarnings(typed)) log.warn(...logLineOf(warning))
  let script: PeerScript | undefined
  const roundStop: RoundStop = new RoundStop(context.signal, (ms) => {
    if (script?.trainer?.health() === 'restarting') return roundStop.release()
    log.info(`this member has ${ms / 1000} s to finish its round`)
    for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => roundStop.release())
  })
  roundStop.onUnfinished = (step) =>
    log.warn(...logLineOf(daemonError({ code: 'DAEMON_ROUND_UNFINISHED', step })))
  const { signal } = roundStop
  using _ = keepTables()
  await using record = new PeerRecord(log)
  using watch = new PeerWatch(output, screen)
  try {
    const data = await findDirectory(origin, { flags: typed, output, signal })
    await makeStateDirectory(data)
    output.keepIn(data)
    const state = await readRunState(data)
    rememberWithdrawal(typed, state, log)
    const flags = await completeFlags(typed, state, origin, log)
    checkSwarmId(typed, state, origin)
    const ofEdition = origin.kind === 'found' ? editionWarning(origin.swarm) : undefined
    if (ofEdition) log.warn(...logLineOf(ofEdition))
    const options = await readDaemonOptions(flags)
    const { trainer: command, dataset, name } = flags
    if (command !== undefined)
      script = new PeerScript({
        ...{ command, timeoutMs: timeoutOf(flags), gpu: flags.gpu, log, signal, data, dataset, name, phase },
        onWarning: record.warn,
        onTrained: record.addTraining,
      })
    const run = (await script?.prepare(origin)) ?? { origin }
    // The report's folder may be the state directory, or one that a founder's script creates.
    const { learnerFor }: Pick<DaemonOptions, 'origin' | 'learnerFor'> = run
    const checkReport = () => checkOutputFile(flags.report)
    const isFounderLoading = learnerFor !== undefined && run.origin !== origin
    if (!isFounderLoading) await checkReport()
    const asked = { ...flags, metric: readMetricOption(flags) }
    return await daemon({
      ...{ ...run, ...options, ...programs, data, log, signal, roundStop },
      ...(isFounderLoading && {
        learnerFor: (swarm) => learnerFor(swarm).then((learner) => checkReport().then(() => learner)),
      }),
      answerPoll: foundsStudyRun(origin) ? relayPollsToSupervisor() : undefined,
      onEvaluation(evaluation) {
        record.addMeasurement(evaluation)
        watch.showResult(evaluation)
      },
      onPublished: record.addPublished,
      onSettings: (settings) => record.noteSettings(settings, options.publishMetrics === true),
      onRunning(status) {
        rememberFlags(data, status().swarm.id, flags, log)
        keepCurvesAfterMissedRun(data, origin, status().swarm)
        watch.start(data, flags, status)
        void record.start(state, status, { page: flags.page ?? true, asked }).then((url) => {
          if (url !== undefined && !flags.json) screen.print(`dashboard ${url}`)
        })
      },
      onFinished: (ofDaemon, publishOwn) =>
        conclude(ofDaemon, {
          flags,
          output,
          signal,
          data,
          trainer: script?.trainer,
          record,
          watch,
          screen,
          publishOwn,
        }),
    })
  } catch (error) {
    output.end(error)
    watch.settle()
    if (record.isRunning) warnOfEarlierReport(typed.report, log)
    record.noteFailure(error)
    await script?.interrupt(error, record.status())
    throw error
  } finally {
    await script?.close()
  }
}

function warnOfEarlierReport(path: string | undefined, log: Log): void {
  if (path !== undefined && lstatSync(path, { throwIfNoEntry: false })?.isFile())
    log.warn('this start writes no report, so the file is that of an earlier one', { path })
}

const foundsStudyRun = (origin: SwarmOrigin) =>
  origin.kind === 'found' && origin.swarm.settings.studyRun !== undefined

const datasetOf = ({ dataset }: UpFlags, origin: SwarmOrigin) =>
  dataset ?? (origin.kind === 'found' ? origin.swarm.dataset : undefined)

/** Refuses options that do not go together, before a state directory is created. */
async function checkCommandLine(flags: UpFlags, origin: SwarmOrigin): Promise<void> {
  if (origin.kind === 'found') requireScript(origin.swarm, flags.trainer)
  checkPersonalise(flags)
  readMetricOption(flags)
  if (flags.trainer !== undefined && flags.commonTest !== undefined)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--trainer and --common-test' })
  if (flags.trainer !== undefined && flags.backend !== 'auto')
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--trainer and --backend' })
  if (flags.data !== undefined && datasetOf(flags, origin) === undefined && flags.trainer === undefined)
    await rejectDatasetAsStateDirectory(flags.data)
  await readNetwork(flags, flags.swarm)
}

async function completeFlags(
  typed: UpFlags,
  state: StoredRunState,
  origin: SwarmOrigin,
  log: Log,
): Promise<UpFlags> {
  const earlier =
    typed.from === undefined || state.options !== undefined ? undefined : await readRunState(typed.from)
  const flags =
    earlier === undefined ? recallFlags(typed, state, origin) : recallInterfaces(typed, earlier, origin)
  const warning = lostOptionsWarning(earlier ?? state)
  if (warning !== undefined) log.warn(warning)
  return flags
}

/** Repeats the check of `--swarm-id` for a return without `--join`, in which no member is asked for its swarm. */
function checkSwarmId(typed: UpFlags, { directory, run }: StoredRunState, origin: SwarmOrigin): void {
  const { swarmId: given, rounds } = typed
  if (origin.kind !== 'resume' || rounds !== undefined) return
  if (run === undefined || given === undefined || given === run.swarmId) return
  throw daemonError({ code: 'DAEMON_ANOTHER_SWARM', data: directory, stored: run.swarmId, given })
}

/** Loads the user's rule and attack. Only the command line can name them. */
async function loadPrograms({ rule, attack, colluders }: UpFlags) {
  return {
    ownRule: rule === undefined ? undefined : await readOwnRule(rule),
    attack: attack === undefined ? undefined : await attackOf(attack, colluders),
  }
}

/** Returns the options of the daemon that follow from the flags alone. */
async function readDaemonOptions(flags: UpFlags) {
  const network = await readNetwork(flags)
  const scriptDigest = flags.signScript === undefined ? undefined : await digestOfScript(flags.signScript)
  return {
    ...network,
    // Otherwise the daemon chooses, because the choice depends on the swarm.
    listen: choosesInterfaces(flags) ? network.listen : undefined,
    admitAnyone: flags.admitAnyone,
    name: flags.name,
    mdns: flags.mdns,
    backend: flags.backend,
    rules: {
      ...(flags.threads === undefined ? {} : { threads: flags.threads }),
      ...(flags.kernels === undefined ? {} : { kernels: flags.kernels }),
    },
    stream: flags.stream,
    dataset: flags.dataset,
    commonTest: flags.commonTest,
    calibration: flags.calibration,
    outsideProof: flags.outsideProof,
    publishMetrics: flags.publishMetrics,
    publishScores: flags.publishScores,
    publishOwn: flags.publishOwn,
    minCount: flags.minCount,
    evaluateOnly: flags.evaluateOnly,
    scriptDigest,
    best: flags.best,
    epsilon: flags.epsilon,
    budget: flags.budget,
    ledger: flags.ledger,
    unit: flags.unit,
  } satisfies Partial<DaemonOptions>
}

interface Start extends Pick<UpContext, 'signal'> {
  readonly flags: UpFlags
  readonly output: PeerOutput
}

const timeoutOf = ({ trainerTimeout }: UpFlags) =>
  trainerTimeout === undefined ? undefined : trainerTimeout * 1000

async function findDirectory(origin: SwarmOrigin, { flags, output: { log }, signal }: Start) {
  const { from, data, trainer: command, name } = flags
  if (from !== undefined) return takeOverMember(from, origin, data)
  if (data !== undefined) return data
  if (origin.kind !== 'found' || command === undefined) return chooseStateDirectory(origin, { log, signal })
  const dataset = datasetOf(flags, origin)
  return chooseDirectory(origin.swarm, { command, timeoutMs: timeoutOf(flags), dataset, name, log, signal })
}

interface FinishedPeer extends Start {
  readonly data: string
  readonly trainer: Trainer | undefined
  readonly record: PeerRecord
  readonly watch: PeerWatch
  readonly screen: Screen
  readonly publishOwn: PublishOwn
}

/** Continues the stages of `finishRun` with those that concern only this member. @throws the run's failure */
async function conclude(
  ofDaemon: DaemonReport,
  { flags, output, signal, data, trainer, record, watch, screen, publishOwn }: FinishedPeer,
): Promise<void> {
  const { log, say } = output
  const { trainer: command, dataset, backend, calibration, baseline, own = true, personalise } = flags

  // 8. The script ends.
  const report = await finishScript(ofDaemon, record, trainer)
  watch.settle()
  for (const line of conclusionLines(report, data, output.hasWarned)) say(line)
  if (report.isRepeated && record.settings)
    for (const line of repeatedRunLines(data, report.peer, record.settings)) say(line)

  // 9. Train alone, and exchange the second reports.
  const isPrivate = report.privacy !== undefined
  const whole = await addOwnResults(report, {
    ...{ data, dataset, backend, calibration, baseline, own, personalise, log, signal },
    ...{ record, trainer, command, timeoutMs: timeoutOf(flags), metric: readMetricOption(flags), publishOwn },
    onOutcome(outcome) {
      if (!flags.json)
        for (const line of outcomeLines(new Map([[record.name, outcome]]), isPrivate)) say(line)
    },
  })

  // 10. Report. A restart repeats this, with the times and counts of its own process.
  if (flags.json && whole.ownModel && isPrivate) log.warn(notPrivate, { path: whole.ownModel.path })
  if (flags.json) screen.print(JSON.stringify(whole))
  else
    for (const line of comparedModelLines(whole.pooledScores, whole.comparisons, { label: 'compare ', data }))
      say(line)
  warnOfKeptFiles(data, log)
  for (const { message } of whole.warnings?.slice(report.warnings?.length) ?? []) say(`warning ${message}`)
  if (flags.report !== undefined) await writeOutputFile(flags.report, JSON.stringify(whole, undefined, 2))
  if (report.failure !== undefined) throw new Error(report.failure.message)
}

function digestOfScript(value: string): Promise<string> {
  return digestOfFile(value).catch(() => {
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--sign-script',
      value,
      allowed: 'a readable, regular file',
    })
  })
}

/** Loads the attack that `--attack` names: a built-in attack or a script file. @throws ATTACK_* */
async function attackOf(text: string, colluders: readonly string[]): Promise<AttackChoice> {
  const kind = isScriptPath(text) ? (await readScriptFile(text)).attack : parseAttack(text)
  return { kind, colluders }
}
