/**
 * Runs the examples of the newest release, unchanged, against the packed package, installed outside the clone.
 *
 *     npm run test:releases -- [--short] [WORD ...]
 *
 * With words, it runs the examples whose path contains one of them. With --short, a scenario on real data runs three of
 * its arms for two steps. An example that lacks a data set or a program ends with code 2, and counts as skipped.
 * So does one that needs the variable CIFAR, unless that names the data.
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
import { basename, dirname, join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { restoreExamples } from './releases.ts'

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

/** Returns those of the copied examples that are programs. */
function programsIn(examples: string): string[] {
  const isProgram = (file: string) =>
    dirname(file) === examples || readFileSync(file, 'utf8').includes(`node ${relative(project, file)}`)
  return globSync(join(examples, '**/*.ts')).sort().filter(isProgram)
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
cpSync(join(installed, 'python'), join(project, 'python'), { recursive: true })
const examples = programsIn(await restoreExamples(project)).map((file) => ({
  file,
  name: relative(project, file),
}))
const chosen = examples.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)))
if (chosen.length === 0) throw new Error(`no example matches ${words.join(' ')}`)
for (const { file, name } of chosen) {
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
