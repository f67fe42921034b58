/** The options and the help of `medoid verify`. */
import type { Command } from 'commander'
import { type CommandContext, examples, list } from '../shared/declaration.ts'
import type { VerifyFlags } from './verify.ts'

export function declareVerify(program: Command, { print }: CommandContext): void {
  program
    .command('verify')
    .description(
      "check the members' signed record of a run, and who vouches for a model; needs no network, and fails unless the verdict is Accepted",
    )
    .argument('<record>', 'record.json of any member')
    .argument('[model]', 'model.safetensors or model.onnx of any member; with batch normalisation, agreed.*')
    .option('--swarm-id <id>', 'refuse the record of another swarm')
    .option('--roster <digest>', 'refuse the record of another swarm, run or first roster')
    .option(
      '--signer <peers>',
      'refuse the model unless each of these keys vouches for it; peer ids, separated by commas; repeatable',
      list,
    )
    .option(
      '--card <file>',
      'write a model card in Markdown, with the metrics of the member that saved the record',
    )
    .option('--threshold <probability>', "for the card's pooled sensitivity and specificity (default: 0.5)")
    .option('--all', 'list every member of a swarm with more than 16')
    .option('--json', 'print one line of JSON', false)
    .addHelpText(
      'after',
      examples(
        'medoid verify record.json model.safetensors --signer ID1,ID2',
        'medoid verify record.json --card card.md',
      ),
    )
    .action(async (record: string, model: string | undefined, flags: VerifyFlags) => {
      const { verifyRecord } = await import('./verify.ts')
      await verifyRecord(record, model, flags, print)
    })
}
