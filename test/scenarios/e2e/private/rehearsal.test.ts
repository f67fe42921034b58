/** A private swarm from the command line: the swarm file, a rehearsal, and a real run on the same data. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RehearsalReport } from '../../../../src/lab/rehearsal/report.ts'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import type { DaemonReport } from '../../../../src/results/status/status.ts'
import { MedoidProcess, temporaryDirectory } from '../daemons.ts'

test('a rehearsal reports its epsilon and charges no ledger, and a real run charges the one of its data', async () => {
  const directory = await temporaryDirectory()
  const ledgers = join(directory, 'ledgers')
  process.env.MEDOID_LEDGERS = ledgers
  const medoid = (line: string) => new MedoidProcess(directory, ...line.split(' ')).succeeds()
  const report = async () => JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
  const rows = Array.from({ length: 2000 }, (_, i) => `${i / 20},${Number(i >= 1000)}`)
  await writeFile(join(directory, 'a.csv'), ['age,label', ...rows].join('\n'))
  await writeFile(
    join(directory, 'facts.yaml'),
    'data: {kind: table, classes: [0, 1], scales: {age: [50, 30]}}',
  )
  await medoid(
    'init s.yaml --private --records 1800 --facts facts.yaml --set n=1 --set f=0 --set training.steps=4',
  )
  const common = '--swarm s.yaml --dataset a.csv --backend cpu --no-page --report r.json'

  const rehearsal = new MedoidProcess(directory, ...`rehearse ${common}`.split(' '))
  await rehearsal.succeeds()
  const { epsilon, accuracy, verdict, ownModel } =
    ((await report()) as RehearsalReport).peers[0] ?? assert.fail()
  assert.ok(epsilon !== null && epsilon > 2.99 && epsilon <= 3, `${epsilon}`)
  assert.ok(accuracy !== null && accuracy > 0.9 && verdict !== null, `${accuracy}`)
  assert.deepEqual(readdirSync(ledgers), ['keys'])
  assert.match(rehearsal.output, /^A personalised model is NOT private/m)
  const { metadata } = await readTensorFile(join(directory, ownModel?.path ?? ''))
  assert.match(metadata.privacy ?? '', /^not private/)

  await medoid(`up ${common} --listen /ip4/127.0.0.1/tcp/0 --epsilon 1 --budget 2`)
  const { total, limit, budget, steps, ledger } = ((await report()) as DaemonReport).privacy ?? assert.fail()
  assert.deepEqual([total.toFixed(2), limit, budget, steps], ['1.00', 1, 2, 40])
  assert.match(ledger, /ledgers.\w+\.ledger$/)
})
