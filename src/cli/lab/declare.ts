/** The arguments, options and help texts of the commands for research. An action loads its code only when it runs. */

import { type Command, Option } from 'commander'
import type { CompareFlags } from '../../lab/sweeps/compare.ts'
import type { SimulateFlags } from '../../lab/sweeps/simulate.ts'
import { gradientChoices, kernelChoices } from '../../settings/choices.ts'
import {
  type CommandContext,
  collectValues,
  examples,
  kernelsOption,
  list,
  wholeNumber,
} from '../shared/declaration.ts'
import type { AggregateFlags } from './aggregate.ts'
import type { BreakFlags } from './break.ts'
import type { ConformanceFlags } from './conformance.ts'

export function declareAggregate(program: Command, { print }: CommandContext): void {
  program
    .command('aggregate')
    .description('combine vectors into one with an aggregation rule, such as the median')
    .argument('[file]', 'vectors as JSON, such as [[1, 2], [3, 4]], or as .npy (default: standard input)')
    .requiredOption(
      '--rule <rule>',
      'a rule such as median, a pipeline such as "nnm>trmean", or a file that exports a rule; see docs/reference/RULES.md',
    )
    .requiredOption('--f <f>', 'how many of the vectors may come from attackers', wholeNumber)
    .option('--param <name=value>', 'a parameter of the rule; repeatable', collectValues, [])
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
      const { aggregateVectors } = await import('./aggregate.ts')
      await aggregateVectors(file, flags, { stdin: process.stdin, print })
    })
}

/** The options of the conformance command. `--backend` is an alias of `--kernels`. */
type ConformanceChoice = ConformanceFlags & { readonly backend?: ConformanceFlags['kernels'] }

export function declareConformance(program: Command, { screen, signal, setExitCode }: CommandContext): void {
  program
    .command('conformance')
    .description('compare rules, attacks and gradients with the results of published implementations')
    .argument('<dir>', 'a directory of test cases, such as test/fixtures/vectors')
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
      examples(
        'medoid conformance test/fixtures/vectors',
        'medoid conformance test/fixtures/vectors/gradients',
      ),
    )
    .action(async (directory: string, { backend, ...flags }: ConformanceChoice) => {
      const { conformance } = await import('./conformance.ts')
      setExitCode(
        await conformance(directory, { ...flags, kernels: backend ?? flags.kernels }, { screen, signal }),
      )
    })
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
    "directory for results, tables, plots and scripts' logs; runs with a result there are not repeated",
  ),
  rerun: new Option(
    '--rerun',
    'repeat runs that have a result in --out; the old results move to replaced.jsonl',
  ),
  saveModels: new Option('--save-models', 'save the final model of each run with a trainer in --out'),
  jobs: new Option(
    '--jobs <n>',
    'parallel processes (default: one for each CPU core, or fewer if scripts need the cores or the memory)',
  ).argParser(wholeNumber),
  trainerTimeout: new Option(
    '--trainer-timeout <s>',
    'fail a run whose script does not answer within this many seconds (default: 600); its start gets at least 60',
  ).argParser(wholeNumber),
  shard: new Option(
    '--shard <k/n>',
    'split the runs into n parts and run only part k, such as 3/20; results go to runs.jsonl in --out',
  ),
}

export function declareSimulate(program: Command, { screen, signal }: CommandContext): void {
  program
    .command('simulate')
    .description(
      'simulate the swarms and attacks of a scenario file, and show the results as tables and plots',
    )
    .argument('<file>', 'scenario file (.ts, .js or .yaml); see docs/guides/simulate.md')
    .addOption(scenarioOptions.seed)
    .addOption(scenarioOptions.arm)
    .addOption(scenarioOptions.out)
    .addOption(scenarioOptions.rerun)
    .addOption(scenarioOptions.saveModels)
    .option('--json <file>', 'write the final table to this JSON file')
    .addOption(scenarioOptions.jobs)
    .addOption(scenarioOptions.shard)
    .addOption(scenarioOptions.trainerTimeout)
    .option('--no-page', 'do not serve the dashboard')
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
      const { simulateFile } = await import('../../lab/sweeps/simulate.ts')
      await simulateFile({ ...flags, file }, { screen, signal })
    })
}

export function declareCompare(program: Command, { screen, signal }: CommandContext): void {
  program
    .command('compare')
    .description('simulate a scenario file, and compare its protocols by accuracy under attack and by cost')
    .argument('<file>', 'scenario file (.ts, .js or .yaml); see docs/guides/simulate.md')
    .addOption(scenarioOptions.seed)
    .addOption(scenarioOptions.arm)
    .addOption(scenarioOptions.out)
    .addOption(scenarioOptions.rerun)
    .addOption(scenarioOptions.saveModels)
    .option('--json <file>', 'write the comparison to this JSON file')
    .addOption(scenarioOptions.jobs)
    .addOption(scenarioOptions.shard)
    .addOption(scenarioOptions.trainerTimeout)
    .option('--no-page', 'do not serve the dashboard')
    .addHelpText('after', examples('medoid compare examples/compare-all.ts --out results'))
    .action(async (file: string, flags: Omit<CompareFlags, 'file'>) => {
      const { compare } = await import('../../lab/sweeps/compare.ts')
      await compare({ ...flags, file }, { screen, signal })
    })
}

export function declareBreak(program: Command, { screen, signal }: CommandContext): void {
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
    .option('--steps <steps>', 'training rounds', wholeNumber, 40)
    .option('--seed <seed>', 'random seed of the simulation', wholeNumber, 1)
    .option('--json <file>', 'write the result to this JSON file')
    .addHelpText(
      'after',
      examples(
        "medoid break --rule 'lenient>clamp'",
        'medoid break --rule median --members 11 --f 5',
        'medoid break --rule krum --attack ipm,alie',
      ),
    )
    .action(async (flags: BreakFlags) => {
      const { breakRule } = await import('./break.ts')
      await breakRule(flags, { screen, signal })
    })
}
