/** `medoid up --rounds` and `medoid init --from`, with real daemons. */

import assert from 'node:assert/strict'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { init } from '../../../src/cli/swarm/init.ts'
import { key } from '../../../src/cli/swarm/key.ts'
import { verifyRecord } from '../../../src/cli/verify/verify.ts'
import { readNextOrigin } from '../../../src/daemon/launch/continue-run.ts'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { askEnd, askPatience } from '../../../src/daemon/status/control-socket.ts'
import { decodeSampleFormat } from '../../../src/data/decode-facts.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { RunRecord } from '../../../src/results/status/run-record.ts'
import { rosterIn } from '../../harness/recorded-roster.ts'
import { folderOf, restoreDirectory, storedSince, versionOf } from '../../releases/releases.ts'
import { normalisedTrainer } from '../../unit/model/trainer/line-trainer.ts'
import {
  assertNoFaults,
  MedoidProcess,
  readReport,
  startSwarm,
  temporaryDirectory,
  waitForStatus,
} from './daemons.ts'

const local = ['--listen', '/ip4/127.0.0.1/tcp/0', '--no-page']
const saved = (data = '') => readTensorFile(join(data, 'model.safetensors'))
const formatIn = async (data = '') => decodeSampleFormat((await saved(data)).metadata.samples ?? '')
/** Only some runs repeat their classes among the terms. */
const meaning = (format: Awaited<ReturnType<typeof formatIn>>) => [
  format?.settings.classes,
  format?.facts.numbers,
  [...(format?.facts.terms ?? [])].filter(([column]) => column !== format?.settings.target),
]

/** Asserts that the latest run in `data` has the points of the run before it, which has ended with round `last`. */
function assertKeepsCurves(data: string, last: number): void {
  using record = new RunRecord(join(data, 'runs.sqlite'))
  const [later, earlier] = record.runs().map(({ id }) => record.read(id)?.points ?? [])
  assert.ok(earlier?.some(({ step }) => step === last))
  assert.deepEqual(
    later?.filter(({ step }) => step <= last),
    earlier,
  )
}

