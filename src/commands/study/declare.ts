/** The arguments, options and help texts of `medoid study`. An action loads its code only when it runs. */
import { type Command, Option } from 'commander'
import { logFormats } from '../../util/log.ts'
import { studyDirectory } from '../shared/choices.ts'
import {
  type CommandContext,
  collectValues,
  decimalNumber,
  examples,
  wholeNumber,
} from '../shared/declaration.ts'
import type { StudyAddFlags } from './queue.ts'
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
      "command that starts the script within that folder, such as 'python train.py'",
    )
    .option('--dataset <path>', "file or directory with this site's training data")
    .addOption(dataOption())
    .option('--join <multiaddr>', "at all sites but the founder: the founder's address")
    .option(
      '--listen <multiaddr>',
      'address to listen on; repeatable; the founder needs a fixed port',
      collectValues,
      [],
    )
    .option(
      '--announce <multiaddr>',
      'public address, if it differs from --listen; repeatable',
      collectValues,
      [],
    )
    .option('--dial-only', 'make only outgoing connections')
    .option(
      '--certificate <file>',
      'PEM file with a certificate and its key, for a --listen address with /tls/ws',
    )
    .option('--publish-metrics', "tell the other sites each run's metrics on this site's test data")
    .option(
      '--new-code',
      'freeze the folder of --code again, for the runs that this site has not accepted yet',
    )
    .option(
      '--disk <gb>',
      'the most gigabytes that the study may store here (default: study.diskGB)',
      decimalNumber,
    )
    .option(
      '--budget <b>',
      'needed in a private study: the most that all runs on these data may cost',
      decimalNumber,
    )
    .option(
      '--epsilon <e>',
      "the most that one run may cost your records (default: the run's)",
      decimalNumber,
    )
    .option(
      '--ledger <file>',
      'file that records what these data have spent (default: found by the path of --dataset)',
    )
    .option(
      '--trainer-timeout <s>',
      'restart the script if it does not answer within this many seconds',
      wholeNumber,
    )
    .option('--gpu <n>', 'train on the NVIDIA GPU with this number in nvidia-smi', wholeNumber)
    .option(
      '--threads <n>',
      'threads that train and aggregate (default: one for each processor)',
      wholeNumber,
    )
    .option('--outside-proof', 'also accept runs that no proof covers under f attackers', false)
    .addOption(
      new Option('--log <format>', 'format of the log, which goes to stderr')
        .choices(logFormats)
        .default('text'),
    )
    .addHelpText(
      'after',
      examples(
        "medoid study up study.yaml --code code --trainer 'python train.py' --listen /ip4/0.0.0.0/tcp/4001",
        "medoid study up study.yaml --code code --trainer 'python train.py' --join /dns4/example.org/tcp/4001 --dial-only",
      ),
    )
    .action(async (file: string, flags: Omit<StudyUpFlags, 'file'>) => {
      const { studyUp, studyGraceMs } = await import('./up.ts')
      outliveOutput()
      setGraceMs(studyGraceMs)
      await studyUp({ ...flags, file }, print, signal)
    })
}

/** Adds the options that say which runs to queue. */
const withBatchOptions = (command: Command) =>
  command
    .option(
      '--set <setting=value>',
      'a value of a setting under study.vary, or a list of values; repeatable; each combination is one run',
      collectValues,
      [],
    )
    .option('--leave-one-out', 'queue one run for each site, in which that site only evaluates')

function declareQueue(study: Command, { print }: CommandContext): void {
  withBatchOptions(study.command('add').description('at the founder: queue one run, or a grid of runs'))
    .option('--from <run>', 'start from the final model of the run with this number', wholeNumber)
    .addOption(dataOption())
    .addHelpText(
      'after',
      examples(
        "medoid study add --set 'config.lr=[0.01, 0.1]' --set 'config.net=[small, large]'",
        'medoid study add --from 3 --set config.lr=0.001',
        'medoid study add --leave-one-out',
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
