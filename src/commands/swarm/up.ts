/** `medoid up`: runs one peer until its model is trained, and shows its progress. */

import { flushCompileCache } from 'node:module'
import { parseAttack } from '../../attack/parse-attack.ts'
import { runDaemon } from '../../daemon/daemon.ts'
import type { AttackChoice } from '../../daemon/learner/attacker.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import type { DaemonOptions } from '../../daemon/start/options.ts'
import { makeStateDirectory } from '../../daemon/state/state-directory.ts'
import { hasUncalibratedModel } from '../../daemon/state/stored-model.ts'
import type { DaemonReport } from '../../daemon/status/status.ts'
import type { Kernels } from '../../gar/kernels/kernels.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { pool, sitesIn } from '../../page/site-results.ts'
import { digestOfFile } from '../../record/weights.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { LogFormat, LogLevel } from '../../util/log.ts'
import { commandError } from '../shared/errors.ts'
import type { PrivacyFlags } from '../shared/options.ts'
import { checkOutputFile, writeOutputFile } from '../shared/output-file.ts'
import { readOwnRule } from '../shared/own-rule-file.ts'
import { conclusionLines } from '../shared/peer-lines.ts'
import { openPeerOutput, type PeerOutput } from '../shared/peer-output.ts'
import { LossyOutput, type LossyStream, Screen } from '../shared/terminal.ts'
import { notPrivate, outcomeLines } from '../verdict/outcome.ts'
import { findOwnVerdict } from '../verdict/own-verdict.ts'
import { chooseStateDirectory, rejectDatasetAsStateDirectory } from './choose-state-directory.ts'
import { type ContinueFlags, readNextOrigin, withRunToContinue } from './continue-run.ts'
import { type NetworkFlags, readNetwork } from './network-options.ts'
import { recallFlags, rememberFlags } from './remembered-flags.ts'
import { takeOverMember } from './take-over.ts'
import { prepareScript, requireScript } from './up-trainer.ts'
import { PeerWatch } from './up-watch.ts'

/** The options of the command line, unparsed. */
export interface UpFlags extends ContinueFlags, NetworkFlags, PrivacyFlags {
  /** The state directory. @default a free directory under `.medoid` */
  readonly data?: string
  /** The state directory of an earlier run, whose key, name and privacy choices a joiner keeps. */
  readonly from?: string
  readonly name?: string
  readonly dataset?: string
  readonly commonTest?: string
  readonly calibration?: boolean
  /** Whether to train alone after the run, for comparison. @default if that is cheap, or if the script validates */
  readonly baseline?: boolean
  /** Whether to make a model of this member's own along with the baseline. @default true */
  readonly own?: boolean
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
  /** Whether to serve the page of the run on this machine. */
  readonly page: boolean
  /** Whether to tell the other members how good the model is on this peer's test data. */
  readonly publishMetrics?: boolean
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
  const { stdout, stderr, signal, phase, daemon = runDaemon } = context
  // Node.js would save its compiled code only at the exit. The next peer on this machine may start before that.
  flushCompileCache()
  const { flags, origin } = await completeFlags(words)
  const options = await readDaemonOptions(flags)
  const screen = new Screen(new LossyOutput(stdout))
  const output = openPeerOutput(flags, screen, stderr)
  const { log } = output
  await using watch = new PeerWatch(flags, output, screen)
  let trainer: Trainer | undefined
  try {
    const run = await prepareRun(origin, { flags, output, signal, phase }, (started) => (trainer = started))
    const { data } = run
    await watch.recall(data)
    return await daemon({
      ...{ ...run, ...options, log, signal },
      onEvaluation: watch.addMeasurement,
      onRunning(status) {
        rememberFlags(data, flags, log)
        watch.start(data, status)
      },
      onFinished: (ofDaemon) => conclude(ofDaemon, { flags, output, signal, data, trainer, watch, screen }),
    })
  } catch (error) {
    output.end(error)
    watch.noteFailure(error)
    // After Ctrl-C in a run that has begun, the script may save the swarm's last model.
    const hasModel = signal.aborted && (watch.status()?.step ?? 0) > 0
    if (!hasModel) await trainer?.abort(reasonOf(error))
    throw error
  } finally {
    await trainer?.close()
  }
}

/** Adds the remembered options and those of the swarm file, and refuses options that do not go together. */
async function completeFlags(words: UpFlags): Promise<{ flags: UpFlags; origin: SwarmOrigin }> {
  const typed = withRunToContinue(words)
  const isResumed = typed.swarm === undefined && typed.join === undefined && typed.swarmId === undefined
  const isRecalled = isResumed || typed.rounds !== undefined
  const given = isRecalled && typed.data !== undefined ? await recallFlags(typed.data, typed) : typed
  const origin = await readNextOrigin({ ...typed, outsideProof: given.outsideProof })
  const named = origin.kind === 'found' ? origin.swarm.dataset : undefined
  const flags: UpFlags = named === undefined ? given : { dataset: named, ...given }
  if (origin.kind === 'found') requireScript(origin.swarm, flags.trainer)
  if (flags.trainer !== undefined && flags.commonTest !== undefined)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--trainer and --common-test' })
  if (flags.trainer !== undefined && flags.backend !== 'auto')
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--trainer and --backend' })
  if (flags.data !== undefined && flags.dataset === undefined && flags.trainer === undefined)
    await rejectDatasetAsStateDirectory(flags.data)
  return { flags, origin }
}

