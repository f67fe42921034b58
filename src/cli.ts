/** The command line: parses the arguments, calls a command, and returns its exit code. */
import { readFileSync } from 'node:fs'
import { Command, CommanderError, Help, InvalidArgumentError, Option } from 'commander'
import type { DataFlags } from './commands/models/data.ts'
import type { ModelFlags } from './commands/models/model.ts'
import type { TrainedFlags } from './commands/models/open-trained.ts'
import type { PredictFlags } from './commands/models/predict.ts'
import type { AggregateFlags } from './commands/research/aggregate.ts'
import type { BreakFlags } from './commands/research/break.ts'
import type { CompareFlags } from './commands/research/compare.ts'
import type { ConformanceFlags } from './commands/research/conformance.ts'
import type { SimulateFlags } from './commands/research/simulate.ts'
import {
  attackChoices,
  backendChoices,
  engineChoices,
  founderDirectory,
  gradientChoices,
  kernelChoices,
  lossChoices,
  modelChoices,
  tableFormatNames,
} from './commands/shared/choices.ts'
import { type ExitCode, exitCodeOf, exitCodes } from './commands/shared/exit-codes.ts'
import type { OpenFlags } from './commands/shared/page.ts'
import { onStopRequest } from './commands/shared/stop-requests.ts'
import { flushOutput, onOutputFailure, Screen } from './commands/shared/terminal.ts'
import type { CheckFlags } from './commands/swarm/check.ts'
import type { DemoFlags } from './commands/swarm/demo.ts'
import type { DoctorFlags } from './commands/swarm/doctor.ts'
import type { InitFlags } from './commands/swarm/init.ts'
import type { MembersFlags } from './commands/swarm/members.ts'
import type { RehearseFlags } from './commands/swarm/rehearse.ts'
import type { StatusFlags } from './commands/swarm/status.ts'
import type { UpFlags } from './commands/swarm/up.ts'
import { logFormats, logLevels } from './util/log.ts'

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string
}
const screen = new Screen(process.stdout)
const print = (line: string) => screen.print(line)

const interrupt = new AbortController()
/** The exit code to use if the command does not throw. `doctor` and `conformance` set it to report their result. */
let outcome: ExitCode = exitCodes.ok

/** The options that `up` and `doctor` share. */
const peerOptions = {
  announce: new Option(
    '--announce <multiaddr>',
    'public address that other peers connect to, if it differs from --listen; repeatable',
  )
    .argParser(collect)
    .default([]),
  dialOnly: new Option(
    '--dial-only',
    'make only outgoing connections; other members relay messages to this peer',
  ),
  upnp: new Option('--upnp', 'ask the router, by UPnP, to forward the port of --listen'),
  certificate: new Option(
    '--certificate <file>',
    'PEM file with a certificate and its key, for a --listen address with /tls/ws (default: self-signed)',
  ),
  dataset: new Option(
    '--dataset <path>',
    "file or directory with this peer's training data; medoid data --help lists the formats",
  ),
}

/** The options that `up` and `rehearse` share. */
const trainingOptions = {
  trainer: new Option('--trainer <command>', "train with your own script, such as 'python train.py'"),
  trainerTimeout: new Option(
    '--trainer-timeout <s>',
    'restart the script of --trainer if it does not answer within this many seconds (default: 3600)',
  ).argParser(wholeNumber),
  rule: new Option(
    '--rule <file>',
    "your copy of the swarm's own rule, if the swarm was created with init --rule",
  ),
  outsideProof: new Option(
    '--outside-proof',
    'start even if no proof shows that the swarm withstands its f attackers',
  ).default(false),
}

/** The options that `simulate` and `compare` share. */
const scenarioOptions = {
  seed: new Option('--seed <n>', "run with this random seed instead of the scenario's seeds").argParser(
    wholeNumber,
  ),
  arm: new Option(
    '--arm <k>',
    "run only arm k, counted from 1; an arm is one combination of the scenario's settings",
  ).argParser(wholeNumber),
  out: new Option(
    '--out <dir>',
    'directory for results, tables and pictures; runs with a result there are not repeated',
  ),
  jobs: new Option('--jobs <n>', 'parallel processes (default: one for each processor)').argParser(
    wholeNumber,
  ),
  shard: new Option(
    '--shard <k/n>',
    'split the runs into n parts and run only part k, such as 3/20; results go to runs.jsonl in --out',
  ),
}

