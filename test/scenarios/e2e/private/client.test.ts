/** The commands that start a script, with a private one of `medoid/client`. */
import assert from 'node:assert/strict'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RehearsalReport } from '../../../../src/lab/rehearsal/report.ts'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import { onLoopback } from '../../../harness/medoid-process.ts'
import { quoted } from '../../../unit/client/scripts.ts'
import { MedoidProcess, temporaryDirectory } from '../daemons.ts'

const directory = await temporaryDirectory()
process.env.MEDOID_LEDGERS = join(directory, 'ledgers')
const script = join(import.meta.dirname, '../../../unit/client/private.mjs')
const wishes = JSON.stringify({ habit: 'validates', copies: 200 })
const trainer = [process.execPath, script, wishes].map(quoted).join(' ')
const medoid = (line: string, ...more: string[]) => new MedoidProcess(directory, ...line.split(' '), ...more)
const withTrainer = (line: string) => medoid(line, '--trainer', trainer).succeeds()
const read = (name: string) => readFile(join(directory, name), 'utf8')

await medoid('init s.yaml --script --private --set n=2 --set f=0 --set training.steps=2').succeeds()

test('init refuses LEARN with privacy, says why, and gives a command that works', async () => {
  for (const learn of ['--learn mda', '--learn=median']) {
    const init = medoid(`init other.yaml --script ${learn} --private --data other`)
    assert.equal(await init.ended(), 2)
    assert.match(init.errors, /COMMAND_CONFLICT: .*keeps the default protocol, because MDA/)
    assert.match(init.errors, /Run: medoid init other\.yaml --script --private --data other$/m)
  }
  await medoid('init other.yaml --script --private --data other').succeeds()
})

test('check and doctor try the script, and charge no ledger', async () => {
  assert.match(await withTrainer('check s.yaml'), /noise ratio/)
  await writeFile(join(directory, 'records'), '')
  const doctor = `doctor --swarm s.yaml --dataset records ${onLoopback.join(' ')}`
  assert.match(await withTrainer(doctor), /3 numbers are exchanged/)
  assert.deepEqual(await readdir(join(directory, 'ledgers')), ['keys'])
})

test('a rehearsal spends its epsilon, and then trains a baseline and a personalised model without noise', async () => {
  await withTrainer('rehearse --swarm s.yaml --baseline --no-page --report r.json')
  const { peers }: RehearsalReport = JSON.parse(await read('r.json'))
  assert.equal(peers.length, 2)
  for (const { epsilon, ownModel } of peers) {
    assert.ok(epsilon !== null && epsilon > 2.99 && epsilon <= 3, `${epsilon}`)
    const { metadata } = await readTensorFile(join(directory, ownModel?.path ?? ''))
    assert.match(metadata.privacy ?? '', /^not private/)
  }
})

test('a simulation runs the script', async () => {
  await writeFile(
    join(directory, 'scenario.yaml'),
    JSON.stringify({ name: 'private', swarm: 's.yaml', trainer }),
  )
  const printed = await medoid('simulate scenario.yaml --out results').succeeds()
  assert.match(printed, /epsilon/)
})
