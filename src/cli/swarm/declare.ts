/** The arguments, options and help texts of the commands that run a swarm. An action loads its code only when it runs. */

import { Argument, type Command, Option } from 'commander'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { founderDirectory, learnRules, modelChoices, studyDirectory } from '../../settings/choices.ts'
import { logFormats, logLevels } from '../../util/log.ts'
import {
  addressList,
  backendOption,
  type CommandContext,
  collectValues,
  decimalNumber,
  examples,
  joinText,
  kernelsOption,
  list,
  minCountOption,
  trimmed,
  wholeNumber,
} from '../shared/declaration.ts'
import type { DeviceFlags } from '../shared/devices.ts'
import { endOfShortHelp, mainOptions, withShortHelp } from '../shared/short-help.ts'
import type { CheckFlags } from './check.ts'
import type { DemoFlags } from './demo.ts'
import type { InitStudyFlags } from './init-study.ts'
import type { KeyFlags } from './key.ts'
import type { MembersFlags } from './members.ts'
import type { OpenFlags } from './open.ts'
import type { RehearseFlags } from './rehearse.ts'
import type { StatusFlags } from './status.ts'
import type { UpFlags } from './up.ts'

const recordsOption = (about: string) => new Option('--records <n>', about).argParser(wholeNumber)

const learnOption = (about: string, conflicts: string[]) =>
  new Option('--learn <rule>', about).choices(learnRules).conflicts(conflicts)

/** The options that `up` and `rehearse` share. Each needs its own copy, because an option holds its heading. */
const trainingOptions = () => ({
  trainer: new Option(
    '--trainer <command>',
    "train with your own script, such as 'node train.ts' with TensorFlow.js, or 'python train.py'",
  ),
  trainerTimeout: new Option(
    '--trainer-timeout <s>',
    'restart the script of --trainer if it does not answer within this many seconds (default: one day at first; once the script has trained, four times its longest training time, but at least 3 hours)',
  ).argParser(wholeNumber),
  rule: new Option(
    '--rule <file>',
    "your copy of the swarm's own rule, if the swarm was created with init --rule",
  ),
  outsideProof: new Option(
    '--outside-proof',
    'start even if no proof covers the swarm under f attackers',
  ).default(false),
})

export const withDevices = async <Flags extends DeviceFlags>(flags: Flags) =>
  (await import('../shared/devices.ts')).applyDeviceFlags(flags)

export function declareInstall(program: Command, { print, signal }: CommandContext): void {
  program
    .command('install')
    .description('download an engine that trains on an NVIDIA GPU')
    .addArgument(
      new Argument('<engine>', 'the engine; cuda suits current GPUs').choices(['cuda', 'tensorflow']),
    )
    .addHelpText('after', examples('medoid install cuda', 'medoid install tensorflow'))
    .action(async (engine: 'cuda' | 'tensorflow') => {
      const { install } = await import('./install.ts')
      await install(engine, print, signal)
    })
}

