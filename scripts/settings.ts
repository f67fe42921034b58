/**
 * Writes docs/reference and the tables of some other pages from the code that they describe: `npx node scripts/settings.ts`.
 * Only the text outside a page's marks is written by hand. test/repository/docs.test.ts fails while a page is outdated.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { attackTable } from '../src/attack/attack-table.ts'
import { protocolTable } from '../src/protocols/protocol-table.ts'
import type { ParameterSet } from '../src/util/parameter.ts'
import { costHead, costRows } from './cost-table.ts'
import { clientReference } from './reference/client.ts'
import { commandsText } from './reference/commands.ts'
import { fromReference, inClone } from './reference/doc-comments.ts'
import { errorLists } from './reference/errors.ts'
import { stateFileList, studyFileList } from './reference/files.ts'
import { limitTables } from './reference/limits.ts'
import { ruleTables } from './reference/rules.ts'
import { scenarioList, setByMedoidSentence, swarmList } from './reference/setting-tables.ts'
import { bareRanges, code, definitions, table } from './reference/table.ts'
import { variableList } from './reference/variables.ts'
import { type Command, readUsage } from './usage.ts'

/** Returns each page's path from the root, and its text with every table as the code has it now. */
export function renewedPages(usage: readonly Command[]): [path: string, text: string][] {
  const tablesByPage = {
    'docs/reference/SETTINGS.md': {
      swarm: swarmList(),
      'set by medoid': setByMedoidSentence(),
      scenario: scenarioList(),
      protocols: protocolList(),
      attacks: attackList(),
    },
    'docs/reference/CLI.md': { commands: commandsText(usage), variables: variableList() },
    'docs/reference/FILES.md': { files: stateFileList(), study: studyFileList() },
    'docs/reference/ERRORS.md': errorLists(),
    'docs/reference/LIMITS.md': { limits: limitTables() },
    'docs/reference/RULES.md': ruleTables(),
    'docs/reference/TYPESCRIPT.md': { client: clientReference() },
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

function between(text: string, start: string, end: string, content: string): string {
  const [from, to] = [text.indexOf(start), text.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`the page has no ${start} before ${end}`)
  return `${text.slice(0, from + start.length)}\n\n${content}\n\n${text.slice(to)}`
}

function attackList(): string {
  return definitions(
    Object.entries(attackTable).map(([name, { about }]) => {
      const parameters = parametersCell(attackTable, name)
      return [code(name), parameters === '' ? `${about}.` : `${about}. Parameters: ${parameters}.`]
    }),
  )
}

/** The folders of the protocols that are not in src/protocols/papers. */
const protocolFolders: Readonly<Record<string, string>> = {
  learn: 'src/agreement',
  'local-steps': 'src/protocols/local-steps',
}

/** A protocol's page describes it. */
function protocolList(): string {
  return definitions(
    Object.entries(protocolTable).map(([name, { page = name }]) => {
      const folder = protocolFolders[page] ?? `src/protocols/papers/${page}`
      const link = `[${code(name)}](${fromReference(`${folder}/README.md`)})`
      return [link, parametersCell(protocolTable, name) || 'no parameters']
    }),
  )
}

/** A row refers to an earlier one whose long list it repeats or extends. */
function parametersCell(rows: Readonly<Record<string, { parameters: ParameterSet }>>, name: string): string {
  const entriesOf = (row: string) => parameterEntries(rows[row]?.parameters ?? {})
  const own = entriesOf(name)
  const names = Object.keys(rows)
  const earlier = names.slice(0, names.indexOf(name)).find((other) => {
    const entries = entriesOf(other)
    return entries.length >= 4 && entries.every((entry) => own.includes(entry))
  })
  if (earlier === undefined) return own.join(', ')

  const further = own.filter((entry) => !entriesOf(earlier).includes(entry))
  return [`those of ${code(earlier)}`, ...further].join(', ')
}

/** The page says once that a parameter without a remark takes any number. */
function parameterEntries(parameters: ParameterSet): string[] {
  return Object.entries(parameters).map(([name, { default: byDefault, allowed }]) => {
    const remark = allowed === 'a number' ? '' : ` (${bareRanges(allowed)})`
    return code(`${name}=${byDefault}`) + remark
  })
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [path, text] of renewedPages(await readUsage())) writeFileSync(inClone(path), text)
  const pythonPage = execFileSync('python3', ['scripts/python_reference.py'], { cwd: inClone('') })
  writeFileSync(inClone('docs/reference/PYTHON.md'), pythonPage)
}