test('scripts go on from their model without the founder, and with a new member', async () => {
  // Each member adds its number, and the swarm takes the mean.
  const trainer = (first: number) => [
    '--trainer',
    normalisedTrainer({ first, change: 1, trained: { metrics: { loss: 1 } } }),
  ]
  const settings = [
    'agreement.protocol=local-steps',
    'agreement.rule=average',
    'f=0',
    'training.steps=2',
    'evaluation.everySteps=1',
  ]
  const { directory, peers, data } = await startSwarm(3, settings, [trainer(10), trainer(0), trainer(0)])
  for (const peer of peers) await peer.succeeds()
  const [founder = '', second = '', third = ''] = data
  const fourth = join(directory, 'peer-4')
  let added = ''
  await key({ data: fourth, json: true }, (line) => (added = JSON.parse(line).peer))
  const dropped = (await readReport(founder)).peer
  const change = { data: second, rounds: 5, outsideProof: false }
  for (const [flags, message] of [
    [{ rounds: 2 }, /pass --rounds 4/],
    [{ add: [dropped] }, /--add names/],
    [{ drop: [added] }, /--drop names/],
    [{ data: founder, drop: [dropped] }, /no place in the next run/],
  ] as const)
    await assert.rejects(readNextOrigin({ ...change, ...flags }), { code: 'DAEMON_CANNOT_CONTINUE', message })

  const up = (data: string, ...words: string[]) =>
    new MedoidProcess(
      directory,
      'up',
      '--data',
      data,
      '--report',
      join(data, 'report.json'),
      ...words,
      ...trainer(99),
    )
  // As if a restart had cost round 1. The other members learn that from this one.
  const journal = join(second, 'journal.json')
  await writeFile(
    journal,
    JSON.stringify({ ...JSON.parse(await readFile(journal, 'utf8')), lacking: [[1, 1]] }),
  )
  const more = ['--rounds', '5', '--add', added, '--drop', dropped, '--no-page']
  const numberOf = (peer?: MedoidProcess) => / as (\d) with/.exec(peer?.errors ?? '')?.[1]
  const next = [up(second, ...more), up(third, ...more)]
  const invitation = await next[numberOf(peers[1]) === '2' ? 0 : 1]?.says(/up (--join \S+ --swarm-id \S+)/)
  next.push(up(fourth, ...(invitation ?? '').split(' '), ...local))
  for (const peer of next) await peer.succeeds()
  assert.deepEqual(next.map(numberOf), [numberOf(peers[1]), numberOf(peers[2]), '4'])
  for (const peer of next) assert.match(peer.errors, /MEDOID_SHARES\W+4 2 3\W/)
  const a = async (data: string) =>
    (await saved(data)).tensors.find(({ name }) => name === 'a')?.values[0] ?? 0
  assert.ok(Math.abs((await a(join(second, 'round-2'))) - 14) < 0.05)
  for (const [i, one] of [second, third, fourth].entries()) {
    assert.deepEqual(next[i]?.errors.match(/(?<="round":)\d+/g), ['3', '4', '5'])
    assert.ok(Math.abs((await a(one)) - 23) < 0.05, `${await a(one)}`)
    assertNoFaults(await readReport(one))
  }
  const recordIn = async (...path: string[]) => {
    let line = ''
    await verifyRecord(
      join(...path, 'record.json'),
      join(...path, 'model.safetensors'),
      { json: true, roster: rosterIn(join(...path, 'record.json')) },
      (text) => (line = text),
    )
    return JSON.parse(line)
  }
  const [before, now] = [await recordIn(second, 'round-2'), await recordIn(fourth)]
  assert.deepEqual(
    [now.previousRecords, now.firstWeights, now.settings.continues.swarm],
    [[before.record], before.weights, before.swarm],
  )
  assert.deepEqual([now.lackingRounds, (await readReport(fourth)).record?.lostSteps], [[[1, 1]], 1])
  using record = new RunRecord(join(second, 'runs.sqlite'))
  const steps = record.read(record.runs()[0]?.id ?? 0)?.points.map(({ step }) => step)
  assert.deepEqual(
    steps?.filter((step) => step > 0),
    [1, 2, 3, 4, 5],
  )
  for (const one of [second, third]) assertKeepsCurves(one, 2)
  assert.deepEqual(await readNextOrigin(change), { kind: 'resume' })
})

test('more rounds of LEARN on other data leave the curve of the earlier ones as it is', async () => {
  const tables = await temporaryDirectory()
  const table = async (period: number) => {
    const path = join(tables, `${period}.csv`)
    const rows = Array.from({ length: 90 }, (_, k) => `${k},${k % period === 0 ? 'ill' : 'well'}\n`)
    await writeFile(path, `age,y\n${rows.join('')}`)
    return ['--dataset', path, '--no-baseline', '--backend', 'cpu']
  }
  const set =
    'f=0 model=table task.data=own data.target=y training.steps=2 agreement.protocol=learn evaluation.everySteps=1'
  const { directory, peers, data } = await startSwarm(1, set.split(' '), [await table(2)])
  await peers[0]?.succeeds()
  const [from = ''] = data
  await new MedoidProcess(directory, 'up', '--data', from, '--rounds', '3', ...(await table(3))).succeeds()
  assertKeepsCurves(from, 2)
})

