import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Medoid } from '../../../harness/medoid-process.ts'

const linesOf = async (...args: string[]): Promise<string[]> =>
  (await new Medoid(args).succeeds()).trimEnd().split('\n')

const assertOneScreen = (lines: readonly string[]) =>
  assert.ok(lines.length < 24 && lines.every((line) => line.length <= 80), lines.join('\n'))

const optionsIn = (lines: readonly string[]) => lines.flatMap((line) => /^ {2}(--\S+)/.exec(line)?.[1] ?? [])

test('up -h fits on a screen of 80 by 24, up --help has at most 20 options, and --all has the others', async () => {
  const short = await linesOf('up', '-h')
  assertOneScreen(short)
  assert.match(short.join('\n'), /--join.*--trainer.*--attack.*medoid up --help --all$/s)

  const usual = await linesOf('up', '--help')
  assert.ok(optionsIn(usual).length <= 20, optionsIn(usual).join())
  assert.match(usual.join('\n'), /--attack.*--epsilon.*Examples:.*medoid up --help --all$/s)

  const all = await linesOf('up', '--help', '--all')
  assert.ok(optionsIn(all).length > 50 && optionsIn(all).includes('--kernels'))
  assert.deepEqual(await linesOf('help', 'up', '--all'), all)
})

test('the help is one screen with six commands, and --all has them with the others', async () => {
  const commandsIn = (lines: readonly string[]) =>
    lines.flatMap((line) => /^ {2}([a-z]+) {2}/.exec(line)?.[1] ?? [])
  const screen = await linesOf('--help')
  assertOneScreen(screen)
  assert.deepEqual(commandsIn(screen), ['init', 'rehearse', 'doctor', 'up', 'status', 'simulate'])
  assert.match(screen.join('\n'), /--learn mda.*--join.*--attack.*simulate.*node train\.ts.*--help --all$/s)

  const all = await linesOf('--help', '--all')
  for (const name of [...commandsIn(screen), 'verify', 'conformance'])
    assert.ok(commandsIn(all).includes(name), name)
  assert.ok(all.includes('Exit codes:'))
})