const program = new Command('medoid')
  .description(
    'Peers train one model together, each on its own data, and a bounded number of malicious peers cannot spoil the result.',
  )
  .version(version)
  .showHelpAfterError('(try: medoid --help)')
  .configureHelp({ optionDescription })
  .exitOverride()
  .addHelpText(
    'after',
    `
Terms:
  peer             one running medoid; the peers that train together are the members of a swarm
  swarm file       the settings of a swarm; its founder creates it with medoid init
  state directory  a peer's key, membership and model (--data); training data go to --dataset
  rule             combines the members' vectors into one and limits the effect of attackers
  n, f             the number of members, and how many of them may fail or attack
  proven           n is large enough for f, by a mathematical proof for these settings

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
    `state directory, for the founder's key (default: ${founderDirectory}, or the next free one)`,
  )
  .option('--set <setting=value>', 'change a setting from its default, such as n=7; repeatable', collect, [])
  .option('--rule <file>', 'let the swarm aggregate gradients by your own rule, such as ./rule.ts')
  .addHelpText('after', examples('medoid init swarm.yaml', 'medoid init swarm.yaml --set n=7 --set f=2'))
  .action(async (file: string, flags: Omit<InitFlags, 'file'>) => {
    const { init } = await import('./commands/swarm/init.ts')
    await init({ ...flags, file }, print)
  })

program
  .command('check')
  .description('check a swarm file, and show whether it provably withstands its f attackers')
  .argument('<file>', 'a swarm file')
  .option('--outside-proof', 'succeed even if no proof covers the settings', false)
  .option('--json', 'print JSON', false)
  .addHelpText('after', examples('medoid check swarm.yaml', 'medoid check swarm.yaml --json'))
  .action(async (file: string, flags: Omit<CheckFlags, 'file'>) => {
    const { check } = await import('./commands/swarm/check.ts')
    await check({ ...flags, file }, print)
  })

program
  .command('doctor')
  .description('check whether this machine can run a peer, and say what to change')
  .option('--swarm <file>', 'also check this swarm file, its model, and whether your data fit it')
  .option(
    '--join <invitation>',
    'also check the swarm of this invitation or address, and whether its members and this machine reach each other',
  )
  .option('--swarm-id <id>', 'accept only the swarm with this id')
  .option(
    '--data <dir>',
    "state directory, for the peer's key and model; not the training data",
    founderDirectory,
  )
  .option(
    '--listen <multiaddr>',
    'address to listen on, such as /ip4/0.0.0.0/tcp/4001; repeatable',
    collect,
    [],
  )
  .addOption(peerOptions.announce)
  .addOption(peerOptions.dialOnly)
  .addOption(peerOptions.upnp)
  .addOption(peerOptions.certificate)
  .addOption(peerOptions.dataset)
  .addOption(backendOption())
  .option('--outside-proof', 'accept a swarm even if no proof covers its settings', false)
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
    const { doctor } = await import('./commands/swarm/doctor.ts')
    outcome = await doctor(flags, { print, signal: interrupt.signal })
  })

program
  .command('data')
  .description('check your own data: classes, missing values, unreadable files, duplicates')
  .argument('<path>', `a directory or file: ${tableFormatNames.join(', ')}, pictures, text, NumPy or IDX`)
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
    const { data } = await import('./commands/models/data.ts')
    await data({ ...flags, path }, print)
  })

