/** The arguments, options and help texts of the commands for data and models. An action loads its code only when it runs. */

import { type Command, Option } from 'commander'
import { engineChoices, lossChoices, tableFormatNames } from '../../settings/choices.ts'
import { type CommandContext, collectValues, examples, wholeNumber } from '../shared/declaration.ts'
import type { DataFlags } from './data.ts'
import type { ModelFlags } from './model.ts'
import type { TrainedFlags } from './open-trained.ts'
import type { PredictFlags } from './predict.ts'

export function declareData(program: Command, { print }: CommandContext): void {
  program
    .command('data')
    .description('check your own data: classes, missing values, unreadable files, duplicates')
    .argument('<path>', `a directory or file: ${tableFormatNames.join(', ')}, images, text, NumPy or IDX`)
    .option('--swarm <file>', 'check that the data fit the task of this swarm file')
    .option(
      '--set <setting=value>',
      "set one of the swarm file's data settings, such as target=income; repeatable",
      collectValues,
      [],
    )
    .option('--draft', "print a draft of the classes and columns that a private swarm's file must state")
    .option('--json', 'print JSON', false)
    .addHelpText(
      'after',
      examples(
        'medoid data patients.csv --set target=diagnosis',
        'medoid data scans --swarm swarm.yaml',
        'medoid data patients.csv --set target=diagnosis --draft > facts.yaml',
      ),
    )
    .action(async (path: string, flags: Omit<DataFlags, 'path'>) => {
      const { data } = await import('./data.ts')
      await data({ ...flags, path }, print)
    })
}

export function declareModel(program: Command, { print }: CommandContext): void {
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
      collectValues,
      [],
    )
    .option(
      '--freeze <pattern>',
      'do not train the parameters whose names match; repeatable',
      collectValues,
      [],
    )
    .addOption(
      new Option('--loss <loss>', 'loss function (default: the one that fits the output)').choices(
        lossChoices,
      ),
    )
    .option('--batch <n>', 'samples in a batch', wholeNumber, 32)
    .option(
      '--size <name=n>',
      'value for an input dimension that the ONNX file does not fix, such as length=64; repeatable',
      collectValues,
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
      const { inspect } = await import('./model.ts')
      await inspect(model, flags, print)
    })
}

/** Adds the arguments and options that `evaluate` and `predict` share. */
const withTrainedModel = (command: Command) =>
  command
    .argument('<model>', 'an ONNX file, or the state directory of a member')
    .argument('<data>', 'a file or directory with samples; medoid data --help lists the formats')
    .option(
      '--set <setting=value>',
      'a data setting, such as target=income, instead of the one in the model file; repeatable',
      collectValues,
      [],
    )
    .option('--batch <n>', 'samples in a batch', wholeNumber, 64)
    .option('--own', "use the member's personalised model in the state directory instead of the global model")
    .option('--no-calibration', "do not add the member's log class frequencies to the outputs")

export function declareEvaluate(program: Command, { print, signal }: CommandContext): void {
  withTrainedModel(program.command('evaluate'))
    .description('measure a trained model on labelled data, overall and by class')
    .option('--json', 'print one line of JSON', false)
    .addHelpText(
      'after',
      `${examples(
        'medoid evaluate .medoid/founder patients.csv',
        'medoid evaluate .medoid/founder patients.csv --own',
        "medoid evaluate own.onnx scans --set height=224 --set width=224 --set 'classes=[cat, dog]'",
      )}

If <data> has a separate test part, only this part is used. Otherwise all samples are used, so leave out training data.`,
    )
    .action(async (model: string, data: string, flags: Omit<TrainedFlags, 'model' | 'data'>) => {
      const { evaluate } = await import('./evaluate.ts')
      await evaluate({ ...flags, model, data }, print, signal)
    })
}

export function declarePredict(program: Command, { print, signal }: CommandContext): void {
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
      const { predict } = await import('./predict.ts')
      const warn = (line: string) => void process.stderr.write(`${line}\n`)
      await predict({ ...flags, model, data }, { print, warn, signal })
    })
}