export function declareInit(program: Command, { print }: CommandContext): void {
  program
    .command('init')
    .description("create a commented swarm file and the founder's key")
    .argument('<file>', 'the swarm file to create, such as swarm.yaml')
    .option(
      '--data <dir>',
      `state directory, for the founder's key (default: ${founderDirectory}, or the next free one; for a study, ${studyDirectory})`,
    )
    .option(
      '--set <setting=value>',
      'change a setting from its default, such as n=7; repeatable',
      collectValues,
      [],
    )
    .option('--script', 'write only the settings that apply to a training script (--trainer)')
    .addOption(
      new Option(
        '--all-settings',
        'write and explain every setting, and not only those that you decide',
      ).conflicts(['script', 'study']),
    )
    .addOption(
      new Option(
        '--study',
        'write a study file, for many runs of one script; a draft without --admit',
      ).conflicts(['rule', 'facts', 'from']),
    )
    .option(
      '--vary <setting=values>',
      "with --study: let runs vary a setting, such as 'seed=[1, 2]' or 'config.lr={min: 0.001, max: 0.1}'; repeatable",
      collectValues,
      [],
    )
    .option(
      '--admit <peers>',
      'admit only these other members, and set n to their number plus 1; ids from medoid key, separated by commas; repeatable',
      list,
    )
    .addOption(
      learnOption(
        'use the protocol LEARN with this rule, as the tutorials do, and as many members as that needs; otherwise the swarm uses the default protocol',
        ['rule', 'from'],
      ),
    )
    .option(
      '--round-limit <time>',
      'how long a member may train in one round, such as 3h; a rehearsal suggests a time',
    )
    .option('--rule <file>', 'let the swarm aggregate gradients by your own rule, such as ./rule.ts')
    .option('--private', "protect each member's records from the other members, by differential privacy")
    .addOption(
      recordsOption('for --private: about how many records a member has; it decides the learning rate'),
    )
    .option('--facts <file>', 'take the data section from this file, which medoid data --draft writes')
    .option('--from <dir>', 'reuse the settings, key and model from the state directory of an earlier run')
    .addHelpText(
      'after',
      examples(
        'medoid init swarm.yaml --script --learn mda',
        'medoid init swarm.yaml --script --learn mda --admit ID2,ID3,ID4,ID5',
        'medoid init swarm.yaml',
        'medoid init swarm.yaml --script --admit ID2,ID3,ID4',
        'medoid init swarm.yaml --script --round-limit 3h',
        'medoid init swarm.yaml --set n=7 --set f=2',
        'medoid init swarm.yaml --private --records 2000 --facts facts.yaml',
      ),
    )
    .action(async (file: string, flags: Omit<InitStudyFlags, 'file'>) => {
      if (flags.learn !== undefined && flags.private) {
        const { privateLearnError } = await import('../../settings/init/private-learn.ts')
        throw privateLearnError(program.args)
      }
      if (flags.study || flags.vary.length > 0) {
        const { initStudy } = await import('./init-study.ts')
        return initStudy({ ...flags, file }, print)
      }
      const { init } = await import('./init.ts')
      await init({ ...flags, file }, print)
    })
}

export function declareCheck(program: Command, { print, signal }: CommandContext): void {
  program
    .command('check')
    .description('check a swarm file, and show what is proven for it under f attackers')
    .argument('<file>', "a swarm file, a study file, or a member's state directory")
    .option('--outside-proof', 'succeed even if no proof covers the settings', false)
    .addOption(recordsOption('for a private swarm: print the noise ratio of a member with this many records'))
    .option(
      '--trainer <command>',
      "check the swarm for this script; a private swarm starts it, and prints its model's noise ratio",
    )
    .option('--dataset <path>', 'the data for the script of --trainer')
    .option('--settings', 'only print every setting with its value and meaning, the defaults included')
    .option('--json', 'print JSON', false)
    .addHelpText(
      'after',
      examples(
        'medoid check swarm.yaml',
        'medoid check swarm.yaml --settings',
        'medoid check swarm.yaml --json',
      ),
    )
    .action(async (file: string, flags: Omit<CheckFlags, 'file'>) => {
      const { check } = await import('./check.ts')
      await check({ ...flags, file }, print, signal)
    })
}

export function declareKey(program: Command, { print }: CommandContext): void {
  program
    .command('key')
    .description("create a joiner's key, and print its peer id for the founder's list")
    .option('--data <dir>', 'state directory for the key (default: the one that medoid up --join takes next)')
    .option('--json', 'print one line of JSON', false)
    .addHelpText('after', examples('medoid key', 'medoid key --data /var/lib/medoid'))
    .action(async (flags: KeyFlags) => {
      const { key } = await import('./key.ts')
      await key(flags, print)
    })
}

const commonUpOptions = [
  '--announce',
  '--swarm-id',
  '--publish-metrics',
  '--publish-scores',
  '--baseline',
  '--rounds',
  '--epsilon',
  '--gpu',
  '--report',
  '--name',
]

