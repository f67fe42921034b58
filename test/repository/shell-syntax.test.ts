/** The commands that users paste, from the manual or from medoid's output, mean the same in bash and in zsh. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { nextAfterDemo } from '../../src/lab/rehearsal/next-commands.ts'
import { quoteWord } from '../../src/util/shell-command.ts'
import { inlineCode, pages, root } from '../harness/markdown.ts'

/** What an unconfigured interactive zsh, the default shell of macOS, does with text outside quotes. */
const hazards: Readonly<Record<string, RegExp>> = {
  'passes a comment on as arguments': /(?:^|\s)#/,
  'refuses a pattern that matches no file': /\S\[|\[\S|\?|=\S*\*/,
  'replaces =name by the path of a program': /\s=\w/,
  'expands the history': /!\w/,
  'reads a modifier after the variable': /\$\w+:[a-z]/,
  'expands the braces, as bash does': /=\{/,
  "redirects at a rule's >, as bash does": /[a-z]>[a-z]/,
}

function hazardsIn(command: string): string[] {
  const unquoted = command.replace(/'[^']*'|"[^"]*"/g, 'QUOTED')
  return Object.entries(hazards).flatMap(([effect, pattern]) =>
    pattern.test(unquoted) ? `zsh ${effect}: ${command}` : [],
  )
}

const hazardsAt = (path: string, commands: readonly string[]): string[] =>
  commands.flatMap(hazardsIn).map((hazard) => `${path}: ${hazard}`)

const manual = pages.filter(({ path }) => !path.startsWith('test/releases/'))

test('each hazard is found, and quoting removes it', () => {
  for (const word of ['#', 'a=[1]', 'medoid[torch]', 'a=*b', '=a', '!a', '$A:h', 'a={b,c}', 'nnm>mda']) {
    assert.equal(hazardsIn(`medoid ${word}`).length, 1, word)
    assert.deepEqual(hazardsIn(`medoid ${quoteWord(word)}`), [])
  }
})

test('all shell blocks can be pasted into zsh', () => {
  const found = manual.flatMap(({ path, text }) => {
    const blocks = text.matchAll(/^[ >]*```(?:sh|bash|zsh|shell|console)\n(.*?)^[ >]*```/gms)
    const lines = [...blocks].flatMap(([, code = '']) => code.split('\n'))
    return hazardsAt(path, lines)
  })
  assert.deepEqual(found, [])
})

test('so can the commands and options within sentences', () => {
  const found = manual.flatMap(({ path, text }) => {
    // The headings of the reference show optional arguments in brackets.
    const quoted = inlineCode({ text: text.replace(/^#.*/gm, '') })
    const commands = quoted.filter((code) => /^(?:npm|npx|node|medoid|pip|uv|--[\w-]+) /.test(code))
    return hazardsAt(path, commands)
  })
  assert.deepEqual(found, [])
})

test('so can the commands and options in help texts and messages', () => {
  // A string or a line that is one command, or else an option's value within a sentence.
  const suggested = [
    /(?<=^ *(['"]))medoid .*(?=\1,$)/gm,
    /^ +medoid [a-z][^`\n]*/gm,
    /(?:--(?:set|vary|attack|rule|model-rule)|pip install) [\w.][^\s`'"$]*/g,
  ]
  const found = globSync(['src/**/*.ts', 'python/medoid/**/*.py'], { cwd: root }).flatMap((path) => {
    const code = readFileSync(join(root, path), 'utf8').replace(/^ *(?:\/?\*|\/\/).*/gm, '')
    const commands = suggested.flatMap((pattern) => code.match(pattern) ?? [])
    return hazardsAt(path, commands)
  })
  assert.deepEqual(found, [])
})

test('so can the commands at the end of a rehearsal', () => {
  assert.deepEqual(nextAfterDemo('median').flatMap(hazardsIn), [])
})
