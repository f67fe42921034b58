/** The command line: parses the arguments, calls a command, and returns its exit code. */
import { readFileSync } from 'node:fs'
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander'
import type { AggregateFlags } from './commands/aggregate.ts'
import type { BreakFlags } from './commands/break.ts'
import type { CheckFlags } from './commands/check.ts'
import {
  attackChoices,
  backendChoices,
  engineChoices,
  founderDirectory,
  gradientChoices,
  kernelChoices,
  lossChoices,
  modelChoices,
} from './commands/choices.ts'
import type { CompareFlags } from './commands/compare.ts'
import type { ConformanceFlags } from './commands/conformance.ts'
import type { DataFlags } from './commands/data.ts'
import type { DemoFlags } from './commands/demo.ts'
import type { DoctorFlags } from './commands/doctor.ts'
import { type ExitCode, exitCodeOf, exitCodes } from './commands/exit-codes.ts'
import type { InitFlags } from './commands/init.ts'
import type { MembersFlags } from './commands/members.ts'
import type { ModelFlags } from './commands/model.ts'
import type { TrainedFlags } from './commands/open-trained.ts'
import type { OpenFlags } from './commands/page.ts'
import type { PredictFlags } from './commands/predict.ts'
import type { SimulateFlags } from './commands/simulate.ts'
import type { StatusFlags } from './commands/status.ts'
import { onStopRequest } from './commands/stop-requests.ts'
import { flushOutput, onOutputFailure, Screen } from './commands/terminal.ts'
import type { UpFlags } from './commands/up.ts'
import { logFormats, logLevels } from './util/log.ts'

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string
}
const screen = new Screen(process.stdout)
const print = (line: string) => screen.print(line)

const interrupt = new AbortController()
/** The exit code to use if the command does not throw. `doctor` and `conformance` set it to report their result. */
let outcome: ExitCode = exitCodes.ok

const program = new Command('medoid')
  .description(
    'Peers train one model together, each on its own data, and the result is right even if some of them are malicious.',
  )
  .version(version)
  .showHelpAfterError('(try: medoid --help)')
  .exitOverride()
  .addHelpText(
    'after',
    `
Exit codes:
  0    done
  1    an error occurred during the run
  2    an option, a file or a setting is wrong
  3    the swarm was refused: nothing is proven for its settings (see --outside-proof)
  130  stopped by Ctrl-C
  141  the program that read the output ended`,
  )

program
  .command('init')
  .description("create a commented swarm file and the founder's key")
  .argument('<file>', 'the swarm file to create, such as swarm.yaml')
  .option(
    '--data <dir>',
    `the founder's state directory (default: ${founderDirectory}, or the next free one)`,
  )
  .option('--set <setting=value>', 'change a setting from its default, such as n=7; repeatable', collect, [])
  .addHelpText('after', examples('medoid init swarm.yaml', 'medoid init swarm.yaml --set n=7 --set f=2'))
  .action(async (file: string, flags: Omit<InitFlags, 'file'>) => {
    const { init } = await import('./commands/init.ts')
    await init({ ...flags, file }, print)
  })

program
  .command('check')
  .description('show what is proven for a swarm file, without starting anything')
  .argument('<file>', 'a swarm file')
  .option('--outside-proof', 'succeed even if nothing is proven, as medoid up does with this option', false)
  .option('--json', 'print JSON', false)
  .addHelpText('after', examples('medoid check swarm.yaml', 'medoid check swarm.yaml --json'))
  .action(async (file: string, flags: Omit<CheckFlags, 'file'>) => {
    const { check } = await import('./commands/check.ts')
    await check({ ...flags, file }, print)
  })

