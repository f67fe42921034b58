/**
 * Writes the tables of docs/reference/SETTINGS.md, CLI.md, FILES.md and docs/guides/LARGE-MODELS.md from the code that they describe: `npx node scripts/settings.ts`. What stands between
 * them is written by hand. test/docs.test.ts fails while the page differs from what this would write.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { attackTable } from '../src/attack/attack-table.ts'
import { newSwarm } from '../src/commands/swarm/init.ts'
import { scenarioRows } from '../src/lab/scenario/scenario-schema.ts'
import { protocolTable } from '../src/protocols/protocol-table.ts'
import { type StateFile, stateFiles } from '../src/state/state-files.ts'
import { settingRows } from '../src/swarm/swarm-schema.ts'
import type { ParameterSet } from '../src/util/parameter.ts'
import type { SettingRow } from '../src/util/settings-table.ts'
import { costHead, costRows } from './cost-table.ts'
import { type Command, type Option, readUsage } from './usage.ts'

/** Returns each page's path from the root, and its text with every table as the code has it now. */
export function renewedPages(usage: readonly Command[]): [path: string, text: string][] {
  const tablesByPage = {
    'docs/reference/SETTINGS.md': {
      swarm: settingsTable(settingRows(), newSwarm([]).settings),
      scenario: settingsTable(differingRows(scenarioRows(), settingRows())),
      protocols: protocolsTable(),
      attacks: attacksTable(),
    },
    'docs/reference/CLI.md': { commands: commandsText(usage) },
    'docs/reference/FILES.md': { files: stateFilesTable() },
    'docs/guides/LARGE-MODELS.md': { cost: table(costHead, costRows()) },
  }
  return Object.entries(tablesByPage).map(([path, tables]) => [
    path,
    Object.entries<string>(tables).reduce(
      (text, [name, table]) => between(text, `<!-- ${name}: generated -->`, `<!-- ${name}: end -->`, table),
      readFileSync(inClone(path), 'utf8'),
    ),
  ])
}

const inClone = (path: string) => new URL(`../${path}`, import.meta.url)

function stateFilesTable(): string {
  const commands = { doctor: '`doctor`', rounds: '`--rounds`', from: '`--from`', rehearse: '`rehearse`' }
  const rows = Object.entries<StateFile>(stateFiles).map(([name, { about, copiedBy = [] }]) => [
    `\`${name}\``,
    about,
    copiedBy.map((copier) => commands[copier]).join(', '),
  ])
  return table(['file', 'content', 'copied by'], rows)
}

function between(text: string, start: string, end: string, content: string): string {
  const [from, to] = [text.indexOf(start), text.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`the page has no ${start} before ${end}`)
  return `${text.slice(0, from + start.length)}\n\n${content}\n\n${text.slice(to)}`
}

/**
 * Leaves out the settings that swarm files have just so, and the headings of sections that are then empty. A meaning
 * that both share is not repeated.
 */
function differingRows(rows: readonly SettingRow[], ofSwarms: readonly SettingRow[]): readonly SettingRow[] {
  const own = rows.filter((row) => !ofSwarms.some((other) => isDeepStrictEqual(row, other)))
  const isShared = (row: SettingRow) =>
    ofSwarms.some(({ path, about }) => path === row.path && about === row.about)
  return rows
    .filter((row) => own.some(({ path }) => path === row.path || path.startsWith(`${row.path}.`)))
    .map((row) => (isShared(row) ? { ...row, about: 'As in a swarm file.' } : row))
}

/** The page says once that a bare range allows only whole numbers. */
const bareRanges = (allowed: string) => allowed.replace(/a whole number from (?=-?\d+ to )/g, '')

/** @param written adds a column with these settings, where they differ from the default */
function settingsTable(settings: readonly SettingRow[], written?: object): string {
  const text = (value: unknown) => (value === undefined ? 'absent' : `\`${JSON.stringify(value)}\``)
  const rows = settings.map(({ path, about: meaning, since, allowed, fallback }) => {
    const about = since === undefined ? meaning : `${meaning} Since ${since}.`
    if (allowed === undefined) return [`**\`${path}\`**`, about, '', '', '']
    const value = path.split('.').reduce<unknown>((section, name) => Object(section)[name], written)
    return [
      `\`${path}\``,
      about,
      bareRanges(allowed),
      text(fallback),
      value === undefined || text(value) === text(fallback) ? '' : text(value),
    ]
  })
  const header = ['setting', 'meaning', 'allowed', 'default', ...(written ? ['`init` writes'] : [])]
  return table(
    header,
    rows.map((row) => row.slice(0, header.length)),
  )
}

function attacksTable(): string {
  const rows = Object.entries(attackTable).map(([name, { about, parameters }]) => [
    `\`${name}\``,
    about,
    parametersText(parameters),
  ])
  return table(['attack', 'what it does', 'parameters, their defaults and what is allowed'], rows)
}

function protocolsTable(): string {
  const rows = Object.entries(protocolTable).map(([name, { about, parameters, page = name }]) => [
    `[\`${name}\`](protocols/${page}.md)`,
    about,
    parametersText(parameters),
  ])
  return table(
    ['protocol', 'how members learn together', 'parameters, their defaults and what is allowed'],
    rows,
  )
}

function parametersText(parameters: ParameterSet): string {
  return Object.entries(parameters)
    .map(
      ([parameter, { default: byDefault, allowed }]) =>
        `\`${parameter}=${byDefault}\` (${bareRanges(allowed)})`,
    )
    .join(', ')
}

/** Describes each option once: under `up` if that has it, otherwise under the first command that does. */
function commandsText(commands: readonly Command[]): string {
  const listed = commands.map((command) => ({
    ...command,
    options: command.options.filter(({ name }) => name !== '--help' || command.name === ''),
  }))
  // An option that several commands have is described once: under `up`, or else under the first of them.
  const homes = [...listed.filter(({ name }) => name === 'up'), ...listed]
  const homeOf = (option: Option) =>
    homes.find(({ options }) => options.some((other) => isDeepStrictEqual(option, other)))?.name
  const flagsOf = ({ flags }: Option) => `\`${flags}\``
  return listed
    .flatMap(({ name, usage, about, options }) => {
      const byHome = Map.groupBy(options, homeOf)
      const rows = byHome.get(name)?.map((option) => [flagsOf(option), option.about])
      const references = [...byHome]
        .filter(([home]) => home !== name)
        .map(([home, shared]) => `As for \`${home}\`: ${shared.map(flagsOf).join(', ')}.`)
      return [
        `### \`medoid ${usage}\``,
        about,
        ...(rows ? [table(['option', 'meaning'], rows)] : []),
        ...references,
      ]
    })
    .join('\n\n')
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [line(head), `|${head.map(() => '---|').join('')}`, ...rows.map(line)].join('\n')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [path, text] of renewedPages(await readUsage())) writeFileSync(inClone(path), text)
}