program
  .command('up')
  .description('run a peer until the model is trained')
  .option('--swarm <file>', 'start a new swarm from this swarm file, as its founder')
  .option(
    '--join <invitation>',
    'join a swarm by an invitation from medoid status, or by the addresses of members',
  )
  .option('--mdns', 'use multicast DNS in the local network to find the swarm of --swarm-id, and to be found')
  .option('--swarm-id <id>', 'join only the swarm with this id, which the founder prints')
  .option(
    '--data <dir>',
    `state directory, for the peer's key, membership and model; not the training data (default: ${founderDirectory}, or .medoid/peer-1, ...)`,
  )
  .option(
    '--listen <multiaddr>',
    'address to listen on; repeatable (default: /ip4/0.0.0.0/tcp/0, a free port)',
    collect,
    [],
  )
  .addOption(peerOptions.announce)
  .addOption(peerOptions.dialOnly)
  .addOption(peerOptions.upnp)
  .addOption(peerOptions.certificate)
  .addOption(peerOptions.dataset)
  .option('--common-test <path>', 'test data that all members have; the model is measured on them too')
  .option(
    '--no-calibration',
    "do not add this member's log class frequencies to the outputs on its test data",
  )
  .option(
    '--baseline',
    'afterwards train alone, to show whether the swarm helped (default: with --dataset, if it takes under a minute)',
  )
  .option('--no-baseline', 'do not train alone afterwards')
  .addOption(trainingOptions.trainer)
  .addOption(trainingOptions.trainerTimeout)
  .addOption(trainingOptions.rule)
  .addOption(backendOption())
  .option('--threads <n>', 'threads that aggregate vectors (default: one for each processor)', wholeNumber)
  .addOption(kernelsOption())
  .option(
    '--stream',
    "keep the members' gradients and models on disk, not in memory (default: only for large models)",
  )
  .option('--no-stream', "keep the members' gradients and models in memory, even for a large model")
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
  .addOption(trainingOptions.outsideProof)
  .option('--no-page', 'do not serve the web page that shows this run')
  .option('--publish-metrics', "tell the other members the model's loss and metrics on this peer's test data")
  .option('--report <file>', 'write a JSON report to this file at the end')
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
    const { up } = await import('./commands/swarm/up.ts')
    needsOutput = false
    graceMs = 30_000
    await up(flags, { stdout: process.stdout, stderr: process.stderr, signal: interrupt.signal })
  })

program
  .command('status')
  .description('show the status of the peers that run on this machine')
  .option('--data <dir>', 'show only the peer with this state directory (default: all under .medoid)')
  .option('--json', 'print one line of JSON for each peer', false)
  .addHelpText('after', examples('medoid status', 'medoid status --data /var/lib/medoid --json'))
  .action(async (flags: StatusFlags) => {
    const { status } = await import('./commands/swarm/status.ts')
    await status(flags, print)
  })

program
  .command('members')
  .description('list the members of a running swarm, or vote to add, remove or replace one')
  .argument(
    '[change...]',
    'add NEW, remove OLD, or replace OLD NEW, where OLD and NEW are peer ids; withdraw ID takes back a vote',
  )
  .option('--data <dir>', 'state directory of your peer (default: the only one that runs under .medoid)')
  .option(
    '--outside-proof',
    'vote even if the changed swarm tolerates fewer attackers, or no proof covers it',
    false,
  )
  .option('--json', 'print one line of JSON', false)
  .addHelpText('after', examples('medoid members', 'medoid members replace OLD NEW --data /var/lib/medoid'))
  .action(async (words: string[], flags: MembersFlags) => {
    const { members } = await import('./commands/swarm/members.ts')
    await members(words, flags, print)
  })

program
  .command('open')
  .description("show a peer's current and earlier runs in the browser")
  .option('--data <dir>', 'state directory of the peer (default: that of the latest run under .medoid)')
  .option('--no-browser', 'only print the address')
  .addHelpText('after', examples('medoid open', 'medoid open --data .medoid/peer-1 --no-browser'))
  .action(async (flags: OpenFlags) => {
    const { open } = await import('./commands/shared/page.ts')
    await open(flags, print, interrupt.signal)
  })

/** Adds the options that `demo` and `rehearse` share. */
const withRehearsalOptions = (command: Command) =>
  command
    .addOption(backendOption())
    .option('--no-page', 'do not serve the web page that shows this run')
    .option('--report <file>', 'write a JSON report to this file')
    .option('--keep', 'keep the temporary directory with keys, logs and models', false)

