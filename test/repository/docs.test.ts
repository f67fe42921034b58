/** The documents say what the code does: no code, option, setting, folder or file is left out, and none is made up. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { test } from 'node:test'
import { headingOf } from '../../scripts/reference/commands.ts'
import { isSetByMedoid } from '../../scripts/reference/setting-tables.ts'
import { renewedPages } from '../../scripts/settings.ts'
import { readUsage } from '../../scripts/usage.ts'
import { parseAttack, splitAttacks } from '../../src/attack/parse-attack.ts'
import { parseRule } from '../../src/gar/pipeline.ts'
import { faultKinds } from '../../src/messaging/fault.ts'
import { refusalVerdicts } from '../../src/peer/errors.ts'
import { settingRows } from '../../src/settings/swarm-file/swarm-schema.ts'
import { CodedError } from '../../src/util/coded-error.ts'
import { isModulePath } from '../../src/util/module-file.ts'
import { exitCodeOf, exitCodes } from '../../src/util/terminal/exit-codes.ts'
import {
  anchorsIn,
  inlineCode,
  linksIn,
  pageOf,
  pages,
  root,
  section,
  shellCommands,
  tableRows,
} from '../harness/markdown.ts'
import { withPython } from '../unit/model/trainer/line-trainer.ts'

const errors = pageOf('docs/reference/ERRORS.md')
const unquoted = (cell: string) => cell.replaceAll('`', '')

const errorEntries = Array.from(
  errors.text.matchAll(/^- `([A-Z_]+)`(?: \((\w+)\))?: (.*)/gm),
  ([, code = '', verdict, meaning = '']) => ({ code, verdict, meaning }),
)

/** Every error code that has a message in the sources. */
async function errorCodes(): Promise<string[]> {
  const modules = globSync('src/**/*.ts', { cwd: root }).filter((file) =>
    /export const \w+Sentences\b/.test(readFileSync(join(root, file), 'utf8')),
  )
  const exported = await Promise.all(modules.map((file) => import(join(root, file)) as Promise<object>))
  return exported
    .flatMap((module) => Object.entries(module))
    .filter(([name]) => name.endsWith('Sentences'))
    .flatMap(([, sentences]) => Object.keys(sentences))
}

const codes = await errorCodes()
const usage = await readUsage()

test('docs/reference/ERRORS.md has one entry with a whole sentence for each error code and each fault', () => {
  assert.ok(codes.length > 50, `only ${codes.length} codes were found in src`)
  assert.deepEqual(errorEntries.map(({ code }) => code).sort(), [...codes, ...Object.keys(faultKinds)].sort())
  for (const { code, meaning } of errorEntries) assert.match(meaning, /\S \S.*\.$/, code)
})

test('every fault in docs/reference/ERRORS.md has its verdict', () => {
  const documented = errorEntries.flatMap(({ code, verdict }) => (verdict ? [[code, verdict]] : []))
  const faults = Object.entries(faultKinds).map(([kind, [verdict]]) => [kind, verdict])
  assert.deepEqual(Object.fromEntries(documented), { ...Object.fromEntries(faults), ...refusalVerdicts })
})

test('the exit codes are those of the program, and each error ends it with the one that ERRORS.md says', () => {
  const rows = tableRows(section(errors, 'Exit codes'))
  const documented = rows.map(([number, name = '']) => [unquoted(name), Number(number)])
  assert.deepEqual(Object.fromEntries(documented), exitCodes)
  const rowWith = (matches: (pattern: string) => boolean) =>
    rows.find(([, , , patterns = '']) => inlineCode({ text: patterns }).some(matches))
  for (const code of codes) {
    const row = rowWith((pattern) => pattern === code) ?? rowWith((pattern) => covers(pattern, code))
    const expected = row === undefined ? exitCodes.failed : Number(row[0])
    assert.equal(exitCodeOf(new CodedError({ code }, '')), expected, code)
  }
})

test('no document names a code that does not exist', () => {
  const known = [...codes, ...Object.keys(faultKinds)]
  const prefixes = new Set(known.map((code) => code.split('_', 1).join()))
  for (const page of pages)
    for (const code of inlineCode(page).filter((code) => /^[A-Z]+(?:_[A-Z]+)*(?:_\*)?$/.test(code)))
      if (prefixes.has(code.split('_', 1).join()) && code.includes('_'))
        assert.ok(
          known.some((one) => covers(code, one)),
          `${page.path}: ${code}`,
        )
})

test('PYTHON.md has the signatures and docstrings of the package', withPython, () => {
  const written = execFileSync('python3', ['scripts/python_reference.py'], { cwd: root, encoding: 'utf8' })
  const advice = 'run: npx node scripts/settings.ts'
  assert.equal(pageOf('docs/reference/PYTHON.md').text, written, advice)
})

