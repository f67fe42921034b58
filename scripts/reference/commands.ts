/** The commands of CLI.md. Each option is described once, and other commands refer to that description. */
import { isDeepStrictEqual } from 'node:util'
import type { Command, Option } from '../usage.ts'
import { code, table } from './table.ts'

/**
 * Options whose help has other words, but the same meaning and default as under another command. By command, and then
 * by the command that describes them.
 */
const sameOptions: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  rehearse: { up: ['--no-baseline', '--no-own'] },
  doctor: { up: ['--swarm-id', '--outside-proof'] },
  check: { up: ['--dataset', '--outside-proof'], key: ['--json'] },
  data: { key: ['--json'] },
  audit: { up: ['--dataset', '--epsilon'] },
  'study up': {
    up: [
      '--dataset',
      '--announce',
      '--dial-only',
      '--certificate',
      '--publish-metrics',
      '--publish-scores',
      '--epsilon',
      '--no-ledger',
      '--trainer-timeout',
      '--gpu',
      '--stream',
      '--no-stream',
      '--outside-proof',
    ],
  },
  'study list': { key: ['--json'] },
  'study members': { members: ['--outside-proof'] },
  'study rehearse': {
    'study up': ['--code', '--trainer', '--budget'],
    rehearse: ['--dataset', '--out'],
    up: ['--epsilon', '--trainer-timeout', '--outside-proof'],
  },
  compare: { simulate: ['--json'] },
  break: { simulate: ['--json'] },
}

/** Options of `up` that only undo the remembered option of the opposite name. */
const undoing = [
  '--no-publish-metrics',
  '--no-publish-scores',
  '--no-publish-own',
  '--calibration',
  '--own',
  '--page',
]

export function commandsText(usage: readonly Command[]): string {
  const commands = usage.map((command) => ({
    ...command,
    options: command.options.filter(({ name }) => name !== '--help' || command.name === ''),
  }))
  return commands.flatMap((command) => paragraphsOf(command, commands)).join('\n\n')
}

function paragraphsOf(command: Command, commands: readonly Command[]): string[] {
  const names = (options: readonly Option[]) => options.map(({ name }) => code(name)).join(', ')
  const byHome = Map.groupBy(command.options, (option) => homeOf(option, command, commands))
  const { described = [], opposites } = Object.groupBy(byHome.get(command.name) ?? [], ({ name }) =>
    command.name === 'up' && undoing.includes(name) ? 'opposites' : 'described',
  )
  const rows = described.map(({ flags, about }) => [code(flags), about])
  const references = [...byHome]
    .filter(([home]) => home !== command.name)
    .map(([home, options]) => `As for ${code(home)}: ${names(options)}.`)
  return [
    `### ${code(headingOf(command))}`,
    command.about,
    ...(rows.length > 0 ? [table(['option', 'meaning'], rows)] : []),
    ...(opposites ? [`These undo their opposites from an earlier start: ${names(opposites)}.`] : []),
    ...(references.length > 0 ? [references.join('\n')] : []),
  ]
}

/** Every command takes options, so the heading names only its arguments. */
export const headingOf = ({ usage }: Command) => `medoid ${usage}`.replace(' [options]', '')

/** Returns the command that describes the option: `up` if it has an equal one, and otherwise the first that does. */
function homeOf(option: Option, command: Command, commands: readonly Command[]): string {
  const listed = Object.entries(sameOptions[command.name] ?? {}).find(([, names]) =>
    names.includes(option.name),
  )
  if (listed) return listed[0]
  const homes = [...commands.filter(({ name }) => name === 'up'), ...commands]
  const home = homes.find(({ options }) => options.some((other) => isDeepStrictEqual(option, other)))
  return home?.name ?? command.name
}
