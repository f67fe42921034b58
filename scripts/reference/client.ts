/** Writes TYPESCRIPT.md from the exports of `medoid/client`. Like doc-comments.ts, it relies on the formatter's layout. */
import { posix } from 'node:path'
import { readSource } from './doc-comments.ts'
import { code, definitions } from './table.ts'

interface Export {
  /** The name under which scripts import it. */
  readonly name: string
  /** From `function`, `const`, `interface` or `type` on, without a body or a value unless it is a type. */
  readonly declaration: string
  readonly comment: string
}

const entryPoint = 'src/client.ts'

/** A script meets these first. */
const firstNames = ['join', 'JoinOptions', 'Swarm', 'PrivateSwarm']

export function clientReference(): string {
  const rank = ({ name }: Export) =>
    firstNames.includes(name) ? firstNames.indexOf(name) : firstNames.length
  const all = readExports().sort((one, other) => rank(one) - rank(other))
  const constants = all.filter(({ declaration }) => declaration.startsWith('const '))
  const values = constants.map(({ declaration, comment }) => [code(declaration.slice(6)), comment] as const)

  const sections = all.filter((one) => !constants.includes(one)).map(sectionOf)
  return [...sections, `## Values\n\n${definitions(values)}`].join('\n\n')
}

function readExports(): Export[] {
  const statements = readSource(entryPoint).matchAll(/^export (?:type )?\{([^}]+)\} from '(.+)'/gm)
  return Array.from(statements).flatMap(([, list = '', module = '']) =>
    Array.from(list.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g), ([, own = '', name = own]) => {
      const { declaration, comment } = readDeclaration(posix.join(posix.dirname(entryPoint), module), own)
      return { name, declaration: declaration.replaceAll(own, name), comment }
    }),
  )
}

const docComment = String.raw`/\*\*((?:(?!\*/).)*)\*/\n`

function readDeclaration(path: string, name: string): Omit<Export, 'name'> {
  const forms = [
    String.raw`function ${name}\b.*?(?= \{\n|\n/\*\*|\nexport )`,
    `const ${name}: [^=]+(?= =)`,
    String.raw`interface ${name}\b.*?\n\}`,
    String.raw`type ${name}\b.*?(?=\n\n|\n$)`,
  ]
  const pattern = new RegExp(`${docComment}export (?:async )?(${forms.join('|')})`, 'gs')
  // A function has one match for each overload. The most general one is the last, and a reader needs it first.
  const matches = Array.from(readSource(path).matchAll(pattern)).reverse()
  if (matches.length === 0)
    throw new Error(`${path}: give ${name} a doc comment and a type. docs/reference shows them`)
  return {
    declaration: matches.map(([, , declaration]) => declaration).join('\n'),
    comment: matches.map(([, comment = '']) => markdownOf(comment)).join('\n\n'),
  }
}

function sectionOf({ name, declaration, comment }: Export): string {
  const heading = `## ${code(name)}`
  if (declaration.startsWith('interface ')) return [heading, comment, memberList(declaration)].join('\n\n')
  // A type's comment says the same as its declaration.
  if (declaration.startsWith('type ')) return [heading, comment].join('\n\n')
  return [heading, `\`\`\`ts\n${declaration}\n\`\`\``, comment].join('\n\n')
}

function memberList(declaration: string): string {
  const members = declaration.matchAll(new RegExp(`(?<=\\n)(?:  ${docComment})?  (\\S[^\\n]*)`, 'gs'))
  return Array.from(members, ([, comment, member = '']) => {
    const signature = code(member.replace(/^readonly | \| undefined$/g, ''))
    return comment === undefined ? `- ${signature}` : `- ${signature}: ${asNestedText(markdownOf(comment))}`
  }).join('\n')
}

const oneLine = (text: string) => text.trim().replace(/\s+/g, ' ')

/** Puts the text on one line, and each item of a list on its own. */
const withListItems = (text: string) =>
  text
    .split(/\n(?=- )/)
    .map(oneLine)
    .join('\n')

const asNestedText = (text: string) => withListItems(text).replaceAll('\n', '\n  ')

function markdownOf(comment: string): string {
  const [text = '', ...tags] = comment.replace(/^ *\* ?/gm, '').split(/(?<=\s)@(?=\w)/)
  const paragraphs = text.trim().split('\n\n').map(withListItems)
  const items = tags.map((tag) =>
    oneLine(tag)
      .replace(/^param (\w+)/, '- `$1`:')
      .replace(/^default (.*)/, 'Default: $1.')
      .replace(/^throws (.*)/, (_, codes: string) => `- Errors: ${codes.split(', ').map(code).join(', ')}`),
  )
  return [...paragraphs, items.join('\n')].join('\n\n').trim()
}
