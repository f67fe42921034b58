/**
 * Reads doc comments from the sources. It relies on the formatter's layout: a declaration begins at the margin and ends
 * with a closing bracket there, and its members are indented by two spaces.
 */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

export interface DocComment {
  /** The name of the constant or member that the comment stands above. */
  readonly name: string
  /** The first paragraph, on one line. The reference shows only this, so further paragraphs may go into detail. */
  readonly summary: string
  /** The text of each `@param` tag, by the parameter's name. */
  readonly parameters: ReadonlyMap<string, string>
}

export const inClone = (path: string): URL => new URL(`../../${path}`, import.meta.url)

export const readSource = (path: string): string => readFileSync(inClone(path), 'utf8')

/** Returns the comment of a constant. It throws if there is none. */
export function constantComment(path: string, name: string): DocComment {
  const lines = readSource(path).split('\n')
  return commentAbove(path, lines, declarationLine(path, lines, name), name)
}

/**
 * Returns the comments of an interface's or an object's members, in their order. It throws if a member has none.
 *
 * @param only the members to read, if not all
 */
export function memberComments(path: string, owner: string, only?: readonly string[]): DocComment[] {
  const lines = readSource(path).split('\n')
  const start = declarationLine(path, lines, owner)
  const end = lines.findIndex((line, i) => i > start && line.startsWith('}'))
  // A function's members are those of the object that it returns.
  const indent = lines[start]?.includes('function ') ? 4 : 2
  const member = new RegExp(`^ {${indent}}(?:readonly )?'?([\\w-]+)'?\\??:`)
  return lines.slice(start, end).flatMap((line, i) => {
    const name = member.exec(line)?.[1]
    const isWanted = name !== undefined && (only?.includes(name) ?? true)
    return isWanted ? [commentAbove(path, lines, start + i, name)] : []
  })
}

export const firstSentence = (text: string): string => text.replace(/(?<=\.) .*/, '')

/** Returns a link's target from docs/reference to a path from the root. */
export const fromReference = (path: string): string => posix.relative('docs/reference', path)

/** The sources name the targets of links by their paths from the root, which a test checks. */
export function withPageLinks(text: string): string {
  return text.replace(/(?<=\]\()[\w./-]+/g, fromReference)
}

function declarationLine(path: string, lines: readonly string[], name: string): number {
  const declaration = new RegExp(`^(?:export )?(?:const|interface|function) ${name}\\b`)
  const line = lines.findIndex((text) => declaration.test(text))
  if (line < 0) throw new Error(`${path} does not declare ${name}. Correct the name in scripts/reference`)
  return line
}

function commentAbove(path: string, lines: readonly string[], line: number, name: string): DocComment {
  const first = lines.findLastIndex((text, i) => i < line && text.trimStart().startsWith('/*'))
  const [, body = ''] = /^\s*\/\*\*(.*)\*\/$/s.exec(lines.slice(first, line).join('\n')) ?? []
  const [text = '', ...tags] = body.replace(/^ *\* ?/gm, '').split(/(?<=\s)@(?=\w)/)
  const summary = oneLine(text.trim().split('\n\n', 1).join())
  if (summary === '')
    throw new Error(
      `${path}:${line + 1}: write a doc comment above ${name}. docs/reference shows its first paragraph`,
    )
  const parameters = tags.flatMap((tag) => {
    const [, parameter, about = ''] = /^param (\S+) (.+)/s.exec(tag) ?? []
    return parameter === undefined ? [] : [[parameter, oneLine(about)] as const]
  })
  return { name, summary: withPageLinks(summary), parameters: new Map(parameters) }
}

const oneLine = (text: string) => text.trim().replace(/\s+/g, ' ')
