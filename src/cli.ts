/** The command line: parses the arguments, calls a command, and returns its exit code. */
import { readFileSync } from 'node:fs'
import { Command, CommanderError, Help, type Option } from 'commander'
import { declareAudit } from './cli/audit/declare.ts'
import { declareDoctor } from './cli/doctor/declare.ts'
import * as research from './cli/lab/declare.ts'
import * as models from './cli/models/declare.ts'
import { type CommandContext, watchRepeatedOptions } from './cli/shared/declaration.ts'
import { endOfProgramHelp, formatProgramHelp, programDescription } from './cli/shared/program-help.ts'
import { declareStudy } from './cli/study/declare.ts'
import { declareSupport } from './cli/support/declare.ts'
import * as swarm from './cli/swarm/declare.ts'
import { declareVerify } from './cli/verify/declare.ts'
import { withoutCredentials } from './util/credentials.ts'
import {
  leastAddressSpace,
  requireAddressSpace,
  restartForAddressSpace,
} from './util/machine/address-space.ts'
import { noDebugger } from './util/module-file.ts'
import { type ExitCode, exitCodeOf, exitCodes } from './util/terminal/exit-codes.ts'
import { onStopRequest } from './util/terminal/stop-requests.ts'
import { flushOutput, onOutputFailure, Screen } from './util/terminal/terminal.ts'

restartForAddressSpace([noDebugger])

/** The commands, under the headings of `medoid --help --all`. */
const declarations = {
  'First commands:': [
    swarm.declareDemo,
    swarm.declareInit,
    swarm.declareRehearse,
    swarm.declareKey,
    swarm.declareUp,
  ],
  'Commands before a run:': [
    declareDoctor,
    swarm.declareCheck,
    models.declareData,
    models.declareModel,
    declareAudit,
    swarm.declareInstall,
  ],
  'Commands during a run:': [swarm.declareStatus, swarm.declareMembers, swarm.declareOpen, declareSupport],
  'Commands for many runs:': [declareStudy],
  'Commands for a trained model:': [declareVerify, models.declareEvaluate, models.declarePredict],
  'Commands for research:': [
    research.declareSimulate,
    research.declareCompare,
    research.declareBreak,
    research.declareAggregate,
    research.declareConformance,
  ],
}

/** These commands start engines or threads, which end the process without advice if they get no addresses. */
const trainingCommands = new Set([
  'demo',
  'rehearse',
  'up',
  'doctor',
  'audit',
  'simulate',
  'compare',
  'break',
])

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string
}
const screen = new Screen(process.stdout)
const interrupt = new AbortController()
/** The exit code to use if the command does not throw. `doctor` and `conformance` set it to report their result. */
let outcome: ExitCode = exitCodes.ok
/**
 * How long a command may take to finish after a request to stop. `up` and `rehearse` raise this limit, because peers must
 * save their models.
 */
let graceMs = 5_000
/** Whether a failed write to standard output ends the command. It is false for `medoid up`, which keeps training. */
let needsOutput = true
/** Set when writing the output fails. It overrides the command's own exit code. */
let outputFailure: ExitCode | undefined

const context: CommandContext = {
  screen,
  print: (line) => screen.print(line),
  signal: interrupt.signal,
  setExitCode(code) {
    outcome = code
  },
  setGraceMs(ms) {
    graceMs = ms
  },
  outliveOutput() {
    needsOutput = false
  },
}

const program = new Command('medoid')
  .description(programDescription)
  .version(version)
  .showHelpAfterError('(try: medoid --help)')
  .configureHelp({
    formatHelp: formatProgramHelp,
    optionDescription,
    subcommandTerm: (command) => command.name(),
  })
  .configureOutput({ outputError: (text, write) => write(withoutCredentials(text)) })
  .exitOverride()
  .hook('preAction', (_, command) => {
    if (trainingCommands.has(command.name())) requireAddressSpace(leastAddressSpace)
  })
  .addHelpText('after', endOfProgramHelp)
for (const [heading, group] of Object.entries(declarations))
  for (const declare of group) declare(program.commandsGroup(heading), context)
program.commandsGroup('Other commands:').helpCommand(true)
watchRepeatedOptions(program, (line) => console.error(line))

/** Returns the help text of an option. Omits the default if it is `false` or an empty list. */
function optionDescription(option: Option): string {
  return new Help().optionDescription(option).replace(/ \(default: (?:\[\]|false)\)$/, '')
}

/**
 * Handles a request to stop. After the first request, the command has `graceMs` to finish its work. An urgent request
 * ends the process immediately.
 */
function onInterrupt(isUrgent: boolean, reason?: Error): void {
  if (isUrgent) process.exit(exitCodes.interrupted)
  stopWith(exitCodes.interrupted, reason)
}

function stopWith(code: ExitCode, reason?: Error): void {
  interrupt.abort(reason)
  exitSoon(code)
}

function exitSoon(code: ExitCode): void {
  setTimeout(() => process.exit(code), graceMs).unref()
}

async function main(): Promise<ExitCode> {
  const code = await runProgram()
  // A peer does not wait for a reader that has stalled.
  if (!needsOutput) exitSoon(code)
  await flushOutput(streams)
  return outputFailure ?? code
}

async function runProgram(): Promise<ExitCode> {
  try {
    await program.parseAsync()
    return outcome
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage
    const code = exitCodeOf(error)
    const text = error instanceof Error ? error.message : String(error)
    if (outputFailure === undefined)
      console.error(code === exitCodes.interrupted ? 'stopped' : withoutCredentials(text))
    return code
  }
}

const streams = [process.stdout, process.stderr]
onOutputFailure(streams, (error) => {
  if (!needsOutput || interrupt.signal.aborted) return
  outputFailure = error === undefined ? exitCodes.unread : exitCodes.failed
  if (error !== undefined) console.error(error.message)
  stopWith(outputFailure)
})
onStopRequest(onInterrupt)
process.exit(await main())
