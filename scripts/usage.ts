/** What the command line offers, as `medoid --help --all` prints it: for docs/reference/SETTINGS.md and the test that holds the docs to it. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { testedCli } from '../test/harness/medoid-process.ts'

export interface Option {
  /** `--data <dir>` */
  readonly flags: string
  /** `--data` */
  readonly name: string
  readonly about: string
}

export interface Command {
  /** Such as `init` or `study up`. Empty for `medoid` itself. */
  readonly name: string
  readonly about: string
  /** `init [options] <file>` */
  readonly usage: string
  readonly options: readonly Option[]
}

const run = promisify(execFile)

/** Every command with its options, `medoid` itself first; `help` is left out, commander brings it. */
export async function readUsage(cli = testedCli): Promise<readonly Command[]> {
  return commandsFrom(cli, [])
}

/** Returns the command with these words, and then its subcommands. */
async function commandsFrom(cli: string, words: readonly string[]): Promise<Command[]> {
  // The examples follow the language of the working directory's project.
  const cwd = join(import.meta.dirname, '..')
  const { stdout: help } = await run(process.execPath, [cli, ...words, '--help', '--all'], { cwd })
  const rows = /^Usage: .*\[command\]/.test(help) ? termsIn(help, 'Commands') : []
  const names = rows.map(({ term }) => term.split(' ', 1).join()).filter((name) => name !== 'help')
  const inner = await Promise.all(names.map((name) => commandsFrom(cli, [...words, name])))
  return [commandIn(words.join(' '), help), ...inner.flat()]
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