program
  .command('doctor')
  .description('check whether this machine can run a peer, and say what to change')
  .option('--swarm <file>', 'check also the swarm of this file, its model and your data for it')
  .option(
    '--join <invitation>',
    'check also the swarm, and whether its members and this machine reach each other',
  )
  .option('--swarm-id <id>', 'accept only this swarm')
  .option('--data <dir>', 'state directory of the peer', founderDirectory)
  .option('--listen <multiaddr>', 'address to listen on, as for medoid up; repeatable', collect, [])
  .option('--announce <multiaddr>', 'address that other peers dial instead; repeatable', collect, [])
  .option('--dial-only', 'open no port: dial other members, and let them relay')
  .option('--upnp', 'ask the router to forward the port')
  .option('--certificate <file>', 'certificate and key as PEM, for a /tls/ws address (default: self-signed)')
  .option('--dataset <path>', "this peer's own data, as medoid data takes them")
  .addOption(backendOption())
  .option('--outside-proof', 'accept a swarm for which nothing is proven', false)
  .option('--json', 'print one line of JSON', false)
  .addHelpText(
    'after',
    `${examples(
      'medoid doctor',
      'medoid doctor --swarm swarm.yaml --dataset scans',
      'medoid doctor --join /ip4/192.0.2.1/tcp/4001/p2p/12D3KooW... --dataset my-scans --json',
    )}

The exit code is 1 if there is an error. Then medoid up would refuse to start, or would not reach the swarm.`,
  )
  .action(async (flags: DoctorFlags) => {
    const { doctor } = await import('./commands/doctor.ts')
    outcome = await doctor(flags, { print, signal: interrupt.signal })
  })

program
  .command('data')
  .description('check your own data: classes, missing values, unreadable files, duplicates')
  .argument('<path>', 'a directory or file: CSV, TSV, Parquet, pictures, text, NumPy or IDX')
  .option('--swarm <file>', 'check that the data fit the task of this swarm file')
  .option(
    '--set <setting=value>',
    "set one of the swarm file's data settings, such as target=income; repeatable",
    collect,
    [],
  )
  .option('--json', 'print JSON', false)
  .addHelpText(
    'after',
    examples('medoid data patients.csv --set target=diagnosis', 'medoid data scans --swarm swarm.yaml'),
  )
  .action(async (path: string, flags: Omit<DataFlags, 'path'>) => {
    const { data } = await import('./commands/data.ts')
    await data({ ...flags, path }, print)
  })

program
  .command('up')
  .description('run a peer until the model is trained')
  .option('--swarm <file>', 'found the swarm of this file')
  .option('--join <invitation>', 'join a swarm: an invitation from medoid status, or multiaddrs of members')
  .option('--mdns', 'find the swarm of --swarm-id in the local network, and let others find it')
  .option('--swarm-id <id>', 'refuse to join any swarm but this one')
  .option(
    '--data <dir>',
    `state directory, for key, membership and model (default: ${founderDirectory}, or .medoid/peer-1, ...)`,
  )
  .option(
    '--listen <multiaddr>',
    'address to listen on; repeatable (default: /ip4/0.0.0.0/tcp/0, a free port)',
    collect,
    [],
  )
  .option('--announce <multiaddr>', 'address that other peers dial instead; repeatable', collect, [])
  .option('--dial-only', 'open no port: dial other members, and let them relay')
  .option('--upnp', 'ask the router to forward the port')
  .option('--certificate <file>', 'certificate and key as PEM, for a /tls/ws address (default: self-signed)')
  .option('--dataset <path>', "this peer's own data, as medoid data takes them")
  .option('--common-test <path>', 'test data that all members have; the model is measured on them too')
  .option('--trainer <command>', "train with a script of one's own, such as 'python train.py'")
  .option(
    '--trainer-timeout <s>',
    'seconds after which a trainer that does not answer is restarted (default: 3600)',
    wholeNumber,
  )
  .addOption(backendOption())
  .option('--threads <n>', 'threads for the rules (default: one for each processor)', wholeNumber)
  .addOption(kernelsOption())
  .option('--stream', 'keep the vectors of members on disk, not in memory (default: for large models)')
  .option('--no-stream', 'keep them in memory, however large the model is')
  .option(
    '--attack <attack>',
    `attack the swarm, to test it: ${attackChoices.join(', ')}, with parameters as in ipm:tau=0.5, or a script such as ./script.ts`,
  )
  .option(
    '--colluders <peers>',
    'peers that attack together with this one: peer ids, separated by commas',
    list,
    [],
  )
  .option('--outside-proof', 'start even if nothing is proven for the swarm', false)
  .option('--no-page', 'do not serve the page of this run in the browser')
  .option('--publish-metrics', "tell the other members the model's loss and metrics on this peer's test data")
  .option('--report <file>', 'write a JSON report at the end')
  .option('--json', 'print the status as lines of JSON', false)
  .addOption(
    new Option('--log-level <level>', 'the least important messages to log')
      .choices(logLevels)
      .default('info'),
  )
  .addOption(
    new Option('--log <format>', 'format of the log, which goes to stderr')
      .choices(logFormats)
      .default('text'),
  )
  .addHelpText(
    'after',
    examples(
      'medoid up --swarm swarm.yaml',
      'medoid up --join /ip4/192.0.2.1/tcp/4001/p2p/12D3KooW...',
      'medoid up --swarm swarm.yaml --listen /ip4/0.0.0.0/tcp/4001 --announce /dns4/example.org/tcp/4001',
      "medoid up --swarm swarm.yaml --trainer 'python train.py'",
    ),
  )
  .action(async (flags: UpFlags) => {
    const { up } = await import('./commands/up.ts')
    needsOutput = false
    graceMs = 30_000
    await up(flags, { stdout: process.stdout, stderr: process.stderr, signal: interrupt.signal })
  })