export function declareUp(program: Command, { signal, setGraceMs, outliveOutput }: CommandContext): void {
  program
    .command('up')
    .summary('train as a member until the run ends')
    .description(
      'train as a member until the run ends, under LEARN or the default protocol; after a stop or a crash, resume with --data, and repeat --trainer',
    )
    .configureHelp(withShortHelp(program, commonUpOptions))
    .optionsGroup(mainOptions)
    .option('--swarm <file>', 'found a swarm from this file of medoid init')
    .option(
      '--join <multiaddr>',
      "join a swarm by a member's multiaddr, or by an invitation from medoid status; repeatable",
      joinText,
    )
    .option(
      '--data <dir>',
      `state directory, for the member's key, membership and model; not the training data (default: ${founderDirectory}, or .medoid/peer-1, ...)`,
    )
    .addOption(trainingOptions().trainer)
    .option(
      '--dataset <path>',
      "file or directory with this member's training data; medoid data --help lists the formats",
    )
    .option(
      '--listen <multiaddr>',
      'address to listen on; repeatable (default: a free port; on loopback if anyone may join, without --admit-anyone)',
      addressList,
      [],
    )
    .option(
      '--attack <attack>',
      'attack the swarm, to test it: a script such as ./script.ts, sign-flip, label-flip, ipm:tau=0.5, or another attack of docs/reference/SETTINGS.md',
    )
    .optionsGroup('Network options:')
    .option(
      '--announce <multiaddr>',
      'public address that other members connect to, if it differs from --listen; repeatable',
      addressList,
      [],
    )
    .option(
      '--admit-anyone',
      'as the founder of a swarm without listed members, give its places to the first daemons that ask from any machine; only for a network that you control',
    )
    .option('--dial-only', 'make only outgoing connections; other members relay messages to this member')
    .option('--upnp', 'ask the router, by UPnP, to forward the port of --listen')
    .option(
      '--certificate <file>',
      'PEM file with a certificate and its key, for a --listen address with /tls/ws (default: self-signed)',
    )
    .option(
      '--mdns',
      'use multicast DNS in the local network to find the swarm of --swarm-id, and to be found',
    )
    .option('--swarm-id <id>', 'join only the swarm with this id, which the founder prints', trimmed)
    .optionsGroup('Options for results:')
    .option(
      '--best <metric>',
      'also keep the best round by this metric, such as auc, loss, or max:NAME and min:NAME for a script',
    )
    .option(
      '--publish-metrics',
      "share the metrics on this member's test data, and the findings about its data, with the other members",
    )
    .option('--no-publish-metrics', 'stop sharing metrics and findings, after a start with --publish-metrics')
    .option(
      '--publish-scores',
      "share grouped scores of the final model on this member's test data, once, for the AUC and ROC curve of all sites. Without a script, they reveal the class sizes of the training data",
    )
    .option('--no-publish-scores', 'share no scores, after a start with --publish-scores')
    .option(
      '--publish-own',
      "share this member's gain over training alone, and grouped scores of its personalised model, once; it then waits for the others that do so",
    )
    .option('--no-publish-own', 'share neither, after a start with --publish-own')
    .addOption(minCountOption())
    .option('--evaluate-only', 'never train: refuse a swarm whose membership.evaluators lacks this member')
    .option('--common-test <path>', 'test data that all members have; the model is measured on them too')
    .option('--calibration', 'calibrate the outputs again, after a start with --no-calibration')
    .option(
      '--no-calibration',
      "do not add this member's log class frequencies to the outputs on its test data",
    )
    .option(
      '--baseline',
      'afterwards train alone, to show whether the swarm helped, and make a personalised model (default: on with --dataset if training took under a minute and the swarm is not private, and for a script that passes validate)',
    )
    .option('--no-baseline', 'do not train alone afterwards')
    .addOption(
      new Option(
        '--personalise',
        'afterwards make a personalised model without training alone, by fine-tuning the global model for a quarter of the rounds; a script must pass validate (default: on with --dataset if training took longer and the swarm is not private)',
      ).implies({ baseline: false, own: true }),
    )
    .option(
      '--metric <name>',
      'metric that decides whether the swarm helped, and chooses the personalised model; named as for --best, and implies --baseline, except with --personalise or a private script (default: one that suits the task, and the loss)',
    )
    .option('--own', 'make a personalised model again, after a start with --no-own')
    .option('--no-own', 'do not make a personalised model (own.safetensors)')
    .option('--sign-script <file>', "add this file's SHA-256 to this member's statement in the record")
    .optionsGroup('Options to continue a run:')
    .option(
      '--rounds <n>',
      'continue the finished run until this round; every member runs the same command',
      wholeNumber,
    )
    .option('--add <peers>', 'with --rounds: new members; peer ids, separated by commas', list)
    .option('--drop <peers>', 'with --rounds: members that no longer take part; names or peer ids', list)
    .option(
      '--from <dir>',
      'with --join: keep key, name and privacy choices of the earlier run in this directory',
    )
    .optionsGroup('Options for differential privacy:')
    .option(
      '--epsilon <e>',
      "maximum epsilon that this run may spend on your data; refuses a swarm that is not private (default: the swarm's)",
      decimalNumber,
    )
    .option(
      '--budget <b>',
      "privacy budget: the total epsilon for all runs on these data; fixed by the first run (default: that run's epsilon)",
      decimalNumber,
    )
    .option(
      '--unit <column>',
      'unit of privacy, such as a patient id column; refuses a swarm that does not protect all rows with the same value together',
    )
    .option(
      '--ledger <file>',
      'file that records the privacy budget spent on these data (default: found by the path of --dataset)',
    )
    .option(
      '--no-ledger',
      'take part in a swarm that is not private, although these data have a privacy ledger',
    )
    .optionsGroup('Options for this machine:')
    .addOption(trainingOptions().trainerTimeout)
    .addOption(backendOption())
    .option(
      '--gpu <n>',
      'train on the NVIDIA GPU with this number in nvidia-smi (default: the first, if it is faster than the CPU)',
      wholeNumber,
    )
    .option('--threads <n>', 'threads that train and aggregate (default: one for each CPU core)', wholeNumber)
    .addOption(kernelsOption())
    .option(
      '--stream',
      "keep the members' gradients and models on disk, not in memory (default: only for large models)",
    )
    .option('--no-stream', "keep the members' gradients and models in memory, even for a large model")
    .optionsGroup('Output options:')
    .option('--report <file>', 'write a JSON report to this file at the end')
    .option('--json', 'print the status as lines of JSON', false)
    .option('--page', 'serve the dashboard again, after a start with --no-page')
    .option('--no-page', 'do not serve the dashboard')
    .addOption(new Option('--log-level <level>', 'lowest severity to log').choices(logLevels).default('info'))
    .addOption(
      new Option('--log <format>', 'format of the log, which goes to stderr')
        .choices(logFormats)
        .default('text'),
    )
    .optionsGroup('Options for experiments:')
    .option(
      '--colluders <peers>',
      'members that attack together with this one: peer ids, separated by commas',
      list,
      [],
    )
    .addOption(trainingOptions().rule)
    .addOption(trainingOptions().outsideProof)
    .optionsGroup('Other options:')
    .option(
      '--name <name>',
      "this member's name in the swarm (default: the one in the swarm file, or of the last start)",
    )
    .helpOption(true)
    .addHelpText(
      'after',
      endOfShortHelp(
        examples(
          'medoid up --swarm swarm.yaml',
          'medoid up --join /ip4/192.0.2.1/tcp/4001/p2p/12D3KooW...',
          'medoid up --swarm swarm.yaml --listen /ip4/0.0.0.0/tcp/4001 --announce /dns4/example.org/tcp/4001',
          `medoid up --swarm swarm.yaml --trainer '${exampleTrainer()}'`,
          'medoid up --data .medoid/founder --rounds 40',
        ),
      ),
    )
    .action(async (flags: UpFlags) => {
      const { up } = await import('./up.ts')
      outliveOutput()
      // A script may need minutes to save its files.
      setGraceMs(flags.trainer === undefined ? 30_000 : 600_000)
      await up(await withDevices(flags), { stdout: process.stdout, stderr: process.stderr, signal }).finally(
        () => setGraceMs(30_000),
      )
    })
}