withRehearsalOptions(
  program
    .command('rehearse')
    .description('run the whole swarm of a swarm file on this machine, with your own data or script')
    .requiredOption('--swarm <file>', 'the swarm file')
    .option('--dataset <path>', "a member's data; repeat it for each member, the founder first", collect, [])
    .addOption(trainingOptions.trainer)
    .addOption(trainingOptions.trainerTimeout)
    .option(
      '--attack <attacks>',
      'an attack or a script for each attacker, separated by commas; the last members attack',
    )
    .option('--byzantine <b>', 'number of members that attack (default: one for each attack)', wholeNumber)
    .addOption(trainingOptions.rule)
    .addOption(trainingOptions.outsideProof)
    .option('--threads <n>', 'threads of each member (default: its share of the processors)', wholeNumber)
    .option('--no-baseline', 'do not train each member alone afterwards, to show whether the swarm helped it')
    .option('--out <dir>', 'new directory for the trained models (default: .medoid/rehearsal/run-1, ...)'),
)
  .addHelpText(
    'after',
    examples(
      "medoid rehearse --swarm swarm.yaml --trainer 'python train.py' --attack sign-flip",
      'medoid rehearse --swarm swarm.yaml --dataset a.csv --dataset b.csv --dataset c.csv --dataset d.csv',
    ),
  )
  .action(async (flags: RehearseFlags) => {
    const { rehearse } = await import('./commands/swarm/rehearse.ts')
    graceMs = 60_000
    await rehearse(flags, { screen, signal: interrupt.signal })
  })

withRehearsalOptions(
  program
    .command('demo')
    .description('train a model in a swarm on this machine, with attackers in it, and show the result')
    .option('--peers <n>', 'number of peers; each runs in its own process', wholeNumber, 7)
    .option('--byzantine <b>', 'number of peers that attack', wholeNumber, 2)
    .option(
      '--attack <attacks>',
      'an attack or a script for each attacker, separated by commas; the last one applies to the remaining attackers',
      'ipm,equivocate',
    )
    .option('--rule <rule>', 'rule that aggregates gradients, or a file that exports one', 'arc>caf>clamp')
    .option('--model-rule <rule>', 'rule that aggregates models', 'trmean')
    .option('--steps <steps>', 'training steps', wholeNumber, 28)
    .addOption(new Option('--model <model>', 'model to train').choices(modelChoices).default('mlp'))
    .option(
      '--seed <seed>',
      'random seed for the split of the data, the initial model and the batches',
      wholeNumber,
      1,
    ),
)
  .addHelpText(
    'after',
    examples(
      'medoid demo',
      'medoid demo --attack alie',
      'medoid demo --rule average --model-rule average --attack sign-flip:scale=10',
    ),
  )
  .action(async (flags: DemoFlags) => {
    const { demo } = await import('./commands/swarm/demo.ts')
    await demo(flags, { screen, signal: interrupt.signal })
  })

program
  .command('model')
  .description(
    'show what a model consists of, whether it can be trained, and what that costs on this machine',
  )
  .argument(
    '[model]',
    'an ONNX file, or a built-in model such as gpt:layers=2 (default: list the built-in models)',
  )
  .option(
    '--train <pattern>',
    "train only the parameters whose names match, such as '*lora*'; repeatable",
    collect,
    [],
  )
  .option('--freeze <pattern>', 'do not train the parameters whose names match; repeatable', collect, [])
  .addOption(
    new Option('--loss <loss>', 'loss function (default: the one that fits the output)').choices(lossChoices),
  )
  .option('--batch <n>', 'samples in a batch', wholeNumber, 32)
  .option(
    '--size <name=n>',
    'value for an input dimension that the ONNX file does not fix, such as length=64; repeatable',
    collect,
    [],
  )
  .addOption(
    new Option(
      '--engine <name>',
      'engine that computes gradients; it is timed and compared with the CPU (auto: all on this machine)',
    )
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
    const { inspect } = await import('./commands/models/model.ts')
    await inspect(model, flags, print)
  })

/** Adds the arguments and options that `evaluate` and `predict` share. */
const withTrainedModel = (command: Command) =>
  command
    .argument('<model>', 'an ONNX file, or the state directory of a peer')
    .argument('<data>', 'a file or directory with samples; medoid data --help lists the formats')
    .option(
      '--set <setting=value>',
      'a data setting, such as target=income, instead of the one in the model file; repeatable',
      collect,
      [],
    )
    .option('--batch <n>', 'samples in a batch', wholeNumber, 64)
    .option('--no-calibration', "do not add the member's log class frequencies to the outputs")