program
  .command('status')
  .description('show the status of the peers that run on this machine')
  .option('--data <dir>', 'only the peer in this state directory (default: all under .medoid)')
  .option('--json', 'print one line of JSON for each peer', false)
  .addHelpText('after', examples('medoid status', 'medoid status --data /var/lib/medoid --json'))
  .action(async (flags: StatusFlags) => {
    const { status } = await import('./commands/status.ts')
    await status(flags, print)
  })

program
  .command('members')
  .description('list the members of a running swarm, or vote to add, remove or replace one')
  .argument(
    '[change...]',
    'add NEW, remove OLD or replace OLD NEW with peer ids; withdraw ID takes a vote back',
  )
  .option('--data <dir>', 'state directory of your peer (default: the only one that runs under .medoid)')
  .option(
    '--outside-proof',
    'vote even if the new roster tolerates fewer attackers, or nothing is proven for it',
    false,
  )
  .option('--json', 'print one line of JSON', false)
  .addHelpText('after', examples('medoid members', 'medoid members replace OLD NEW --data /var/lib/medoid'))
  .action(async (words: string[], flags: MembersFlags) => {
    const { members } = await import('./commands/members.ts')
    await members(words, flags, print)
  })

program
  .command('open')
  .description("open the page of a peer's run in the browser, or of its earlier runs")
  .option('--data <dir>', 'state directory of the peer (default: that of the latest run under .medoid)')
  .option('--no-browser', 'only print the address')
  .addHelpText('after', examples('medoid open', 'medoid open --data .medoid/peer-1 --no-browser'))
  .action(async (flags: OpenFlags) => {
    const { open } = await import('./commands/page.ts')
    await open(flags, print, interrupt.signal)
  })

program
  .command('demo')
  .description('train a model in a swarm on this machine, with attackers in it, and show the result')
  .option('--peers <n>', 'peers, each a process', wholeNumber, 7)
  .option('--byzantine <b>', 'how many of them attack', wholeNumber, 2)
  .option(
    '--attack <attacks>',
    'an attack or a script for each attacker, separated by commas; the last one is repeated',
    'ipm,equivocate',
  )
  .option('--rule <rule>', 'rule that aggregates gradients', 'arc>caf')
  .option('--model-rule <rule>', 'rule that aggregates models', 'trmean')
  .option('--steps <steps>', 'training steps', wholeNumber, 28)
  .addOption(new Option('--model <model>', 'model to train').choices(modelChoices).default('mlp'))
  .option('--seed <seed>', 'determines the data shares, the first model and the batches', wholeNumber, 1)
  .addOption(backendOption())
  .option('--no-page', 'do not serve the page of this run in the browser')
  .option('--report <file>', 'write a JSON report')
  .option('--keep', 'keep the directory with keys, logs and models', false)
  .addHelpText(
    'after',
    examples(
      'medoid demo',
      'medoid demo --attack alie',
      'medoid demo --rule average --model-rule average --attack sign-flip:scale=10',
    ),
  )
  .action(async (flags: DemoFlags) => {
    const { demo } = await import('./commands/demo.ts')
    await demo(flags, { screen, signal: interrupt.signal })
  })

