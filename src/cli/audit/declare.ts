/** The options and the help of `medoid audit`. */
import type { Command } from 'commander'
import { backendOption, type CommandContext, decimalNumber, examples } from '../shared/declaration.ts'
import type { AuditFlags } from './audit.ts'

export function declareAudit(program: Command, { print, signal }: CommandContext): void {
  program
    .command('audit')
    .description(
      "try to refute a private swarm's epsilon on this machine; sends nothing and spends no privacy budget",
    )
    .requiredOption('--swarm <file>', 'the file of a private swarm')
    .option('--dataset <path>', 'your training data, unless the swarm trains on MNIST')
    .option('--epsilon <number>', "your own epsilon for a run, if it is below the swarm's", decimalNumber)
    .addOption(backendOption())
    .option('--json', 'print one line of JSON', false)
    .addHelpText(
      'after',
      examples('medoid audit --swarm swarm.yaml', 'medoid audit --swarm swarm.yaml --dataset patients.csv'),
    )
    .action(async (flags: AuditFlags) => {
      const { audit } = await import('./audit.ts')
      await audit(flags, { print, signal })
    })
}