withTrainedModel(program.command('evaluate'))
  .description('measure a trained model on labelled data, overall and by class')
  .option('--json', 'print one line of JSON', false)
  .addHelpText(
    'after',
    `${examples(
      'medoid evaluate .medoid/founder patients.csv',
      "medoid evaluate own.onnx scans --set height=224 --set width=224 --set 'classes=[cat, dog]'",
    )}

If <data> has a separate test part, only this part is used. Otherwise all samples are used, so leave out training data.`,
  )
  .action(async (model: string, data: string, flags: Omit<TrainedFlags, 'model' | 'data'>) => {
    const { evaluate } = await import('./commands/models/evaluate.ts')
    await evaluate({ ...flags, model, data }, print, interrupt.signal)
  })

withTrainedModel(program.command('predict'))
  .description('use a trained model on new data: a line for each sample, or the continuation of a text')
  .option('--out <file>', 'write to this file instead of printing; masks need a name that ends in .npy')
  .option('--id <column>', 'for tables: the column that names the rows (default: rows are numbered)')
  .option('--length <n>', 'for text models: number of tokens to generate', wholeNumber, 200)
  .option('--seed <seed>', 'for text models: random seed for the choice of tokens', wholeNumber, 1)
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
    const { predict } = await import('./commands/models/predict.ts')
    const warn = (line: string) => void process.stderr.write(`${line}\n`)
    await predict({ ...flags, model, data }, { print, warn, signal: interrupt.signal })
  })

program
  .command('aggregate')
  .description('combine vectors into one with an aggregation rule, such as the median')
  .argument('[file]', 'vectors as JSON, such as [[1, 2], [3, 4]], or as .npy (default: standard input)')
  .requiredOption(
    '--rule <rule>',
    'a rule such as median, a pipeline such as "nnm>trmean", or a file that exports a rule; see docs/RULES.md',
  )
  .requiredOption('--f <f>', 'how many of the vectors may come from attackers', wholeNumber)
  .option('--param <name=value>', 'a parameter of the rule; repeatable', collect, [])
  .option('--own <vector>', 'position (from 0) or id of your own vector, for rules such as monna')
  .option('--start <file>', 'JSON or .npy file with the vector from which an iterative rule starts')
  .option('--seed <seed>', 'random seed, for rules that use random numbers', wholeNumber)
  .option('--threads <n>', 'number of threads; it does not change the result', wholeNumber, 1)
  .addOption(kernelsOption())
  .option('--explain', "also print each vector's share in the result, its score and its distances", false)
  .option('--out <file>', 'write the result to this .npy file instead of printing it')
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
    const { aggregateVectors } = await import('./commands/research/aggregate.ts')
    await aggregateVectors(file, flags, { stdin: process.stdin, print })
  })

program
  .command('conformance')
  .description('compare rules, attacks and gradients with the results of published implementations')
  .argument('<dir>', 'a directory of test cases, such as test/vectors')
  .addOption(kernelsOption())
  .addOption(
    new Option('--backend <name>', 'the same as --kernels').choices(kernelChoices).conflicts('kernels'),
  )
  .addOption(
    new Option('--engine <name>', 'engine that computes the gradients')
      .choices(gradientChoices)
      .default('cpu'),
  )
  .option('--threads <n>', 'threads that aggregate vectors', wholeNumber, 1)
  .option('--json', 'print each case as a line of JSON, and the counts as the last line', false)
  .addHelpText(
    'after',
    examples('medoid conformance test/vectors', 'medoid conformance test/vectors/gradients'),
  )
  .action(async (directory: string, { backend, ...flags }: ConformanceChoice) => {
    const { conformance } = await import('./commands/research/conformance.ts')
    outcome = await conformance(
      directory,
      { ...flags, kernels: backend ?? flags.kernels },
      { screen, signal: interrupt.signal },
    )
  })