program
  .command('model')
  .description(
    'show what a model consists of, whether it can be trained, and what that costs on this machine',
  )
  .argument('[model]', 'an ONNX file, or a built-in model such as gpt:layers=2 (default: list them)')
  .option('--train <pattern>', "train only these parameters, such as '*lora*'; repeatable", collect, [])
  .option('--freeze <pattern>', 'do not train these parameters; repeatable', collect, [])
  .addOption(
    new Option('--loss <loss>', 'loss function (default: the one that fits the output)').choices(lossChoices),
  )
  .option('--batch <n>', 'samples in a batch', wholeNumber, 32)
  .option('--size <name=n>', 'a size that the file leaves open, such as length=64; repeatable', collect, [])
  .addOption(
    new Option('--engine <name>', 'compare only this engine with the CPU')
      .choices(engineChoices)
      .default('auto'),
  )
  .option(
    '--no-check',
    'do not compare the gradient with that of TensorFlow.js, which is slow for large models',
  )
  .option('--json', 'print one line of JSON', false)
  .addHelpText(
    'after',
    examples(
      'medoid model',
      "medoid model model.onnx --train '*lora*'",
      'medoid model gpt:layers=2 --batch 8',
    ),
  )
  .action(async (model: string | undefined, flags: ModelFlags) => {
    const { inspect } = await import('./commands/model.ts')
    await inspect(model, flags, print)
  })

/** Adds the arguments and options that `evaluate` and `predict` share. */
const withTrainedModel = (command: Command) =>
  command
    .argument('<model>', 'an ONNX file, or the state directory of a peer')
    .argument('<data>', 'a directory or file, as medoid data takes them')
    .option(
      '--set <setting=value>',
      'a data setting, such as target=income, instead of the one in the model file; repeatable',
      collect,
      [],
    )
    .option('--batch <n>', 'samples in a batch', wholeNumber, 64)

withTrainedModel(program.command('evaluate'))
  .description('measure a trained model on data with known results, overall and by class')
  .option('--json', 'print one line of JSON', false)
  .addHelpText(
    'after',
    `${examples(
      'medoid evaluate .medoid/founder patients.csv',
      "medoid evaluate own.onnx scans --set height=224 --set width=224 --set 'classes=[cat, dog]'",
    )}

A directory with test data is measured on them alone. All other data are measured whole: do not include training data.`,
  )
  .action(async (model: string, data: string, flags: Omit<TrainedFlags, 'model' | 'data'>) => {
    const { evaluate } = await import('./commands/evaluate.ts')
    await evaluate({ ...flags, model, data }, print, interrupt.signal)
  })

withTrainedModel(program.command('predict'))
  .description('use a trained model on new data: a line for each sample, or the continuation of a text')
  .option('--out <file>', 'write to this file instead of printing')
  .option('--id <column>', 'for tables: the column that names the rows (default: rows are numbered)')
  .option('--length <n>', 'for models of text: tokens to write', wholeNumber, 200)
  .option('--seed <seed>', 'for models of text: determines the random choice of tokens', wholeNumber, 1)
  .option('--json', 'print a line of JSON for each sample, with the probabilities of all classes', false)
  .addHelpText(
    'after',
    examples(
      'medoid predict .medoid/founder new-patients.csv --id patient --out predictions.csv',
      'medoid predict model.onnx scans --json',
      'medoid predict .medoid/founder beginning.txt --length 500',
    ),
  )
  .action(async (model: string, data: string, flags: Omit<PredictFlags, 'model' | 'data'>) => {
    const { predict } = await import('./commands/predict.ts')
    const warn = (line: string) => void process.stderr.write(`${line}\n`)
    await predict({ ...flags, model, data }, { print, warn, signal: interrupt.signal })
  })