export function declareStatus(program: Command, { print }: CommandContext): void {
  program
    .command('status')
    .description('show the status of the members that run on this machine, or else how their runs ended')
    .option('--data <dir>', 'show only the member with this state directory (default: all under .medoid)')
    .option('--all', 'list every member of a swarm with more than 16')
    .option('--json', 'print one line of JSON for each member', false)
    .option(
      '--threshold <p>',
      'show only the results of --publish-scores, with sensitivity and specificity at this probability (default: 0.5)',
    )
    .option('--export <dir>', 'write those results into this directory, as CSV tables and SVG figures')
    .option('--class <name>', 'the class that the figures show (default: all, or the rarer of two)')
    .addHelpText(
      'after',
      examples(
        'medoid status',
        'medoid status --data /var/lib/medoid --json',
        'medoid status --threshold 0.2 --export results',
      ),
    )
    .action(async (flags: StatusFlags) => {
      const { status } = await import('./status.ts')
      await status(flags, print)
    })
}

export function declareMembers(program: Command, { print }: CommandContext): void {
  program
    .command('members')
    .description(
      'list the members of a running swarm, or vote to add, remove or replace one, to wait longer, or to end the run',
    )
    .argument(
      '[change...]',
      'add NEW, remove OLD, or replace OLD NEW, where OLD and NEW are names or peer ids; withdraw ID takes back a vote; round-limit TIME limits the training in a round, and auto withdraws that vote; patience TIME gives slow members that much longer, such as 3h, or auto; end ends the run after the current round, and withdraw end takes that back',
    )
    .option('--data <dir>', 'state directory of your member (default: the only one that runs under .medoid)')
    .option(
      '--outside-proof',
      'vote even if the changed swarm tolerates fewer attackers, or no proof covers it',
      false,
    )
    .option('--all', 'list every member of a swarm with more than 16')
    .option('--json', 'print one line of JSON', false)
    .addHelpText(
      'after',
      examples(
        'medoid members',
        'medoid members round-limit 3h',
        'medoid members end',
        'medoid members replace OLD NEW --data /var/lib/medoid',
      ),
    )
    .action(async (words: string[], flags: MembersFlags) => {
      const { members } = await import('./members.ts')
      await members(words, flags, print)
    })
}