test('a table keeps its classes, categories and means in more rounds and in a new swarm', async () => {
  const tables = await temporaryDirectory()
  const table = async (name: string, wards: string[], age: number) => {
    const row = (k: number) =>
      `${age + (k % 9)},${wards[k % 3]},${['ill', 'well', { old: 'dead', odd: 'worse' }[name] ?? 'ill'][k % 3]}\n`
    await writeFile(
      join(tables, `${name}.csv`),
      `age,ward,y\n${Array.from({ length: 90 }, (_, k) => row(k)).join('')}`,
    )
    return ['--dataset', join(tables, `${name}.csv`), '--no-baseline', '--backend', 'cpu']
  }
  const [old, odd, changed] = [
    await table('old', ['heart', 'lung', 'skin'], 60),
    await table('odd', ['burns', 'heart', 'lung'], 62),
    await table('new', ['burns', 'heart', 'lung'], 62),
  ]
  const set =
    'n=1 f=0 model=table task.data=own data.target=y training.steps=2 agreement.protocol=local-steps evaluation.everySteps=1'
  const { directory, peers, data } = await startSwarm(1, set.split(' '), [[...old, '--best', 'max:loss']])
  await peers[0]?.succeeds()
  const [from = ''] = data
  const before = await formatIn(from)
  const more = new MedoidProcess(directory, 'up', '--data', from, '--rounds', '3', ...changed)
  await more.succeeds()
  assert.deepEqual([(await saved(from)).metadata.step, await formatIn(from)], ['3', before])
  assert.match(more.errors, /does not know the categories "burns"/)

  // The loss falls, so the first round has the greatest. The second run remembers the option.
  const best = join(from, 'best-loss')
  assert.match(more.output, /^best .*best-loss: round 1, loss /m)
  assert.deepEqual([(await saved(best)).metadata.step, await formatIn(best)], ['1', before])
  const lossOf = async (model: string) => {
    const command = new MedoidProcess(
      directory,
      'evaluate',
      model,
      old[1] ?? '',
      '--json',
      '--no-calibration',
    )
    return Number(await command.says(/"loss":([\d.]+)/))
  }
  assert.ok((await lossOf(best)) > (await lossOf(from)))
  await new MedoidProcess(directory, 'predict', best, old[1] ?? '').succeeds()

  const [file, next] = [join(directory, 'next.yaml'), join(directory, 'next')]
  await init({ file, data: next, from, set: ['n=2', 'membership.policy=open', 'data.classes=[]'] }, () => {})
  assert.deepEqual(await readFile(keyPath(next)), await readFile(keyPath(from)))
  const founder = new MedoidProcess(directory, 'up', '--swarm', file, '--data', next, ...local, ...changed)
  const joiner = new MedoidProcess(
    directory,
    'up',
    '--join',
    await founder.says(/--join (\S+)/),
    ...local,
    ...changed,
  )
  for (const peer of [founder, joiner]) await peer.succeeds()
  assert.match(joiner.errors, /does not know the categories "burns"/)
  for (const one of [next, join(directory, '.medoid/peer-1')])
    assert.deepEqual(meaning(await formatIn(one)), meaning(before))

  // A new class takes the output of one that is gone.
  const found = async (name: string, classes: string) => {
    const [file, data] = [join(directory, `${name}.yaml`), join(directory, name)]
    await init({ file, data, from, set: [`data.classes=[${classes}]`] }, () => {})
    return new MedoidProcess(directory, 'up', '--swarm', file, '--data', data, ...local, ...odd)
  }
  const [placed, shifted] = [await found('placed', ''), await found('shifted', 'ill, well, worse')]
  const further = new MedoidProcess(directory, 'up', '--data', from, '--rounds', '4', ...odd)
  for (const peer of [placed, further]) await peer.succeeds()
  assert.deepEqual(await formatIn(from), before)
  assert.match(further.errors, /does not know the classes worse/)
  assert.deepEqual((await formatIn(join(directory, 'placed')))?.settings.classes, ['worse', 'ill', 'well'])
  await shifted.says(/SWARM_BAD_VALUE.*"worse", "ill"/)
})