program
  .command('aggregate')
  .description('aggregate vectors by a rule, and explain the result')
  .argument('[file]', 'vectors as JSON, such as [[1, 2], [3, 4]], or as .npy (default: standard input)')
  .requiredOption('--rule <rule>', 'a rule, a pipeline such as "nnm>trmean", or a file that exports a rule')
  .requiredOption('--f <f>', 'how many of the vectors may come from attackers', wholeNumber)
  .option('--param <name=value>', 'a parameter of the rule; repeatable', collect, [])
  .option('--own <vector>', 'your own vector, by position or id, for rules that need it')
  .option('--start <file>', 'starting point, for rules that need one: a vector as JSON or .npy')
  .option('--seed <seed>', 'seed, for rules that draw at random', wholeNumber)
  .option('--threads <n>', 'threads; the result has the same bits with any number', wholeNumber, 1)
  .addOption(
    new Option(
      '--kernels <name>',
      'implementation of the arithmetic (default: the fastest that works here)',
    ).choices(kernelChoices),
  )
  .option('--explain', 'print shares, scores and distances before the result', false)
  .option('--out <file>', 'write the result as .npy instead of printing it')
  .option('--json', 'print one line of JSON, with the explanation if --explain is set', false)
  .addHelpText(
    'after',
    `${examples(
      'medoid aggregate --rule median --f 1 < vectors.json',
      'medoid aggregate gradients.npy --rule "nnm>trmean" --f 2 --threads 2 --out mean.npy',
      'medoid aggregate vectors.json --rule krum --f 1 --param neighbors=n-f-1 --explain',
    )}

JSON input is an array of arrays, or { "ids": ["b", "a"], "vectors": [[1, 2], [3, 4]] }. Vectors with ids are first sorted
by id, as in a swarm.`,
  )
  .action(async (file: string | undefined, flags: AggregateFlags) => {
    const { aggregateVectors } = await import('./commands/aggregate.ts')
    await aggregateVectors(file, flags, { stdin: process.stdin, print })
  })

program
  .command('conformance')
  .description('compare rules, attacks and gradients with the results of published implementations')
  .argument('<dir>', 'a directory of cases, such as test/vectors')
  .addOption(kernelsOption())
  .addOption(
    new Option('--backend <name>', 'the same as --kernels').choices(kernelChoices).conflicts('kernels'),
  )
  .addOption(new Option('--engine <name>', 'computes the gradients').choices(gradientChoices).default('cpu'))
  .option('--threads <n>', 'threads for the rules', wholeNumber, 1)
  .option('--json', 'print each case as a line of JSON, and the counts as the last line', false)
  .addHelpText(
    'after',
    examples('medoid conformance test/vectors', 'medoid conformance test/vectors/gradients'),
  )
  .action(async (directory: string, { backend, ...flags }: ConformanceChoice) => {
    const { conformance } = await import('./commands/conformance.ts')
    outcome = await conformance(
      directory,
      { ...flags, kernels: backend ?? flags.kernels },
      { screen, signal: interrupt.signal },
    )
  })

program
  .command('simulate')
  .description('run a scenario: simulated swarms under attack, in tables and pictures')
  .argument('<file>', 'scenario file: .ts, .js or .yaml')
  .option('--seed <n>', 'use only this seed', wholeNumber)
  .option('--arm <k>', 'run only this arm, counted from 1', wholeNumber)
  .option('--out <dir>', 'directory for results, tables and pictures; runs that it already has are skipped')
  .option('--json <file>', 'write the final table as JSON')
  .option('--jobs <n>', 'parallel processes (default: one for each processor)', wholeNumber)
  .option(
    '--shard <k/n>',
    'do only part k of n of the runs, such as 3/20, and write them to runs.jsonl in --out',
  )
  .option('--no-page', 'do not serve the page of this sweep in the browser')
  .option('--trace <file>', 'write a line for each delivered message; for a single run')
  .addHelpText(
    'after',
    examples(
      'medoid simulate examples/non-iid.ts --out results',
      'medoid simulate examples/non-iid.ts --shard 3/20 --out shards/3',
      'medoid simulate examples/krum-paper.ts --arm 3 --seed 1 --trace trace.txt',
    ),
  )
  .action(async (file: string, flags: Omit<SimulateFlags, 'file'>) => {
    const { simulate } = await import('./commands/simulate.ts')
    await simulate({ ...flags, file }, { screen, signal: interrupt.signal })
  })

