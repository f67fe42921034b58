/** The options and help texts of the commands that export what a state directory knows about a run. */
import { type Command, Option } from 'commander'
import { type CommandContext, examples, wholeNumber } from '../shared/declaration.ts'
import type { CurvesFlags, PackFlags } from './pack.ts'
import type { TrackFlags } from './track.ts'

export function declareSupport(program: Command, { print, signal }: CommandContext): void {
  const data = new Option(
    '--data <dir>',
    'state directory of the member (default: that of the latest run under .medoid)',
  )
  program
    .command('curves')
    .description("write a run's learning curves as CSV")
    .addOption(data)
    .option('--run <n>', "the run's number on the dashboard (default: the latest)", wholeNumber)
    .option('--out <file>', 'the CSV file (default: standard output)')
    .addHelpText('after', examples('medoid curves --out curves.csv'))
    .action(async (flags: CurvesFlags) => (await import('./pack.ts')).curves(flags, print))
  program
    .command('track')
    .description('copy the learning curves of a member or a study to TensorBoard or MLflow')
    .option('--tensorboard <dir>', 'the log directory of TensorBoard')
    .option('--mlflow <uri>', 'the tracking URI of MLflow: a server or a database')
    .option('--data <dir>', 'directory of the member or the study (default: the latest under .medoid)')
    .option('--follow', 'keep copying new points until Ctrl-C', false)
    .option('--keep-names', 'keep slashes and dots in the names of new curves, as in val/auc', false)
    .addHelpText(
      'after',
      examples(
        'medoid track --tensorboard logs --follow',
        'medoid track --mlflow sqlite:///mlflow.db --data /var/lib/medoid',
      ),
    )
    .action(async (flags: TrackFlags) => (await import('./track.ts')).track(flags, print, signal))
  program
    .command('pack')
    .description('pack log, status, settings and curves into a file to send, without keys, data or models')
    .addOption(data)
    .option('--out <file>', 'the ZIP file', 'medoid-support.zip')
    .option('--whole-log', "keep the log's lines that may quote data, such as the output of a script", false)
    .addHelpText('after', examples('medoid pack', 'medoid pack --data /var/lib/medoid --out site-a.zip'))
    .action(async (flags: PackFlags) => (await import('./pack.ts')).pack(flags, print))
}
