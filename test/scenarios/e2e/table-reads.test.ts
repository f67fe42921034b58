/** A member checks its table, makes a model, trains, and compares with a baseline. Each step needs all rows. */
import assert from 'node:assert/strict'
import { readFile, realpath, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { startSwarm, temporaryDirectory } from './daemons.ts'

/** Makes each thread append to `log` how many bytes it reads from `table`. Files of this size are read synchronously. */
const counter = (table: string, log: string) => `
  const fs = require('node:fs')
  const { readSync } = fs
  const { ino } = fs.statSync(${JSON.stringify(table)})
  fs.readSync = (fd, ...rest) => {
    const bytes = readSync(fd, ...rest)
    if (fs.fstatSync(fd).ino === ino) fs.appendFileSync(${JSON.stringify(log)}, bytes + ' ')
    return bytes
  }
  require('node:module').syncBuiltinESMExports()
`

test('a founder reads its table at most twice, also with patient ids, a split column and a baseline', async (t) => {
  const directory = await realpath(await temporaryDirectory())
  const [table = '', log = '', preload = ''] = ['a.csv', 'reads', 'count.cjs'].map((name) =>
    join(directory, name),
  )
  const rows = Array.from({ length: 1500 }, (_, row) =>
    [
      row >> 1,
      row % 61,
      `ward ${'abc'[row % 3]}`,
      row < 1200 ? 'train' : 'test',
      row % 61 > 30 ? 'ill' : 'well',
    ].join(),
  )
  const text = ['patient_id,age,ward,split,outcome', ...rows].join('\n')
  await writeFile(table, text)
  await writeFile(preload, counter(table, log))
  const NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(preload)}`
  t.mock.property(process, 'env', { ...process.env, NODE_OPTIONS })

  const settings = ['task.data=own', 'model=table', 'data.target=outcome', 'data.group=patient_id', 'f=0']
  const { peers } = await startSwarm(
    1,
    [...settings, 'training.steps=2'],
    [['--dataset', table, '--baseline']],
  )
  for (const peer of peers) await peer.succeeds()

  const bytes = (await readFile(log, 'utf8')).split(' ').reduce((sum, count) => sum + Number(count), 0)
  // Each opening also reads a few bytes that show the format.
  assert.ok(bytes >= text.length && bytes < 2.01 * text.length, `${bytes / text.length} times`)
})