program
  .command('compare')
  .description('run a scenario and compare its protocols: accuracy under attack, and cost')
  .argument('<file>', 'scenario file: .ts, .js or .yaml')
  .option('--seed <n>', 'use only this seed', wholeNumber)
  .option('--arm <k>', 'run only this arm, counted from 1', wholeNumber)
  .option('--out <dir>', 'directory for results, tables and pictures; runs that it already has are skipped')
  .option('--json <file>', 'write the comparison as JSON')
  .option('--jobs <n>', 'parallel processes (default: one for each processor)', wholeNumber)
  .option(
    '--shard <k/n>',
    'do only part k of n of the runs, such as 3/20, and write them to runs.jsonl in --out',
  )
  .option('--no-page', 'do not serve the page of this sweep in the browser')
  .addHelpText('after', examples('medoid compare examples/compare-all.ts --out results'))
  .action(async (file: string, flags: Omit<CompareFlags, 'file'>) => {
    const { compare } = await import('./commands/compare.ts')
    await compare({ ...flags, file }, { screen, signal: interrupt.signal })
  })

/** The options of the conformance command. `--backend` is an alias of `--kernels`. */
type ConformanceChoice = ConformanceFlags & { readonly backend?: ConformanceFlags['kernels'] }

function kernelsOption(): Option {
  return new Option(
    '--kernels <name>',
    'implementation of the arithmetic (default: the fastest that works here)',
  ).choices(kernelChoices)
}

program
  .command('break')
  .description('find the attack that harms a rule most, on a small task')
  .option('--rule <rule>', 'rule that aggregates gradients, or a file that exports one', 'arc>caf')
  .option('--model-rule <rule>', 'the same for models', 'trmean')
  .option('--members <n>', 'members of the swarm', wholeNumber, 7)
  .option('--f <f>', 'how many of them may attack at most', wholeNumber, 2)
  .option('--byzantine <b>', 'how many attack (default: f)', wholeNumber)
  .option('--attack <attacks>', 'attacks to try, separated by commas (default: all)', list)
  .option('--steps <steps>', 'training steps', wholeNumber, 40)
  .option('--seed <seed>', 'determines everything that is drawn at random', wholeNumber, 1)
  .option('--json <file>', 'write the result as JSON')
  .addHelpText(
    'after',
    examples('medoid break --rule median --members 11 --f 5', 'medoid break --rule krum --attack ipm,alie'),
  )
  .action(async (flags: BreakFlags) => {
    const { breakRule } = await import('./commands/break.ts')
    await breakRule(flags, { screen, signal: interrupt.signal })
  })

function backendOption(): Option {
  return new Option('--backend <name>', 'computes the gradients (auto: the fastest that works here)')
    .choices(backendChoices)
    .default('auto')
}

function examples(...lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`
}

/** Collects the values of an option that can be repeated. */
function collect(value: string, before: readonly string[]): readonly string[] {
  return [...before, value]
}

function list(value: string): readonly string[] {
  return value.split(',').map((part) => part.trim())
}

function wholeNumber(value: string): number {
  if (!/^\d{1,9}$/.test(value)) throw new InvalidArgumentError('It must be a whole number.')
  return Number(value)
}

/**
 * How long a command may take to finish after a request to stop. `medoid up` raises this limit, because the peer must
 * save its model.
 */
let graceMs = 5_000
/** Whether a failed write to standard output ends the command. It is false for `medoid up`, which keeps training. */
let needsOutput = true
/** Set when writing the output fails. It overrides the command's own exit code. */
let outputFailure: ExitCode | undefined

/**
 * Handles a request to stop. After the first request, the command has `graceMs` to finish its work. A second request
 * ends the process immediately.
 */
function onInterrupt(): void {
  if (interrupt.signal.aborted) process.exit(exitCodes.interrupted)
  stopWith(exitCodes.interrupted)
}

function stopWith(code: ExitCode): void {
  interrupt.abort()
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
    if (outputFailure === undefined) console.error(code === exitCodes.interrupted ? 'stopped' : text)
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