/** Returns the options of the daemon that follow from the flags alone. */
async function readDaemonOptions(flags: UpFlags) {
  const network = await readNetwork(flags)
  const ownRule = flags.rule === undefined ? undefined : await readOwnRule(flags.rule)
  const attack = flags.attack === undefined ? undefined : await attackOf(flags.attack, flags.colluders)
  const scriptDigest = flags.signScript === undefined ? undefined : await digestOfScript(flags.signScript)
  return {
    ...network,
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
    ownRule,
    attack,
    outsideProof: flags.outsideProof,
    publishMetrics: flags.publishMetrics,
    evaluateOnly: flags.evaluateOnly,
    scriptDigest,
    best: flags.best,
    epsilon: flags.epsilon,
    budget: flags.budget,
    ledger: flags.ledger,
    unit: flags.unit,
  } satisfies Partial<DaemonOptions>
}

interface Start extends Pick<UpContext, 'signal' | 'phase'> {
  readonly flags: UpFlags
  readonly output: PeerOutput
}

const timeoutOf = ({ trainerTimeout }: UpFlags) =>
  trainerTimeout === undefined ? undefined : trainerTimeout * 1000

/** Chooses and creates the state directory, and prepares the script. */
async function prepareRun(
  origin: SwarmOrigin,
  { flags, output, signal, phase }: Start,
  onStart: (trainer: Trainer) => void,
) {
  const { trainer: command, dataset, name } = flags
  const { log, keepIn: onDirectory } = output
  const data = flags.from === undefined ? flags.data : await takeOverMember(flags.from, origin, flags.data)
  const script = { timeoutMs: timeoutOf(flags), log, signal, data, dataset, name, onStart, onDirectory }
  const run =
    command === undefined
      ? { origin, data: data ?? (await chooseStateDirectory(origin, { log, signal })) }
      : await prepareScript(origin, { ...script, command, phase })
  // The file of `--report` can be in the state directory, so this directory must exist before the file is checked.
  await makeStateDirectory(run.data)
  output.keepIn(run.data)
  await checkOutputFile(flags.report)
  return run
}

interface FinishedPeer extends Start {
  readonly data: string
  readonly trainer: Trainer | undefined
  readonly watch: PeerWatch
  readonly screen: Screen
}

/** Continues the stages of `finishRun` with those that concern only this member. @throws the run's failure */
async function conclude(
  ofDaemon: DaemonReport,
  { flags, output, signal, data, trainer, watch, screen }: FinishedPeer,
): Promise<void> {
  const { log, say } = output
  const { trainer: command, dataset, backend, baseline, own = true } = flags

  // 8. The script runs its code after the loop, and can fail at that. A restart repeats this, and records the new end.
  await watch.finish(ofDaemon.failure ?? (await trainer?.finish()))
  const { failure, warnings, evaluation } = watch.status() ?? ofDaemon
  const report: DaemonReport = {
    ...ofDaemon,
    evaluation,
    ...(failure && { failure }),
    ...(warnings && { warnings }),
    ...(trainer?.validates && { validates: true }),
  }
  for (const line of conclusionLines(report)) say(line)

  // 9. Train alone, for the verdict and the own model. A restart makes only what is missing.
  const onOutput = (line: string) => log.info(`trainer: ${line}`)
  const outcome = await findOwnVerdict(report, {
    ...{ data, dataset, backend, baseline, own, log, signal },
    earlier: watch.outcome,
    calibration: hasUncalibratedModel(data) ? false : flags.calibration,
    script:
      command === undefined
        ? undefined
        : { command, timeoutMs: timeoutOf(flags), onOutput, onWarning: log.warn },
  })
  watch.outcome = outcome

  // 10. Report. A restart repeats this, with the times and counts of its own process.
  const isPrivate = report.privacy !== undefined
  const whole = { ...report, ...outcome, pooled: pool(sitesIn(report), report.step) }
  if (flags.json && outcome.ownModel && isPrivate) log.warn(notPrivate, { path: outcome.ownModel.path })
  if (flags.json) screen.print(JSON.stringify(whole))
  else for (const line of outcomeLines(new Map([[watch.name, outcome]]), isPrivate)) say(line)
  if (flags.report !== undefined) await writeOutputFile(flags.report, JSON.stringify(whole, undefined, 2))
  if (failure !== undefined) throw new Error(failure.message)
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
