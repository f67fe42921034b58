/** What the command line offers, as `medoid --help` prints it: for docs/reference/SETTINGS.md and the test that holds the docs to it. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { testedCli } from '../test/medoid-process.ts'

export interface Option {
  /** `--data <dir>` */
  readonly flags: string
  /** `--data` */
  readonly name: string
  readonly about: string
}

export interface Command {
  /** Empty for `medoid` itself. */
  readonly name: string
  readonly about: string
  /** `init [options] <file>` */
  readonly usage: string
  readonly options: readonly Option[]
}

const run = promisify(execFile)

/** Every command with its options, `medoid` itself first; `help` is left out, commander brings it. */
export async function readUsage(cli = testedCli): Promise<readonly Command[]> {
  const program = await helpOf(cli, '')
  const names = termsIn(program, 'Commands').map(({ term }) => term.split(' ', 1).join())
  const commands = await Promise.all(
    names.filter((name) => name !== 'help').map(async (name) => commandIn(name, await helpOf(cli, name))),
  )
  return [commandIn('', program), ...commands]
}

async function helpOf(cli: string, command: string): Promise<string> {
  const { stdout } = await run(process.execPath, [cli, ...(command === '' ? [] : [command]), '--help'])
  return stdout
}

function commandIn(name: string, help: string): Command {
  const [usage = '', about = ''] = help.split(/\n\s*\n/)
  return {
    name,
    about: about.replaceAll('\n', ' '),
    usage: usage.replace('Usage: medoid ', ''),
    options: termsIn(help, 'Options').map(({ term, about }) => ({
      flags: term,
      name: /--[\w-]+/.exec(term)?.[0] ?? term,
      about,
    })),
  }
}

/** The rows under all headings that have this word: a term, two spaces or more, and what it means, perhaps over several lines. */
function termsIn(help: string, word: string): { readonly term: string; readonly about: string }[] {
  const sections = help.matchAll(new RegExp(`^(?=\\S).*\\b${word}\\b.*:\\n((?: .*\\n)+)`, 'gim'))
  const rows = Array.from(sections, ([, body]) => body).join('')
  const joined = rows.trimEnd().replace(/\n {4,}/g, ' ')
  return joined.split('\n').map((row) => {
    const [term = '', ...about] = row.trim().split(/ {2,}/)
    return { term, about: about.join(' ') }
  })
}
