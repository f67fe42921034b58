import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { type DataFlags, data } from '../../../../src/cli/models/data.ts'

const files = fileURLToPath(new URL('../../../fixtures/data', import.meta.url))
const directory = await mkdtemp(join(tmpdir(), 'medoid-data-'))
after(() => rm(directory, { recursive: true }))

async function printed(flags: Partial<DataFlags>): Promise<string> {
  const lines: string[] = []
  await data({ path: files, set: [], json: false, ...flags }, (line) => lines.push(line))
  return lines.join('\n')
}

test('the kind of data is detected, and settings can override it', async () => {
  const table = await printed({ path: join(files, 'people.csv'), set: ['target=income'] })
  assert.match(table, /6 samples to train on/)
  assert.match(table, /"age" is missing in 1 of 6 training rows/)
  assert.match(await printed({ path: join(files, 'pictures') }), /8 samples to train on.*blue +4 +50\.0 %/s)
  const report = JSON.parse(await printed({ path: join(files, 'pairs.npz'), json: true }))
  assert.deepEqual([report.kind, report.train.samples], ['arrays', 2])
})

test('data that do not match the swarm end with an error', async () => {
  const swarm = join(directory, 'swarm.yaml')
  await writeFile(swarm, 'task: { data: own, split: own }\ndata: { classes: [cat, dog] }\n')
  await assert.rejects(printed({ path: join(files, 'pictures'), swarm }), { code: 'DAEMON_UNFIT_DATA' })
  await writeFile(swarm, 'task: { data: own, split: own }\ndata: { classes: [red, blue] }\n')
  assert.match(await printed({ path: join(files, 'pictures'), swarm }), /red +4/)
})

test('an unknown setting is rejected, and the error lists the known ones', async () => {
  await assert.rejects(printed({ set: ['colour=red'] }), {
    code: 'COMMAND_BAD_OPTION',
    message: /colour.*target/,
  })
  await assert.rejects(printed({ set: ['target'] }), { code: 'COMMAND_BAD_OPTION' })
})

test('files of an unknown format are named, not left out silently', async () => {
  const folder = await mkdtemp(join(directory, 'mixed-'))
  await writeFile(join(folder, 'more.sav'), '')
  await assert.rejects(printed({ path: folder }), { code: 'DATA_MISSING', message: /known extension/ })
  await writeFile(join(folder, 'rows.csv'), 'age,outcome\n1,a\n2,b\n')
  await writeFile(join(folder, 'README.md'), '')
  const report = await printed({ path: folder, set: ['data.target=outcome'] })
  assert.match(report, /warning: These files are left out.*more\.sav/)
  assert.doesNotMatch(report, /README/)
})
