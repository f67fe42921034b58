/**
 * Writes the tables of docs/reference/SETTINGS.md, CLI.md, FILES.md and docs/guides/large-models.md from the code that they describe: `npx node scripts/settings.ts`. What stands between
 * them is written by hand. test/repository/docs.test.ts fails while the page differs from what this would write.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { attackTable } from '../src/attack/attack-table.ts'
import { protocolTable } from '../src/protocols/protocol-table.ts'
import { type StateFile, stateFiles } from '../src/state/state-files.ts'
import type { ParameterSet } from '../src/util/parameter.ts'
import { costHead, costRows } from './cost-table.ts'
import { editionLists } from './edition-lists.ts'
import { commandsText } from './reference/commands.ts'
import { scenarioTable, setByMedoidTable, swarmTable } from './reference/setting-tables.ts'
import { bareRanges, code, table } from './reference/table.ts'
import { type Command, readUsage } from './usage.ts'

/** Returns each page's path from the root, and its text with every table as the code has it now. */
export function renewedPages(usage: readonly Command[]): [path: string, text: string][] {
  const tablesByPage = {
    'docs/reference/SETTINGS.md': {
      swarm: swarmTable(),
      'set by medoid': setByMedoidTable(),
      scenario: scenarioTable(),
      protocols: protocolsTable(),
      attacks: attacksTable(),
    },
    'docs/reference/CLI.md': { commands: commandsText(usage) },
    'docs/reference/FILES.md': { files: stateFilesTable() },
    'docs/upgrading.md': { editions: editionLists() },
    'docs/guides/large-models.md': { cost: table(costHead, costRows()) },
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
  const rows = Object.entries<StateFile>(stateFiles).map(([name, { about }]) => [code(name), about])
  return table(['file', 'content'], rows)
}

function between(text: string, start: string, end: string, content: string): string {
  const [from, to] = [text.indexOf(start), text.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`the page has no ${start} before ${end}`)
  return `${text.slice(0, from + start.length)}\n\n${content}\n\n${text.slice(to)}`
}

function attacksTable(): string {
  const rows = Object.entries(attackTable).map(([name, { about }]) => [
    code(name),
    about,
    parametersCell(attackTable, name),
  ])
  return table(['attack', 'what it does', 'parameters, their defaults and what is allowed'], rows)
}

/** A protocol's page describes it. */
function protocolsTable(): string {
  const rows = Object.entries(protocolTable).map(([name, { page = name }]) => [
    `[${code(name)}](protocols/${page}.md)`,
    parametersCell(protocolTable, name),
  ])
  return table(['protocol', 'parameters, their defaults and what is allowed'], rows)
}

/** A row refers to an earlier one that has the same long list. */
function parametersCell(rows: Readonly<Record<string, { parameters: ParameterSet }>>, name: string): string {
  const textOf = (row: string) => parametersText(rows[row]?.parameters ?? {})
  const text = textOf(name)
  const first = Object.keys(rows).find((other) => textOf(other) === text) ?? name
  return first === name || text.length < 80 ? text : `as for ${code(first)}`
}

/** The page says once that a parameter without a remark takes any number. */
function parametersText(parameters: ParameterSet): string {
  return Object.entries(parameters)
    .map(([name, { default: byDefault, allowed }]) => {
      const remark = allowed === 'a number' ? '' : ` (${bareRanges(allowed)})`
      return code(`${name}=${byDefault}`) + remark
    })
    .join(', ')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [path, text] of renewedPages(await readUsage())) writeFileSync(inClone(path), text)
}
