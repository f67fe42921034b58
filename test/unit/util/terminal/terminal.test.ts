import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, open, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { LossyOutput, onOutputFailure, Screen } from '../../../../src/util/terminal/terminal.ts'
import { testedCli } from '../../../harness/medoid-process.ts'

const controlSequence = '\x1b['

/**
 * Emulates a terminal with this many columns. It supports newline, "up n lines" and "clear to the end of the
 * screen".
 */
function terminal(columns: number) {
  const lines: string[] = ['']
  const write = (text: string) => {
    const [first = '', ...commands] = text.split(controlSequence)
    type(first)
    for (const command of commands) {
      const up = /^(\d+)F/.exec(command)?.[1]
      if (up !== undefined) lines.splice(lines.length - 1 - Number(up), Number.POSITIVE_INFINITY, '')
      else assert.ok(command.startsWith('J'), `unknown command ${command}`)
      type(command.slice(up === undefined ? 1 : up.length + 1))
    }
  }
  const type = (text: string) => {
    const [first = '', ...more] = text.split('\n')
    lines[lines.length - 1] += first
    lines.push(...more)
  }
  return { output: { isTTY: true, columns, write }, shown: () => lines.slice(0, -1) }
}

test('live lines stay at the bottom, and printed lines appear above them', () => {
  const { output, shown } = terminal(80)
  const screen = new Screen(output)
  screen.show(['step 1', 'peer a'])
  screen.print('a log line')
  screen.show(['step 2'])
  screen.show(['step 3'])
  assert.deepEqual(shown(), ['a log line', 'step 3'])
  screen.settle()
  screen.show(['another run'])
  assert.deepEqual(shown(), ['a log line', 'step 3', 'another run'])
})

test('live lines never wrap, because they could not be erased otherwise', () => {
  const { output, shown } = terminal(10)
  new Screen(output).show(['0123456789abcdef'])
  assert.deepEqual(shown(), ['012345...'])
})

test('a live line that is too long says so, and never shows a part of a number', () => {
  const line = 'step 200/200 | accuracy 0.9196 at step 200'
  for (let columns = 10; columns <= line.length; columns++) {
    const { output, shown } = terminal(columns)
    new Screen(output).show([line])
    const [cut = ''] = shown()
    assert.ok(cut.length < columns && cut.endsWith(' ...'), cut)
    assert.ok(line.startsWith(cut.slice(0, -'...'.length)), cut)
  }
})

test('without a terminal only printed lines appear, and no live ones', () => {
  let written = ''
  const screen = new Screen({
    write(text) {
      written += text
    },
  })
  screen.show(['live'])
  screen.print('for good')
  assert.equal(screen.isLive, false)
  assert.equal(written, 'for good\n')
})

/** Commands that run while the reader of their output exits. */

/** Longer than the time limit of a test, so the command can only end because its reader exited. */
const scenario = `
name: long
n: 4
f: 1
attack: [none, alie]
task: { data: quadratic, dimension: 4 }
training: { steps: 100000 }
evaluation: { everySteps: 0 }
`

/** Returns how a program ends if its reader exits after one piece of output or before any. */
async function ended(
  words: readonly string[],
  { reads = true } = {},
): Promise<[code: number, errors: string]> {
  const child: ChildProcess = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'pipe'] })
  let errors = ''
  child.stderr?.on('data', (text) => {
    errors += text
  })
  const exit = once(child, 'exit')
  if (reads && child.stdout !== null) await once(child.stdout, 'data')
  child.stdout?.destroy()
  const [code] = await exit
  return [code, errors]
}

test('a command whose reader exits ends quietly, with the exit code that shells use for SIGPIPE', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-reader-'))
  const file = join(directory, 'long.yaml')
  await writeFile(file, scenario)
  for (const words of [
    ['--help'],
    ['simulate', '--help'],
    ['conformance', 'test/fixtures/vectors', '--json'],
  ])
    assert.deepEqual(await ended([testedCli, ...words], { reads: false }), [141, ''], words.join(' '))
  assert.deepEqual(await ended([testedCli, 'simulate', file, '--no-page', '--jobs', '1'], { reads: false }), [
    141,
    '',
  ])
})

test('a sweep whose reader exits after one line ends with all its processes, and so does a scenario that runs as a program', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-reader-'))
  const program = join(directory, 'long.ts')
  const lab = new URL('../../../../src/lab.ts', import.meta.url).href
  await writeFile(
    program,
    `import { defineScenario, runScenario } from '${lab}'
     export const scenario = defineScenario({
       defaults: 'plain',
       name: 'long', n: 4, f: 1, arms: [{ training: { steps: 2 } }, { training: { steps: 100000 } }],
       task: { data: 'quadratic', dimension: 4 }, evaluation: { everySteps: 0 },
     })
     await runScenario(scenario, import.meta.url)`,
  )
  // The next output, after the first arm, has no reader.
  for (const words of [[testedCli, 'simulate', program, '--no-page', '--jobs', '1'], [program]])
    assert.deepEqual(await ended(words), [141, ''], words.join(' '))
})

test('a result of more than 64 KiB reaches a slow reader completely', async () => {
  // The pipes of Node.js are sockets, which buffer about 200 KiB.
  const vector = Array.from({ length: 200_000 }, (_, i) => i + 0.5)
  const child = spawn(process.execPath, [testedCli, 'aggregate', '--rule', 'median', '--f', '0'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  child.stdin.end(JSON.stringify([vector]))
  let text = ''
  for await (const part of child.stdout.setEncoding('utf8')) text += part
  assert.deepEqual(JSON.parse(text), vector)
})

test('a result that the disk has no room for is an error, not a stack trace', async () => {
  const full = await open('/dev/full', 'w')
  const child = spawn(process.execPath, [testedCli, '--help'], { stdio: ['ignore', full.fd, 'pipe'] })
  await full.close()
  let errors = ''
  child.stderr?.on('data', (text) => {
    errors += text
  })
  const [code] = await once(child, 'close')
  assert.match(errors, /^COMMAND_NOT_WRITTEN: Cannot write the output: ENOSPC.*\n$/)
  assert.equal(code, 1)
})

test('errors of an output stream are reported, except that its reader has ended', () => {
  let fail: ((error: NodeJS.ErrnoException) => void) | undefined
  const output = {
    on(_: 'error', listener: (error: NodeJS.ErrnoException) => void) {
      fail = listener
    },
  }
  const failures: (string | undefined)[] = []
  onOutputFailure([output], (error) => failures.push(error?.message))
  fail?.(Object.assign(new Error('no reader'), { code: 'EPIPE' }))
  fail?.(Object.assign(new Error('disk full'), { code: 'ENOSPC' }))
  assert.equal(failures[0], undefined)
  assert.match(failures[1] ?? '', /^COMMAND_NOT_WRITTEN: .*disk full/)
})

test("a peer's output is dropped while it cannot be written, and the loss is reported afterwards", () => {
  const written: string[] = []
  let error: Error | undefined
  const stream = {
    writableLength: 0,
    write(text: string, callback: (error?: Error) => void) {
      if (error === undefined) written.push(text)
      callback(error)
    },
  }
  const losses: number[] = []
  const output = new LossyOutput(stream, (lost) => losses.push(lost))
  output.write('1')
  error = new Error('disk full')
  output.write('2')
  error = undefined
  stream.writableLength = 2 ** 21
  output.write('3')
  assert.deepEqual(losses, [])
  stream.writableLength = 0
  output.write('4')
  output.write('5')
  assert.deepEqual([written, losses], [['1', '4', '5'], [2]])
})
