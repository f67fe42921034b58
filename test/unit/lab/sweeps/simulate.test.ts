import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { hashTrace } from '../../../../src/lab/simulator/trace.ts'
import { formatSeconds } from '../../../../src/lab/sweeps/sweep-output.ts'
import { lockFile } from '../../../../src/util/file-lock.ts'
import { testedCli } from '../../../harness/medoid-process.ts'

const run = promisify(execFile)

const scenario = `
name: tiny
n: 4
f: 1
seed: [1, 2]
attack: [none, alie]
task: { data: quadratic, dimension: 8 }
training: { steps: 10, momentum: 0, learningRate: { rate: 0.2 } }
evaluation: { everySteps: 5 }
agreement: { rule: [trmean, 'nnm>trmean'] }
`

async function workplace(text = scenario): Promise<{ file: string; at: (name: string) => string }> {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-simulate-'))
  const at = (name: string) => join(directory, name)
  await writeFile(at('tiny.yaml'), text)
  return { file: at('tiny.yaml'), at }
}

interface Failure {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Runs a program that must fail, and returns its exit code and output. */
async function failureOf(program: Promise<unknown>): Promise<Failure> {
  return program.then(
    () => assert.fail('it did not fail'),
    (error: Failure) => error,
  )
}

async function simulate(...words: readonly string[]): Promise<string> {
  return (await run(process.execPath, [testedCli, 'simulate', ...words, '--no-page'])).stdout
}

test('a sweep prints a row for each arm, and writes the same files with one process and with two', async () => {
  const { file, at } = await workplace()
  const output = await simulate(file, '--jobs', '1', '--out', at('one'), '--json', at('summary.json'))
  await simulate(file, '--jobs', '2', '--out', at('two'))
  assert.match(output, /^tiny: 4 arms, 2 seeds, 8 runs$/m)
  for (const row of [/^1 +trmean, none +loss /m, /^4 +nnm>trmean, alie +loss /m]) assert.match(output, row)
  for (const name of ['runs.jsonl', 'summary.csv', 'curves.csv', 'loss.svg', 'spread.svg'])
    assert.equal(await readFile(at(`one/${name}`), 'utf8'), await readFile(at(`two/${name}`), 'utf8'), name)
  const { arms } = JSON.parse(await readFile(at('summary.json'), 'utf8')) as { arms: { label: string }[] }
  assert.deepEqual(
    arms.map(({ label }) => label),
    ['trmean, none', 'nnm>trmean, none', 'trmean, alie', 'nnm>trmean, alie'],
  )
})

test('shards share no run, and their journals together are the journal of the whole sweep', async () => {
  const { file, at } = await workplace()
  const journalOf = async (name: string, ...words: string[]) => {
    await simulate(file, '--jobs', '1', '--out', at(name), ...words)
    return readFile(at(`${name}/runs.jsonl`), 'utf8')
  }
  const shards = [await journalOf('2', '--shard', '2/2'), await journalOf('1', '--shard', '1/2')]
  assert.deepEqual(
    shards.map((text) => text.trimEnd().split('\n').length),
    [4, 4],
  )
  await writeFile(at('1/runs.jsonl'), shards.join(''))
  assert.match(await simulate(file, '--out', at('1')), /8 runs, 8 of which already have results/)
  const { stderr } = await failureOf(journalOf('0', '--shard', '0/2'))
  assert.match(stderr, /^COMMAND_BAD_OPTION: .*from 1\/20 to 20\/20/)
})

test('a sweep that was interrupted while writing a line can be resumed, and ends with the same files', async () => {
  const { file, at } = await workplace()
  await simulate(file, '--out', at('out'))
  const whole = await readFile(at('out/runs.jsonl'), 'utf8')
  const lines = whole.split('\n')
  await writeFile(at('out/runs.jsonl'), `${lines.slice(0, 3).join('\n')}\n${lines[3]?.slice(0, 200)}`)
  const output = await simulate(file, '--out', at('out'))
  assert.match(output, /8 runs, 3 of which already have results/)
  assert.equal(await readFile(at('out/runs.jsonl'), 'utf8'), whole)
  assert.match(await simulate(file, '--out', at('out')), /8 runs, 8 of which already have results/)
})

test('adding an arm or a seed keeps all earlier runs, and tables and charts show all of them', async () => {
  const { file, at } = await workplace()
  const out = ['--jobs', '1', '--out', at('out')]
  const journal = async () => (await readFile(at('out/runs.jsonl'), 'utf8')).trimEnd().split('\n')
  await simulate(file, ...out)
  const whole = await journal()
  const summary = await readFile(at('out/summary.csv'), 'utf8')
  const output = await simulate(file, ...out, '--arm', '3')
  assert.match(output, /2 runs, 2 of which already have results/)
  assert.match(output, /^6 runs of other arms or seeds were already there and are included$/m)
  assert.match(output, /^1 +trmean, none /m)
  assert.deepEqual(await journal(), whole)
  assert.equal(await readFile(at('out/summary.csv'), 'utf8'), summary)

  await simulate(file, ...out, '--arm', '2', '--seed', '9')
  const more = await journal()
  assert.deepEqual([more.length, whole.filter((line) => !more.includes(line))], [9, []])
  // The new run is the third of the second arm, so it has the fifth line.
  assert.match(more[4] ?? '', /"arm":2,.*"seed":9,/)
  assert.match(await readFile(at('out/curves.csv'), 'utf8'), /^2,"nnm>trmean, none",9,5,/m)

  // Another version of the scenario has other runs. Those of the earlier version stay in the directory.
  await writeFile(file, scenario.replace('steps: 10', 'steps: 9'))
  const changed = await simulate(file, ...out)
  assert.match(changed, /^runs\.jsonl also keeps 9 runs of other .* no results of this scenario$/m)
  assert.match(changed, /^ {2}nnm>trmean, none +9 +done /m)
  const both = await journal()
  assert.deepEqual([both.length, more.filter((line) => !both.includes(line))], [17, []])
  assert.match(await readFile(at('out/summary.csv'), 'utf8'), /^2,"nnm>trmean, none",proven,2,2,/m)
})

test('only one process can write to a directory', async () => {
  const { file, at } = await workplace()
  await mkdir(at('out'))
  const lock = lockFile(at('out/.in-use'))
  const error = await failureOf(simulate(file, '--arm', '1', '--out', at('out')))
  assert.deepEqual([error.code, error.stdout], [1, ''])
  assert.match(error.stderr, /^COMMAND_OUT_IN_USE: Another process writes to /)
  lock?.release()
  await simulate(file, '--arm', '1', '--out', at('out'))
})

test('Ctrl-C stops a sweep at once with exit code 130, and the journal has all completed runs', async () => {
  const long = scenario.replace('steps: 10', 'steps: 5000').replace('seed: [1, 2]', 'seed: 1')
  const { file, at } = await workplace(`${long}arms: [{ training: { steps: 1 } }, {}]\n`)
  const words = [testedCli, 'simulate', file, '--no-page', '--jobs', '1', '--out', at('out')]
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'inherit'] })
  for await (const chunk of child.stdout) if (String(chunk).includes('4 of 8 runs')) break
  child.kill('SIGINT')
  const [code] = child.exitCode === null ? await once(child, 'exit') : [child.exitCode]
  assert.equal(code, 130)
  assert.equal((await readFile(at('out/runs.jsonl'), 'utf8')).trimEnd().split('\n').length, 4)
})

