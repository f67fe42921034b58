import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Medoid } from '../../../harness/medoid-process.ts'

const linesOf = async (...args: string[]): Promise<string[]> =>
  (await new Medoid(args).succeeds()).trimEnd().split('\n')

test('up -h fits on a screen of 80 by 24, and up --help has the other options', async () => {
  const short = await linesOf('up', '-h')
  assert.ok(short.length < 24 && short.every((line) => line.length <= 80), short.join('\n'))
  assert.match(short.join('\n'), /--join.*--trainer.*--attack.*medoid up --help$/s)

  assert.match((await linesOf('up', '--help')).join('\n'), /--attack.*--epsilon.*Examples:/s)
})

test("the help's first screen shows LEARN, joining, an adversary, a simulation and a TypeScript script", async () => {
  const screen = (await linesOf('--help')).slice(0, 24).join('\n')
  assert.match(screen, /--learn mda.*--join.*--attack.*simulate.*node train\.ts/s)
})
