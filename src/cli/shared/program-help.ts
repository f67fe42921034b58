/** The help of `medoid` itself: one screen with the main commands, or with `--all` every command. */
import { type AddHelpTextContext, type Command, Help } from 'commander'
import { wantsAll } from './short-help.ts'

export const programDescription =
  'Peer-to-peer federated learning with Byzantine-robust aggregation, over libp2p. Sites train one model without a server, and each keeps its data.'

const mainCommands = {
  init: 'write the settings of a new swarm to a file',
  rehearse: 'try that swarm on this machine, with your data or script',
  doctor: "check this site's data, script and network before a run",
  up: 'found or join a swarm, and train until the model is done',
  status: 'show how a run is going, or its results',
  simulate: 'compare rules and attacks over many runs',
}

const examples = `Examples:
  medoid demo
  medoid init swarm.yaml --learn mda
  medoid up --swarm swarm.yaml
  medoid up --join MULTIADDR --attack ./reverse.ts
  medoid simulate scenario.yaml
  medoid rehearse --swarm own.yaml --trainer 'node train.ts'`

const reference = `Terms:
  member           one running medoid (a client) in a swarm; its peer id is the public name of its key
  swarm file       the settings of a swarm; its founder creates it with medoid init
  state directory  a member's key, membership and model (--data); training data go to --dataset
  rule             the aggregation rule: it combines the members' updates, and limits the effect of attackers
  n, f             the number of members, and how many of them may fail or attack
  round            members train locally, then aggregate their updates; settings and JSON fields call it a step
  proven           n is large enough for f, by a mathematical proof for these settings

Exit codes:
  0    done
  1    an error occurred during the run
  2    an option, a file or a setting is wrong
  3    the swarm was refused: nothing is proven for its settings (see --outside-proof)
  130  stopped by Ctrl-C
  141  the program that read the output ended`

/** Replaces `Help.formatHelp`. Subcommands inherit it, and keep the usual format. */
export function formatProgramHelp(command: Command, help: Help): string {
  if (command.parent !== null || wantsAll(command)) return Help.prototype.formatHelp.call(help, command, help)
  return [
    `Usage: ${help.commandUsage(command)}`,
    '',
    help.boxWrap(programDescription, help.helpWidth ?? 80),
    '',
    'Main commands:',
    ...Object.entries(mainCommands).map(([name, about]) => `  ${name.padEnd(10)}${about}`),
    '',
  ].join('\n')
}

export function endOfProgramHelp({ command }: AddHelpTextContext): string {
  return `\n${examples}\n\n${wantsAll(command) ? reference : 'All commands, terms and exit codes: medoid --help --all'}`
}
