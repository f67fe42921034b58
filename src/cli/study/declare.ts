/** The arguments, options and help texts of `medoid study`. An action loads its code only when it runs. */
import { type Command, Option } from 'commander'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { studyDirectory } from '../../settings/choices.ts'
import { logFormats } from '../../util/log.ts'
import {
  addressList,
  type CommandContext,
  collectValues,
  decimalNumber,
  examples,
  joinText,
  minCountOption,
  wholeNumber,
} from '../shared/declaration.ts'
import type { StudyListFlags } from './list.ts'
import type { StudyMembersFlags } from './members.ts'
import type { StudyAddFlags } from './queue.ts'
import type { StudyRehearseFlags } from './rehearse.ts'
import type { StudyUpFlags } from './up-options.ts'

export function declareStudy(program: Command, context: CommandContext): void {
  const study = program
    .command('study')
    .description('set up the sites once, and then run many experiments with one script')
    .addHelpText(
      'after',
      examples('medoid init study.yaml --study --admit ID2,ID3,ID4', 'medoid study up --help'),
    )
  declareStudyUp(study, context)
  declareQueue(study, context)
  declareList(study, context)
  declareStudyMembers(study, context)
  declareRehearsal(study, context)
}

const dataOption = () =>
  new Option('--data <dir>', "directory of the study, with this site's key and runs").default(studyDirectory)

function declareStudyUp(study: Command, { print, signal, setGraceMs, outliveOutput }: CommandContext): void {
  study
    .command('up')
    .description("accept a study, and take part in the founder's runs until stopped")
    .argument('<file>', 'the study file, which is the same at all sites')
    .requiredOption(
      '--code <dir>',
      'folder with your script; the first start freezes it, and each run works in a fresh copy',
    )
    .requiredOption(
      '--trainer <command>',
      "command that starts the script within that folder, such as 'python train.py' or 'node train.ts'",
    )
    .option('--dataset <path>', "file or directory with this site's training data")
    .addOption(dataOption())
    .option('--join <multiaddr>', "at all sites but the founder: the founder's address; repeatable", joinText)
    .option(
      '--listen <multiaddr>',
      'address to listen on; repeatable; the founder needs a fixed port',
      addressList,
      [],
    )
    .option(
      '--announce <multiaddr>',
      'public address, if it differs from --listen; repeatable',
      addressList,
      [],
    )
    .option('--dial-only', 'make only outgoing connections')
    .option(
      '--certificate <file>',
      'PEM file with a certificate and its key, for a --listen address with /tls/ws',
    )
    .option('--publish-metrics', "share each run's metrics on this site's test data with the other sites")
    .option('--no-publish-metrics', 'share no metrics from now on; the same as leaving out --publish-metrics')
    .option('--publish-scores', "share grouped scores of each run's final model on this site's test data")
    .addOption(minCountOption())
    .option(
      '--new-code',
      'freeze the folder of --code again, for the runs that this site has not accepted yet',
    )
    .option(
      '--disk <gb>',
      'disk limit for the study at this site, in GB (default: study.diskGB)',
      decimalNumber,
    )
    .option(
      '--budget <b>',
      'required in a private study: the privacy budget (total epsilon) for all runs on these data',
      decimalNumber,
    )
    .option(
      '--epsilon <e>',
      "maximum epsilon that one run may spend on your data (default: the run's)",
      decimalNumber,
    )
    .option(
      '--ledger <file>',
      'file that records the privacy budget spent on these data (default: found by the path of --dataset)',
    )
    .option('--no-ledger', 'train without privacy on data that have a ledger, and so give up their guarantee')
    .option(
      '--trainer-timeout <s>',
      'restart the script if it does not answer within this many seconds',
      wholeNumber,
    )
    .option('--gpu <n>', 'train on the NVIDIA GPU with this number in nvidia-smi', wholeNumber)
    .option('--threads <n>', 'threads that train and aggregate (default: one for each CPU core)', wholeNumber)
    .option('--stream', "keep the sites' updates on disk, not in memory (default: only for large models)")
    .option('--no-stream', "keep the sites' updates in memory, even for a large model")
    .option('--outside-proof', 'also accept runs that no proof covers under f attackers', false)
    .addOption(
      new Option('--log <format>', 'format of the log, which goes to stderr')
        .choices(logFormats)
        .default('text'),
    )
    .addHelpText(
      'after',
      examples(
        `medoid study up study.yaml --code code --trainer '${exampleTrainer()}' --listen /ip4/0.0.0.0/tcp/4001`,
        `medoid study up study.yaml --code code --trainer '${exampleTrainer()}' --join /dns4/example.org/tcp/4001 --dial-only`,
      ),
    )
    .action(async (file: string, flags: Omit<StudyUpFlags, 'file'>) => {
      const { studyUp, studyGraceMs } = await import('./up.ts')
      outliveOutput()
      setGraceMs(studyGraceMs)
      await studyUp({ ...flags, file }, print, signal)
    })
}

const gridOption = () =>
  new Option(
    '--set <setting=value>',
    'a value of a setting under study.vary, or a list of values; repeatable; each combination is one run',
  )
    .argParser(collectValues)
    .default([])

const holdOutOption = () =>
  new Option('--hold-out <site>', 'like --leave-one-out, but only the fold of this site; repeatable')
    .argParser(collectValues)
    .conflicts('leaveOneOut')