program
  .command('simulate')
  .description(
    'simulate the swarms and attacks of a scenario file, and show the results as tables and pictures',
  )
  .argument('<file>', 'scenario file (.ts, .js or .yaml); see docs/SCENARIOS.md')
  .addOption(scenarioOptions.seed)
  .addOption(scenarioOptions.arm)
  .addOption(scenarioOptions.out)
  .option('--json <file>', 'write the final table to this JSON file')
  .addOption(scenarioOptions.jobs)
  .addOption(scenarioOptions.shard)
  .option('--no-page', 'do not serve the web page that shows the runs')
  .option('--trace <file>', 'write a line for each delivered message to this file; only for a single run')
  .addHelpText(
    'after',
    examples(
      'medoid simulate examples/non-iid.ts --out results',
      'medoid simulate examples/non-iid.ts --shard 3/20 --out shards/3',
      'medoid simulate examples/krum-paper.ts --arm 3 --seed 1 --trace trace.txt',
    ),
  )
  .action(async (file: string, flags: Omit<SimulateFlags, 'file'>) => {
    const { simulateFile } = await import('./commands/research/simulate.ts')
    await simulateFile({ ...flags, file }, { screen, signal: interrupt.signal })
  })

program
  .command('compare')
  .description('simulate a scenario file, and compare its protocols by accuracy under attack and by cost')
  .argument('<file>', 'scenario file (.ts, .js or .yaml); see docs/SCENARIOS.md')
  .addOption(scenarioOptions.seed)
  .addOption(scenarioOptions.arm)
  .addOption(scenarioOptions.out)
  .option('--json <file>', 'write the comparison to this JSON file')
  .addOption(scenarioOptions.jobs)
  .addOption(scenarioOptions.shard)
  .option('--no-page', 'do not serve the web page that shows the runs')
  .addHelpText('after', examples('medoid compare examples/compare-all.ts --out results'))
  .action(async (file: string, flags: Omit<CompareFlags, 'file'>) => {
    const { compare } = await import('./commands/research/compare.ts')
    await compare({ ...flags, file }, { screen, signal: interrupt.signal })
  })

/** The options of the conformance command. `--backend` is an alias of `--kernels`. */
type ConformanceChoice = ConformanceFlags & { readonly backend?: ConformanceFlags['kernels'] }

function kernelsOption(): Option {
  return new Option(
    '--kernels <name>',
    'code that computes the rules: WebAssembly SIMD, or plain JavaScript as the reference (default: the fastest that works here)',
  ).choices(kernelChoices)
}

program
  .command('break')
  .description('find the attack that harms an aggregation rule most, in a small simulation')
  .option('--rule <rule>', 'rule that aggregates gradients, or a file that exports one', 'arc>caf')
  .option('--model-rule <rule>', 'rule that aggregates models, or a file that exports one', 'trmean')
  .option('--members <n>', 'number of members', wholeNumber, 7)
  .option('--f <f>', 'number of attackers that the rules are set to tolerate', wholeNumber, 2)
  .option('--byzantine <b>', 'number of members that really attack (default: f)', wholeNumber)
  .option(
    '--attack <attacks>',
    'attacks to try, as names without parameters, separated by commas (default: all that do not poison data)',
    list,
  )
  .option('--steps <steps>', 'training steps', wholeNumber, 40)
  .option('--seed <seed>', 'random seed of the simulation', wholeNumber, 1)
  .option('--json <file>', 'write the result to this JSON file')
  .addHelpText(
    'after',
    examples('medoid break --rule median --members 11 --f 5', 'medoid break --rule krum --attack ipm,alie'),
  )
  .action(async (flags: BreakFlags) => {
    const { breakRule } = await import('./commands/research/break.ts')
    await breakRule(flags, { screen, signal: interrupt.signal })
  })

function backendOption(): Option {
  return new Option(
    '--backend <name>',
    'engine that computes the gradients (auto: the fastest that works here)',
  )
    .choices(backendChoices)
    .default('auto')
}

/** Returns the help text of an option. Omits the default if it is `false` or an empty list. */
function optionDescription(option: Option): string {
  return new Help().optionDescription(option).replace(/ \(default: (?:\[\]|false)\)$/, '')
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
 * How long a command may take to finish after a request to stop. `up` and `rehearse` raise this limit, because peers must
 * save their models.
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