test('private members keep key, name, epsilon and ledger after an early end, and in a new swarm', async () => {
  const tables = await temporaryDirectory()
  process.env.MEDOID_LEDGERS = join(tables, 'ledgers')
  const rows = Array.from({ length: 400 }, (_, k) => `${50 + (k % 20)},${k % 2}\n`).join('')
  const [north = '', south = '', moved = ''] = ['north', 'south', 'moved'].map((name) =>
    join(tables, `${name}.csv`),
  )
  await writeFile(north, `age,y\n${rows}`)
  await writeFile(south, `age,y\n${rows.replaceAll('50,', '49,')}`)
  const quick = ['--no-baseline', '--backend', 'cpu']
  const own = (name: string, path: string) => [
    '--name',
    name,
    '--dataset',
    path,
    '--epsilon',
    '0.5',
    '--budget',
    '10',
    ...quick,
  ]
  const set =
    'f=0 model=table task.data=own data.kind=table data.target=y data.classes=["0","1"] data.scales.age=[60,20] privacy.epsilon=3 training.steps=100000 agreement.protocol=local-steps:local=1'
  const { directory, peers, data } = await startSwarm(2, set.split(' '), [
    own('north', north),
    own('south', south),
  ])
  const [first = '', second = ''] = data
  const run = (...words: string[]) => new MedoidProcess(directory, ...words)
  for (const one of data) await waitForStatus(one, ({ step }) => step > 0)
  await askPatience(second, 7_000)
  for (const one of data) await askEnd(one, true)
  for (const peer of peers) await peer.succeeds()
  const ended = await readReport(second)
  const report = join(directory, 'south.json')
  let total = ended.privacy?.total ?? 0
  const assertKept = async (...members: MedoidProcess[]) => {
    for (const member of members) await member.succeeds()
    for (const { output } of members) assert.match(output, /--epsilon 0\.5 /)
    const { peer, names, privacy } = JSON.parse(await readFile(report, 'utf8'))
    assert.deepEqual(
      [peer, Object.values(names).sort(), privacy.ledger],
      [ended.peer, ['north', 'south'], ended.privacy?.ledger],
    )
    assert.ok(privacy.total > total && total > 0, `${privacy.total} after ${total}`)
    total = privacy.total
  }
  const more = ['--rounds', `${ended.step + 2}`, '--no-page', ...quick]
  await assertKept(
    run('up', '--data', first, ...more),
    run('up', '--data', second, '--report', report, ...more),
  )
  assert.match(await readFile(report, 'utf8'), /"patienceVoteMs": 7000/)

  const [file, next] = [join(directory, 'next.yaml'), join(directory, 'next')]
  await init({ file, data: next, from: first, set: ['training.steps=2'] }, () => {})
  const founder = run('up', '--swarm', file, '--data', next, '--dataset', north, ...local, ...quick)
  const invitation = await founder.invitation()
  await key({ data: join(directory, '.medoid/peer-1'), json: true }, () => {})
  await rename(south, moved)
  const joining = [
    'up',
    ...invitation,
    '--from',
    second,
    '--dataset',
    moved,
    '--report',
    report,
    ...local,
    ...quick,
  ]
  await run(...joining).says(/PRIVACY_LEDGER_UNCLEAR/)
  await assertKept(run(...joining, '--ledger', ended.privacy?.ledger ?? ''), founder)
})

const wages = join(import.meta.dirname, '../../../examples/own-data/wages.csv')

for (const release of storedSince('f7370257'))
  test(`the finished run of ${versionOf(release)} goes on, and starts a new swarm`, async () => {
    const table = release === 'f7370257' ? wages : folderOf(release, 'stored/table.csv')
    const directory = await temporaryDirectory()
    const [from = '', next = '', file = ''] = ['old', 'next', 'next.yaml'].map((name) =>
      join(directory, name),
    )
    await restoreDirectory(release, 'finished', from)
    const before = await saved(from)
    // At this rate, the new swarm keeps the model from which it starts.
    await init(
      { file, data: next, from, set: ['training.steps=1', 'training.learningRate.rate=1e-9'] },
      () => {},
    )
    const flags = [...local, '--dataset', table, '--no-baseline', '--backend', 'cpu']
    const rounds = `${Number(before.metadata.step) + 1}`
    const more = new MedoidProcess(directory, 'up', '--data', from, '--rounds', rounds, ...flags)
    const anew = new MedoidProcess(directory, 'up', '--swarm', file, '--data', next, ...flags)
    for (const peer of [more, anew]) await peer.succeeds()
    assert.equal((await saved(from)).metadata.step, rounds)
    assert.deepEqual(await formatIn(from), decodeSampleFormat(before.metadata.samples ?? ''))
    assert.deepEqual(await saved(join(from, `round-${before.metadata.step}`)), before)
    const [old, kept] = [before, await saved(next)].map(({ tensors }) =>
      tensors.flatMap(({ values }) => [...values]),
    )
    assert.ok(old?.every((value, k) => Math.abs(value - (kept?.[k] ?? Number.NaN)) < 1e-5))
    assert.deepEqual(meaning(await formatIn(next)), meaning(await formatIn(from)))
  })