export function declareOpen(program: Command, { print, signal }: CommandContext): void {
  program
    .command('open')
    .description("show a member's current and earlier runs in the browser")
    .option('--data <dir>', 'state directory of the member (default: that of the latest run under .medoid)')
    .option('--no-browser', 'only print the address')
    .addHelpText('after', examples('medoid open', 'medoid open --data .medoid/peer-1 --no-browser'))
    .action(async (flags: OpenFlags) => {
      const { open } = await import('./open.ts')
      await open(flags, print, signal)
    })
}

/** Adds the options that `demo` and `rehearse` share. */
const withRehearsalOptions = (command: Command) =>
  command
    .addOption(backendOption())
    .option('--no-page', 'do not serve the dashboard')
    .option('--report <file>', 'write a JSON report to this file')
    .option('--keep', 'keep the temporary directory with keys, logs and models', false)

export function declareRehearse(program: Command, { screen, signal, setGraceMs }: CommandContext): void {
  withRehearsalOptions(
    program
      .command('rehearse')
      .description('run the whole swarm of a swarm file on this machine, with your own data or script')
      .requiredOption('--swarm <file>', 'the swarm file')
      .option(
        '--set <setting=value>',
        'override a setting of the file, such as config.lr=0.1; repeatable',
        collectValues,
        [],
      )
      .option(
        '--dataset <path>',
        "a member's data; repeat it for each member, the founder first",
        collectValues,
        [],
      )
      .addOption(trainingOptions().trainer)
      .addOption(trainingOptions().trainerTimeout)
      .addOption(minCountOption())
      .option(
        '--attack <attacks>',
        'an attack or a script for each attacker, separated by commas; the last members attack',
      )
      .option('--byzantine <b>', 'number of members that attack (default: one for each attack)', wholeNumber)
      .addOption(
        new Option(
          '--stress',
          'measure how much one site can hurt the model, compared with FedAvg; tries the strongest built-in attacks, or each of --attack',
        ).conflicts(['byzantine', 'baseline', 'personalise']),
      )
      .option(
        '--attacker <k>',
        'with --stress: number of the site that attacks (default: the largest)',
        wholeNumber,
      )
      .option(
        '--metric <name>',
        'metric of the verdict and the personalised models, such as auc or max:iou, as for up; with --stress, the metric to compare (default there: accuracy, or else loss)',
      )
      .addOption(trainingOptions().rule)
      .addOption(trainingOptions().outsideProof)
      .option('--threads <n>', 'threads of each member (default: its share of the CPU cores)', wholeNumber)
      .option(
        '--baseline',
        'afterwards train each member alone, to show whether the swarm helped it (default: on without --trainer, and for a script that passes validate)',
      )
      .option('--no-baseline', 'do not train each member alone afterwards')
      .option(
        '--personalise',
        'afterwards make a personalised model for each member without training it alone, as for up',
      )
      .option('--no-own', 'do not make a personalised model (own.safetensors) for each member')
      .option('--out <dir>', 'new directory for the trained models (default: .medoid/rehearsal/run-1, ...)'),
  )
    .addHelpText(
      'after',
      examples(
        `medoid rehearse --swarm swarm.yaml --trainer '${exampleTrainer()}' --attack sign-flip`,
        'medoid rehearse --swarm swarm.yaml --dataset a.csv --dataset b.csv --dataset c.csv --dataset d.csv',
      ),
    )
    .action(async (flags: RehearseFlags) => {
      const { rehearse, rehearseStress } = await import('./rehearse.ts')
      setGraceMs(60_000)
      if (flags.stress) await rehearseStress(flags, { screen, signal })
      else await rehearse(flags, { screen, signal })
    })
}

