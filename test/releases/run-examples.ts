/**
 * Runs the examples of every release, unchanged, against the packed package, installed outside the clone.
 *
 *     npm run test:releases -- [--short] [WORD ...]
 *
 * With words, it runs the examples whose path contains one of them. With --short, a scenario on real data runs three of
 * its arms for two steps. An example that lacks a data set or a program ends with code 2, and counts as skipped.
 * So does one that needs the variable CIFAR, unless that names the data. An example that several releases share runs once.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { digestOfExample } from './example-digest.ts'
import { releases, restoreFiles } from './releases.ts'

const { values, positionals: words } = parseArgs({
  options: { short: { type: 'boolean' } },
  allowPositionals: true,
})
const clone = join(import.meta.dirname, '../..')
const project = mkdtempSync(join(tmpdir(), 'medoid-releases-'))
const installed = join(project, 'node_modules/medoid')

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

function install(): void {
  const npm = (cwd: string, ...parameters: string[]) =>
    execFileSync('npm', parameters, { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
  npm(clone, 'pack', '--loglevel=error', '--pack-destination', project)
  write(join(project, 'package.json'), '{ "type": "module" }')
  npm(
    project,
    'install',
    '--loglevel=error',
    '--ignore-scripts',
    '--prefer-offline',
    ...globSync(join(project, '*.tgz')),
  )
  // Two examples write pictures with sharp. The package keeps its own copy to itself.
  symlinkSync(join(clone, 'node_modules/sharp'), join(project, 'node_modules/sharp'))
}

/**
 * Returns the module that an example gets for a file of its release's `src`. No package has private files, so they come
 * from the clone, where they are found by name.
 */
function moduleFor(file: string): string {
  const entry = { 'index.ts': 'medoid', 'protocol.ts': 'medoid/protocol', 'lab.ts': 'medoid/lab' }[file]
  if (entry !== undefined) return entry
  const [found] =
    file === 'cli.ts'
      ? [join(installed, 'bin/medoid.js')]
      : [dirname(file), '.'].flatMap((folder) => globSync(join(clone, 'src', folder, '**', basename(file))))
  if (found === undefined) throw new Error(`src/${file} has no successor of that name`)
  return pathToFileURL(found).href
}

/** Private files, each with the file to which some of its exports have moved. */
const splitFiles: Readonly<Record<string, string>> = { 'terminal.ts': 'util/format.ts' }

function reexportsFor(file: string): string {
  const rest = splitFiles[basename(file)]
  const successors = rest === undefined ? [file] : [file, rest]
  return successors.map((successor) => `export * from '${moduleFor(successor)}'\n`).join('')
}

/** Gives the copied examples a `src` that leads to the package. Returns those that are programs. */
function prepare(release: string): string[] {
  const folder = join(project, release)
  cpSync(join(installed, 'python'), join(folder, 'python'), { recursive: true })
  const files = globSync(join(folder, 'examples/**/*.ts')).sort()
  for (const file of files)
    for (const [, name = ''] of readFileSync(file, 'utf8').matchAll(/'(?:\.\.\/)+src\/([\w/-]+\.ts)'/g))
      write(join(folder, 'src', name), reexportsFor(name))
  const isProgram = (file: string) =>
    dirname(file) === join(folder, 'examples') ||
    readFileSync(file, 'utf8').includes(`node ${file.slice(folder.length + 1)}`)
  return files.filter(isProgram)
}

/** Returns the arguments of Node.js that run the example. */
function commandFor(file: string): string[] {
  const text = readFileSync(file, 'utf8')
  if (!values.short || !text.includes('export const scenario') || text.includes("'quadratic'")) return [file]
  const short = file.replace(/\.ts$/, '.short.js')
  write(
    short,
    `import { scenario as whole } from './${basename(file)}'
    const last = whole.arms.length - 1
    const arms = [0, last >> 1, last].map((i) => whole.arms[i]).map(({ seeds, settings, ...arm }) => ({
      ...arm, seeds: seeds.slice(0, 1), settings: { ...settings, training: { ...settings.training, steps: 2 } },
    }))
    export const scenario = { ...whole, arms }`,
  )
  return [join(installed, 'bin/medoid.js'), 'simulate', short, '--no-page', '--jobs', '1']
}

install()
for (const release of releases) await restoreFiles(release, 'examples', join(project, release, 'examples'))
const examples = releases.flatMap((release) =>
  prepare(release).map((file) => ({
    file,
    name: file.slice(project.length + 1),
    digest: digestOfExample(join(project, release, 'examples'), file),
  })),
)
const chosen = examples.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)))
if (chosen.length === 0) throw new Error(`no example matches ${words.join(' ')}`)
for (const { file, name, digest } of chosen) {
  const first = chosen.find((other) => other.digest === digest)?.name
  if (first !== name) {
    console.log(`same    ${name}, as ${first}`)
    continue
  }
  const command = commandFor(file)
  const startedAt = performance.now()
  const { status, stdout, stderr } = spawnSync(process.execPath, command, {
    cwd: project,
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })
  const text = readFileSync(file, 'utf8')
  const lacksCifar =
    text.includes('process.env.CIFAR') && `${stdout}${stderr}`.includes('Cannot read cifar: ENOENT')
  const isSkipped = lacksCifar || (status === 2 && text.includes('lacks('))
  const outcome = status === 0 ? 'ok' : isSkipped ? 'skipped' : 'FAILED'
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(0)
  console.log(`${outcome.padEnd(8)}${name}${command.length > 1 ? ', shortened' : ''} (${seconds} s)`)
  if (status !== 0) console.log(`${stdout}${stderr}`.trim().split('\n').slice(-20).join('\n'))
  if (outcome === 'FAILED') process.exitCode = 1
}
if (process.exitCode === undefined) rmSync(project, { recursive: true })
else console.log(`The package and the examples are in ${project}`)