function declareQueue(study: Command, { print }: CommandContext): void {
  study
    .command('add')
    .description('at the founder: queue one run, or a grid of runs')
    .addOption(gridOption())
    .option('--leave-one-out', 'queue one run for each site, in which that site only evaluates')
    .addOption(holdOutOption())
    .option('--from <run>', 'start from the final model of the run with this number', wholeNumber)
    .addOption(
      new Option(
        '--evaluate <run>',
        "only evaluate that run's final model, with its settings and those of --set",
      )
        .argParser(wholeNumber)
        .conflicts(['from', 'leaveOneOut', 'holdOut']),
    )
    .addOption(dataOption())
    .addHelpText(
      'after',
      examples(
        "medoid study add --set 'config.lr=[0.01, 0.1]' --set 'config.net=[small, large]'",
        'medoid study add --from 3 --set config.lr=0.001',
        'medoid study add --leave-one-out',
        'medoid study add --evaluate 3 --set config.split=external',
      ),
    )
    .action(async (flags: StudyAddFlags) => {
      const { studyAdd } = await import('./queue.ts')
      await studyAdd(flags, print)
    })
  study
    .command('cancel')
    .description('at the founder: take runs out of the queue, or stop the current one at all sites')
    .argument('<runs...>', 'the numbers of the runs', (text, before: number[] = []) => [
      ...before,
      wholeNumber(text),
    ])
    .addOption(dataOption())
    .addHelpText('after', examples('medoid study cancel 4 5'))
    .action(async (numbers: number[], { data }: { data: string }) => {
      const { studyCancel } = await import('./queue.ts')
      await studyCancel(data, numbers, print)
    })
  study
    .command('resume')
    .description('at the founder: continue a queue that has paused after failed runs')
    .addOption(dataOption())
    .addHelpText('after', examples('medoid study resume'))
    .action(async ({ data }: { data: string }) => {
      const { studyResume } = await import('./queue.ts')
      await studyResume(data, print)
    })
}

function declareList(study: Command, { print }: CommandContext): void {
  study
    .command('list')
    .description('compare the runs: settings, states, who trained, metrics by site, folds, and means')
    .addOption(dataOption())
    .option('--metric <name>', 'metric of the tables and the plot (default: accuracy, or else loss)')
    .option(
      '--over <setting>',
      'also average over this setting, such as config.fold, as over seed; repeatable',
      collectValues,
      [],
    )
    .option('--all-sites', 'show a column for each site, also in a study of more than 12')
    .addOption(new Option('--csv', 'print all metrics, with a row for each run and site').conflicts('json'))
    .addOption(
      new Option('--means-csv', 'print the means and spreads of all metrics').conflicts(['json', 'csv']),
    )
    .option('--json', 'print everything as JSON')
    .option('--plot <file>', 'draw the folds of --leave-one-out into this SVG file')
    .addHelpText('after', examples('medoid study list', 'medoid study list --metric auc --plot folds.svg'))
    .action(async (flags: StudyListFlags) => {
      const { listStudy } = await import('./list.ts')
      await listStudy(flags, print)
    })
}

function declareStudyMembers(study: Command, { print }: CommandContext): void {
  study
    .command('members')
    .description('list the sites of a study, or vote to add, remove or replace one from the next run on')
    .argument(
      '[change...]',
      "add NEW..., remove OLD..., or replace OLD NEW, where OLD is a name or a peer id; withdraw takes back this site's vote",
    )
    .option('--name <name>', 'name of the new site; repeat it for each', collectValues, [])
    .option(
      '--size <samples>',
      "the new site's entry in membership.sizes; repeat it for each",
      collectValues,
      [],
    )
    .addOption(dataOption())
    .option(
      '--outside-proof',
      'vote even if the changed study tolerates fewer attackers, or no proof covers it',
      false,
    )
    .option('--json', 'print one line of JSON', false)
    .addHelpText(
      'after',
      examples(
        'medoid study members',
        'medoid study members add NEW --name Basel',
        'medoid study members remove Zurich',
      ),
    )
    .action(async (words: string[], flags: StudyMembersFlags) => {
      const { studyMembers } = await import('./members.ts')
      await studyMembers(words, flags, print)
    })
}

function declareRehearsal(study: Command, { print, signal, setGraceMs }: CommandContext): void {
  study
    .command('rehearse')
    .description("run a whole study on this machine; it needs none of the sites' keys")
    .argument('<file>', 'the study file')
    .requiredOption('--code <dir>', 'folder with your script; each run works in a fresh copy')
    .requiredOption('--trainer <command>', 'command that starts the script within that folder')
    .option(
      '--dataset <path>',
      "a site's data; repeat it for each site, the founder first",
      collectValues,
      [],
    )
    .addOption(gridOption())
    .option('--leave-one-out', 'after the grid, also run the folds of each combination')
    .addOption(holdOutOption())
    .option(
      '--evaluate <setting=value>',
      'at the end, evaluate the model of each run of the grid with this setting; repeatable',
      collectValues,
      [],
    )
    .option(
      '--budget <b>',
      "required in a private study: each site's privacy budget (total epsilon) for all runs",
      decimalNumber,
    )
    .option(
      '--epsilon <e>',
      "maximum epsilon that one run may spend at a site (default: the run's)",
      decimalNumber,
    )
    .addOption(minCountOption())
    .option(
      '--trainer-timeout <s>',
      'restart a script that does not answer within this many seconds',
      wholeNumber,
    )
    .option('--outside-proof', 'also accept runs that no proof covers under f attackers', false)
    .option('--out <dir>', "new directory for the sites' folders (default: .medoid/rehearsal/run-1, ...)")
    .option('--no-page', 'do not serve the dashboard')
    .addHelpText(
      'after',
      examples(
        `medoid study rehearse study.yaml --code code --trainer '${exampleTrainer()}' --set 'config.lr=[0.01, 0.1]' --leave-one-out`,
      ),
    )
    .action(async (file: string, flags: Omit<StudyRehearseFlags, 'file'>) => {
      const { rehearseStudy } = await import('./rehearse.ts')
      setGraceMs(60_000)
      await rehearseStudy({ ...flags, file }, print, signal)
    })
}
