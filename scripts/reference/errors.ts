/** The lists of ERRORS.md. Each code's meaning is the doc comment above its message. */
import { globSync } from 'node:fs'
import { type FaultKind, verdictOf } from '../../src/messaging/fault.ts'
import { type ConnectionRefusal, refusalVerdicts } from '../../src/peer/errors.ts'
import { CodedError } from '../../src/util/coded-error.ts'
import { exitCodeOf, exitCodes } from '../../src/util/terminal/exit-codes.ts'
import { type DocComment, inClone, memberComments, readSource } from './doc-comments.ts'
import { code, definitions, table } from './table.ts'

/** The page's sections, with the first words of their codes. */
const prefixesBySection: Readonly<Record<string, readonly string[]>> = {
  'Command line': ['COMMAND', 'CONFORMANCE', 'TRACKER'],
  Attacks: ['ATTACK'],
  'Swarm file': ['SWARM'],
  Studies: ['STUDY'],
  'Scenarios and the simulator': ['SCENARIO', 'SIM'],
  'Guard and agreement': ['AGREEMENT', 'MESH'],
  Daemon: ['DAEMON', 'MACHINE'],
  Findings: ['FINDING'],
  'Keys and admission': ['PEER'],
  'The record': ['RECORD'],
  Data: ['DATA'],
  'Model and training': ['MODEL'],
  'The TypeScript client': ['CLIENT'],
  Privacy: ['PRIVACY'],
  Rules: ['GAR'],
  'Threads and streams': ['AGGREGATOR'],
}

/** A comment begins with this if its code never stops the program. */
const warningMark = 'Warning: '

const prefixOf = (name: string) => name.split('_', 1).join()

/** Returns the page's generated parts by their names. */
export function errorLists(): Record<string, string> {
  const { refusals = [], errors = [] } = Object.groupBy(errorComments(), ({ name }) =>
    name in refusalVerdicts ? 'refusals' : 'errors',
  )
  const faults = memberComments('src/messaging/fault.ts', 'faultKinds')
  return {
    'exit codes': exitCodeTable(errors.map(({ name }) => name)),
    errors: errorSections(errors),
    faults: verdictList(faults, (name) => verdictOf(name as FaultKind)),
    refusals: verdictList(refusals, (name) => refusalVerdicts[name as ConnectionRefusal['code']]),
  }
}

function errorComments(): DocComment[] {
  return globSync('src/**/*.ts', { cwd: inClone('') })
    .flatMap((path) =>
      Array.from(readSource(path).matchAll(/^export const (\w+Sentences)\b/gm), ([, owner = '']) =>
        memberComments(path, owner),
      ).flat(),
    )
    .sort(byName)
}

const byName = (a: DocComment, b: DocComment) => (a.name < b.name ? -1 : 1)

function errorSections(comments: readonly DocComment[]): string {
  const known = Object.values(prefixesBySection).flat()
  const stray = comments.find(({ name }) => !known.includes(prefixOf(name)))
  if (stray) throw new Error(`${stray.name} fits no section. Add its prefix to scripts/reference/errors.ts`)
  const list = (some: readonly DocComment[]) =>
    definitions(some.map(({ name, summary }) => [code(name), summary.replace(warningMark, '')]))
  return Object.entries(prefixesBySection)
    .flatMap(([heading, prefixes]) => {
      const { errors = [], warnings } = Object.groupBy(
        comments.filter(({ name }) => prefixes.includes(prefixOf(name))),
        ({ summary }) => (summary.startsWith(warningMark) ? 'warnings' : 'errors'),
      )
      return [`## ${heading}`, list(errors), ...(warnings ? ['Warnings:', list(warnings)] : [])]
    })
    .join('\n\n')
}

function verdictList(comments: readonly DocComment[], verdict: (name: string) => string): string {
  return definitions(
    comments.toSorted(byName).map(({ name, summary }) => [`${code(name)} (${verdict(name)})`, summary]),
  )
}

function exitCodeTable(names: readonly string[]): string {
  const patterns = [...Map.groupBy(names, prefixOf)].flatMap(([prefix, group]) => exitPatterns(prefix, group))
  const rows = memberComments('src/util/terminal/exit-codes.ts', 'exitCodes').map(({ name, summary }) => {
    const number = exitCodes[name as keyof typeof exitCodes]
    const errors = patterns.filter(({ exitCode }) => exitCode === number).map(({ pattern }) => code(pattern))
    return [`${number}`, code(name), summary, errors.join(', ')]
  })
  return table(['exit code', 'name', 'meaning', 'errors'], rows)
}

/** Returns a pattern such as `GAR_*` for a prefix's usual exit code, unless that is `failed`, and then the exceptions. */
function exitPatterns(prefix: string, names: readonly string[]): { pattern: string; exitCode: number }[] {
  const entry = (pattern: string) => ({
    pattern,
    exitCode: exitCodeOf(new CodedError({ code: pattern }, '')),
  })
  const usual = entry(`${prefix}_*`)
  const exceptions = names.map(entry).filter(({ exitCode }) => exitCode !== usual.exitCode)
  return usual.exitCode === exitCodes.failed ? exceptions : [usual, ...exceptions]
}