test('an arm that the guard rejects has its error as row; a failed one is shown with the command that repeats it', async () => {
  const refused = await workplace(`${scenario}arms: [{ n: 3 }]\n`)
  assert.match(await simulate(refused.file), /^1 +trmean, none .* refused: AGREEMENT_/m)
  const failing = await workplace(`${scenario}arms: [{ task: { data: /nowhere, noise: 1 } }]\n`)
  const error = await failureOf(simulate(failing.file, '--seed', '7'))
  assert.equal(error.code, 1)
  assert.match(error.stdout, /trmean, none, seed 7: failed: DATA_/)
  assert.match(error.stderr, /^COMMAND_RUNS_FAILED: 4 of 4 runs failed/)
  assert.ok(error.stderr.includes(`medoid simulate ${failing.file} --arm 1 --seed 7`), error.stderr)
})

test('if a process dies, only its current run is lost; a scenario file can also be run as a program', async () => {
  const { at } = await workplace()
  const lab = new URL('../../../../src/lab.ts', import.meta.url).href
  const protocol = new URL('../../../../src/protocol.ts', import.meta.url).href
  await writeFile(
    at('deadly.ts'),
    `import { defineScenario, runScenario } from '${lab}'
     import { ownAttack } from '${protocol}'
     const deadly = ownAttack('deadly', () => process.exit(3))
     export const scenario = defineScenario({
       defaults: 'plain',
       name: 'deadly', n: 4, f: 1, attack: ['none', deadly, 'zero'],
       task: { data: 'quadratic', dimension: 2 }, training: { steps: 3 },
     })
     await runScenario(scenario, import.meta.url)`,
  )
  const words = [at('deadly.ts'), at('out')]
  const error = await failureOf(run(process.execPath, words))
  assert.equal(error.code, 1)
  assert.match(error.stdout, /^deadly, seed 1: failed: its process ended: exit code 3$/m)
  assert.match(error.stderr, /COMMAND_RUNS_FAILED: 1 of 3 runs failed/)
  assert.equal((await readFile(at('out/runs.jsonl'), 'utf8')).trimEnd().split('\n').length, 2)
})