export function declareDemo(program: Command, { screen, signal }: CommandContext): void {
  withRehearsalOptions(
    program
      .command('demo')
      .description('train a model in a swarm on this machine, with attackers in it, and show the result')
      .option('--peers <n>', 'number of members; each runs in its own process', wholeNumber, 7)
      .option('--byzantine <b>', 'number of members that attack', wholeNumber, 2)
      .option(
        '--attack <attacks>',
        'an attack or a script for each attacker, separated by commas; the last one applies to the remaining attackers',
        'ipm,equivocate',
      )
      .addOption(
        learnOption(
          'use the protocol LEARN with this rule; the defaults are then 1 attacker, as many members as that needs, and 200 rounds',
          ['rule', 'modelRule'],
        ),
      )
      .option('--private', 'train with differential privacy, a smaller model and the rule history')
      .option(
        '--epsilon <e>',
        'maximum epsilon that each member spends; implies --private (default: 3)',
        decimalNumber,
      )
      .option('--rule <rule>', 'rule that aggregates gradients, or a file that exports one', 'lenient>clamp')
      .option('--model-rule <rule>', 'rule that aggregates models', 'trmean')
      .option('--steps <steps>', 'training rounds', wholeNumber, 28)
      .option('--quick', 'train 20 rounds; --steps, --learn and --private take precedence')
      .option(
        '--intro',
        'a short run of --learn mda, as in npm start; like --quick if another option needs the default protocol',
      )
      .option(
        '--intro-steps <steps>',
        'training rounds of --intro under LEARN; --steps takes precedence (default: 70)',
        wholeNumber,
      )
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
        'medoid demo --learn mda',
        'medoid demo --private --attack in-noise',
        'medoid demo --rule average --model-rule average --attack sign-flip:scale=10',
      ),
    )
    .action(async (flags: DemoFlags, command: Command) => {
      if (flags.learn !== undefined && (flags.private || flags.epsilon !== undefined)) {
        const { privateLearnError } = await import('../../settings/init/private-learn.ts')
        throw privateLearnError(program.args, flags.private ? '--private' : '--epsilon')
      }
      const { demo, withIntroDefaults, withLearnSizes, withPrivateDefaults, withQuickRounds } = await import(
        './demo.ts'
      )
      const isDefault = (name: string) => command.getOptionValueSource(name) === 'default'
      const sized = withLearnSizes(withPrivateDefaults(flags, isDefault), isDefault)
      await demo(withQuickRounds(withIntroDefaults(sized, isDefault), isDefault), { screen, signal })
    })
}