test('the reference is up to date, and lists every setting, command and option', () => {
  for (const [path, text] of renewedPages(usage))
    assert.ok(pageOf(path).text === text, `${path} is out of date. Run: npx node scripts/settings.ts`)
  const sections = pageOf('docs/reference/CLI.md').text.split(/^#+ /m)
  const sectionOf = (name: string) => {
    const command = usage.find((one) => one.name === name) ?? assert.fail(`there is no command ${name}`)
    return sections.find((one) => one.startsWith(`\`${headingOf(command)}\`\n`)) ?? ''
  }
  for (const command of usage) {
    const text = sectionOf(command.name)
    for (const { name, flags } of command.options.filter(({ name }) => name !== '--help'))
      assert.ok(text.includes(`\`${flags}\``) || text.includes(`\`${name}\``), `${command.name} ${flags}`)
    for (const [, home = '', names = ''] of text.matchAll(/^As for `(.+?)`: (.*)/gm))
      for (const name of inlineCode({ text: names }))
        assert.match(sectionOf(home), new RegExp(`^\\| \`${name}[ \`]`, 'm'), `${command.name} ${name}`)
  }
  const settings = inlineCode(pageOf('docs/reference/SETTINGS.md')).map((one) => one.split('=', 1).join())
  for (const { path } of settingRows().filter((row) => row.allowed !== undefined && !isSetByMedoid(row))) {
    const [section = '', ...field] = path.split('.')
    assert.ok(
      settings.includes(path) || [section, field.join('.')].every((one) => settings.includes(one)),
      path,
    )
  }
})

test('a page to which the reference sends readers for an environment variable names that variable', () => {
  const page = pageOf('docs/reference/CLI.md')
  const entries = [...section(page, 'Environment variables').text.matchAll(/^- (`.+?`): (.*\]\(.*)/gm)]
  assert.ok(entries.length > 0)

  for (const [, names = '', meaning = ''] of entries)
    for (const link of linksIn({ ...page, text: meaning })) {
      const target = pageOf(join(dirname(page.path), link.replace(/#.*/, '')))
      for (const name of inlineCode({ text: names }))
        assert.ok(target.text.includes(name), `${target.path} does not mention ${name}`)
    }
})

test('the help shows at most one default for an option, and none that is empty or off', () => {
  for (const { name, options } of usage)
    for (const { flags, about } of options)
      assert.doesNotMatch(about, /default: (\[\]|false)|default: .*default: /, `${name} ${flags}`)
})

test('the help of an option that shows a Python script also shows one for Node.js', () => {
  for (const { name, options } of usage)
    for (const { flags, about } of options)
      assert.equal(about.includes('node train.ts'), about.includes('python train.py'), `${name} ${flags}`)
})

test('every relative link leads to a file that exists, and to a heading in it', () => {
  for (const page of pages)
    for (const link of linksIn(page).filter((target) => !/^[a-z]+:/.test(target))) {
      const [file = '', anchor] = link.split('#')
      const path = file === '' ? page.path : normalize(join(dirname(page.path), file))
      assert.ok(existsSync(join(root, path)), `${page.path} links to ${link}`)
      if (anchor !== undefined)
        assert.ok(anchorsIn(pageOf(path)).includes(anchor), `${page.path} links to ${link}`)
    }
})

test('every path of the manual that the product names exists, with its heading', () => {
  const files = globSync(['src/**/*.ts', 'python/**/*.{py,toml}', 'deploy/*.*', 'deploy/Dockerfile'], {
    cwd: root,
  })
  const mentions = files.flatMap((file) => {
    const found = readFileSync(join(root, file), 'utf8').matchAll(
      /(?<![\w-])((?:docs|src|bench|examples|python)\/[\w/-]+\.md)(?:#([\w-]+))?/g,
    )
    return [...found].map(([, path = '', anchor]) => ({ file, path, anchor }))
  })
  assert.ok(mentions.length > 50, `only ${mentions.length} paths were found`)
  for (const { file, path, anchor } of mentions) {
    assert.ok(existsSync(join(root, path)), `${file} names ${path}. docs/README.md lists all pages`)
    if (anchor !== undefined)
      assert.ok(anchorsIn(pageOf(path)).includes(anchor), `${file} names ${path}#${anchor}`)
  }
})

test('every heading that the product cites in quotes exists', () => {
  const files = globSync(['src/**/*.ts', 'python/**/*.py', 'examples/**/*.{ts,py}'], { cwd: root })
  const headingFirst = /"(?<heading>[A-Z][^"\n]+?)\\?" (?:in|of) (?<path>(?:docs|src)\/[\w/-]+\.md)/g
  const pathFirst = /(?<path>(?:docs|src)\/[\w/-]+\.md),? (?:under )?\\?"(?<heading>[A-Z][^"\n]+?)\\?"/g
  const cited = files.flatMap((file) => {
    const text = readFileSync(join(root, file), 'utf8')
    return [...text.matchAll(headingFirst), ...text.matchAll(pathFirst)].map(({ groups }) => ({
      file,
      path: groups?.path,
      heading: groups?.heading,
    }))
  })
  assert.ok(cited.length > 0)
  for (const { file, path = '', heading } of cited) {
    const headings = readFileSync(join(root, path), 'utf8').match(/(?<=^#+ ).*/gm)
    assert.ok(
      headings?.some((one) => one === heading),
      `${file} cites "${heading}" in ${path}`,
    )
  }
})

test('docs/README.md links every page of the manual', () => {
  const links = linksIn(pageOf('docs/README.md'))
  for (const path of globSync('**/*.md', { cwd: join(root, 'docs'), exclude: ['README.md'] }))
    assert.ok(links.includes(path), `add ${path} to docs/README.md`)
})

test('every command in the documents can be run: npm scripts, commands, options, attacks, rules and files exist', () => {
  const commands = pages.flatMap((page) => shellCommands(page).map((command) => ({ page, command })))
  assert.ok(commands.length > 30, `${commands.length} commands were found`)
  for (const { page, command } of commands) {
    const problem = problemOf(command)
    assert.equal(problem, undefined, `${page.path}: ${command}: ${problem}`)
  }
})

test('src/README.md has a row for every folder of src', () => {
  const rows = tableRows(section(pageOf('src/README.md'), 'Who may import whom'))
  const folders = new Set(globSync('src/*/**/*.ts', { cwd: root }).map((file) => file.split(/[\\/]/)[1]))
  assert.deepEqual(new Set(rows.map(([folder = '']) => unquoted(folder))), folders)
})

/** Whether `pattern`, a code or a beginning such as `GAR_*`, means `code`. */
function covers(pattern: string, code: string): boolean {
  return pattern.endsWith('_*') ? code.startsWith(pattern.slice(0, -1)) : pattern === code
}

/** Why a command of the documents cannot be run as it stands; undefined where it can. */
function problemOf(command: string): string | undefined {
  // A quoted argument, such as the command of --trainer, is one word.
  const words = (command.match(/'[^']*'|\S+/g) ?? []).filter((word) => word !== 'npx')
  const [program, first = '', second = ''] = words
  if (program === 'medoid') return problemOfMedoid(words.slice(1))
  if (program === 'node')
    return words.slice(1).find((word) => /^(?!@).*[\w-]\/[\w.-]/.test(word) && !existsSync(join(root, word)))
  const ownCommands = [
    'audit',
    'ci',
    'init',
    'install',
    'install-scripts',
    'outdated',
    'pack',
    'pkg',
    'rebuild',
  ]
  if (program !== 'npm' || ownCommands.includes(first)) return undefined
  const script = first === 'run' ? second : first
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: object }
  if (!(script in scripts)) return `there is no script ${script}`
  const extra = words.indexOf('--')
  return script === 'start' && extra > 0 ? problemOfMedoid(['demo', ...words.slice(extra + 1)]) : undefined
}

function problemOfMedoid(words: readonly string[]): string | undefined {
  const [first = '', second = ''] = words.filter((word) => !word.startsWith('-'))
  const hasSubcommands = usage.some((one) => one.name.startsWith(`${first} `))
  const name = hasSubcommands && /^[a-z]/.test(second) ? `${first} ${second}` : first
  // In a heading of CLI.md, and in prose: `medoid [options] [command]`, `medoid --help`.
  const command = usage.find((one) => one.name === (name.startsWith('[') ? '' : name))
  if (command === undefined) return `there is no command ${name}`
  const options = words.filter(
    (word, i) => word.startsWith('--') && `${words[i - 1]} ${word}` !== '--help --all',
  )
  const unknown = options.find((option) => !command.options.some((one) => one.name === option))
  if (unknown !== undefined) return `${name} has no option ${unknown}`
  for (const [i, word] of words.entries()) {
    const value = words[i + 1] ?? ''
    if (word === '--attack' && /^[a-z]/.test(value)) checkAttacks(value)
    if (/^--(?:model-)?rule$/.test(word) && /^[a-z]/.test(value)) parseRule(value)
  }
  return undefined
}

/** Names of the table can be read; scripts are the reader's own. */
function checkAttacks(text: string): void {
  for (const one of splitAttacks(text)) if (!isModulePath(one)) parseAttack(one)
}