test('--trace writes the trace of a single run, even if its result is known, and is rejected for several runs', async () => {
  const { file, at } = await workplace()
  await simulate(file, '--arm', '3', '--seed', '2', '--trace', at('trace.txt'))
  assert.match(
    await readFile(at('trace.txt'), 'utf8'),
    /^\d+\.\d{3} p00\d>p00\d p00\d 1\/gradient\/value\/0 0 32 [0-9a-f]{16}$/m,
  )
  const known = ['--arm', '3', '--seed', '2', '--out', at('out')]
  await simulate(file, ...known)
  const journal = await readFile(at('out/runs.jsonl'), 'utf8')
  await simulate(file, ...known, '--trace', at('again.txt'))
  assert.equal(await readFile(at('again.txt'), 'utf8'), await readFile(at('trace.txt'), 'utf8'))
  assert.equal(await readFile(at('out/runs.jsonl'), 'utf8'), journal)
  const error = await failureOf(simulate(file, '--trace', at('trace.txt')))
  assert.equal(error.code, 2)
  assert.match(error.stderr, /^COMMAND_CONFLICT: /)
})

test('a single run prints the hash of its trace, and a sweep prints none', async () => {
  const { file, at } = await workplace()
  const hashIn = (output: string) => /^trace hash: (.*)$/m.exec(output)?.[1]
  const traced = await simulate(file, '--arm', '3', '--seed', '2', '--trace', at('trace.txt'))
  const hash = hashTrace((await readFile(at('trace.txt'), 'utf8')).split('\n'))
  assert.equal(hashIn(traced), hash)
  assert.equal(hashIn(await simulate(file, '--arm', '3', '--seed', '2')), hash)
  assert.equal(hashIn(await simulate(file, '--arm', '3')), undefined)
})

test('an invalid scenario ends with the exit code of a usage error, and the error names the field', async () => {
  const { file } = await workplace(scenario.replace('steps: 10', 'steps: ten'))
  const error = await failureOf(simulate(file))
  assert.equal(error.code, 2)
  assert.match(error.stderr, /^SCENARIO_BAD_VALUE: training\.steps is "ten" and must be a whole number/)
})

test('zero processes are rejected, and nothing is written', async () => {
  const { file, at } = await workplace()
  const error = await failureOf(simulate(file, '--jobs', '0', '--out', at('out')))
  assert.deepEqual([error.code, error.stdout], [2, ''])
  assert.match(error.stderr, /^COMMAND_BAD_OPTION: --jobs is "0" and must be a whole number from 1 up/)
  await assert.rejects(readFile(at('out/summary.csv')), { code: 'ENOENT' })
})

test('durations are printed in readable units', () => {
  assert.deepEqual([4.4, 59.6, 200, 7500].map(formatSeconds), ['4 s', '1 min 0 s', '3 min 20 s', '2 h 5 min'])
})

test('a rule whose promise never resolves fails each run, instead of hanging', async () => {
  const agreement = 'agreement: { protocol: local-steps, rule: ./stuck.mjs }'
  const { file, at } = await workplace(scenario.replace(/agreement.*/, agreement))
  await writeFile(at('stuck.mjs'), 'export const createRule = () => () => new Promise(() => {})')
  const { stdout, stderr } = await failureOf(simulate(file, '--jobs', '1', '--out', at('out')))
  assert.match(stdout + stderr, /GAR_OWN_RULE_STUCK: The rule stuck /)
  assert.doesNotMatch(stdout + stderr, /its process ended/)
})

test('a scenario module in a CommonJS package gets the remedy', async () => {
  const { at } = await workplace()
  await writeFile(at('package.json'), '{ "type": "commonjs" }')
  await writeFile(at('mine.ts'), 'export const scenario = {}')
  assert.match((await failureOf(simulate(at('mine.ts')))).stderr, /SCENARIO_UNREADABLE.*\.mts/)
})
