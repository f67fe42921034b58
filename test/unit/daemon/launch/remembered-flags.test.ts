import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { rm, truncate, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { withRememberedFlags } from '../../../../src/cli/doctor/start.ts'
import type { UpFlags } from '../../../../src/cli/swarm/up.ts'
import { rememberFlags } from '../../../../src/daemon/launch/remembered-flags.ts'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { lostOptionsWarning } from '../../../../src/daemon/state/require-options.ts'
import { readRunState } from '../../../../src/daemon/state/run-state.ts'
import { makeStateDirectory, writeMembership } from '../../../../src/daemon/state/state-directory.ts'
import { readOptions } from '../../../../src/daemon/state/stored-options.ts'
import { createIdentity, newIdentity } from '../../../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { formatSwarmDescription, readSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { restoreDirectory } from '../../../releases/releases.ts'
import { dryUp, noFlags, temporaryFolder } from '../../cli/swarm/dry-up.ts'

const home = process.cwd()
const loopback = ['/ip4/127.0.0.1/tcp/4001']
const otherId = 'ab'.repeat(32)

/** Enters a new folder, in which a swarm has admitted the peer in `data`, which was started with `first`. */
async function admitted(t: TestContext, first: object, { data = 'state' } = {}) {
  t.after(() => process.chdir(home))
  process.chdir(await temporaryFolder(t))
  await makeStateDirectory(data)
  await writeFile('s.yaml', JSON.stringify({ n: 1, f: 0 }))
  const founder = await createIdentity(keyPath(data))
  const document = await signDocument(
    founder,
    formatSwarmDescription((await readSwarmFile('s.yaml')).settings),
  )
  const swarmId = swarmIdOf(document)
  const { signature, roster } = await signRoster(
    founder,
    rosterOf(swarmId, [{ peer: founder.peer, role: 'peer' }]),
  )
  const signed = { signature, roster: { ...roster, members: [...roster.members] } }
  await writeMembership(data, { document, signed, addresses: {}, hasBegun: true })
  rememberFlags(data, swarmId, { ...noFlags, ...first }, silentLog)
  return { data, swarmId, join: `${loopback}/p2p/${founder.peer}`, swarm: 's.yaml' }
}

const choices = {
  publishMetrics: true,
  evaluateOnly: true,
  best: 'loss',
  outsideProof: true,
  calibration: false,
}

for (const [directory, ...named] of [
  ['state', 'data'],
  ['state', 'data', 'join'],
  ['state', 'data', 'join', 'swarmId'],
  ['state', 'data', 'swarmId'],
  ['state', 'data', 'swarm'],
  ['.medoid/peer-1', 'join'],
  ['.medoid/founder', 'swarm'],
  ['.medoid/founder'],
] as const)
  test(`a return to ${directory} by [${named}] keeps its options`, async (t) => {
    const words = await admitted(t, { ...choices, dialOnly: true, dataset: 'ward.csv' }, { data: directory })
    const typed = Object.fromEntries(named.map((name) => [name, words[name]]))
    const expected = { ...choices, dataset: resolve('ward.csv') }
    // Without any option, doctor checks only the machine.
    if (named.length > 0)
      assert.partialDeepStrictEqual(await withRememberedFlags({ ...noFlags, ...typed }), {
        ...expected,
        dialOnly: true,
      })
    const options = await dryUp(typed)
    assert.deepEqual(options.listen, [])
    assert.partialDeepStrictEqual(options, expected)
  })

test('the command line overrides the directory, which never names a program', async (t) => {
  const programs = { trainer: 'python program.py', rule: './program.ts', attack: './program.ts' }
  const { data } = await admitted(t, { ...choices, ...programs, dialOnly: true, dataset: 'ward.csv' })
  assert.doesNotMatch(readFileSync(join(data, 'options.json'), 'utf8'), /program/)
  const moved = { listen: loopback, dataset: 'moved.csv', publishMetrics: false, calibration: true }
  assert.partialDeepStrictEqual(await dryUp({ data, ...moved }), { ...choices, ...moved })
})

test('--publish-scores is remembered until a start withdraws it, even one that fails', async (t) => {
  const { data } = await admitted(t, { ...choices, publishScores: true })
  assert.partialDeepStrictEqual(await dryUp({ data }), { publishScores: true })
  await dryUp({ data, publishScores: false })
  assert.partialDeepStrictEqual(await dryUp({ data }), { ...choices, publishScores: false })
})

test('--no-publish-metrics holds although its start has failed', async (t) => {
  const { data } = await admitted(t, choices)
  await dryUp({ data, publishMetrics: false })
  assert.partialDeepStrictEqual(await dryUp({ data }), { ...choices, publishMetrics: false })
})

test('a new --announce or --upnp opens no further interface', async (t) => {
  const { data } = await admitted(t, { listen: loopback, announce: ['/ip4/192.0.2.1/tcp/1'] })
  for (const typed of [{ announce: ['/ip4/192.0.2.2/tcp/1'] }, { announce: [], upnp: true }]) {
    const { listen, announce } = await dryUp({ data, ...typed })
    assert.deepEqual([listen, announce], [loopback, typed.announce])
  }
})

test('another swarm inherits a closed port, but neither data nor consents', async (t) => {
  const {
    data,
    swarmId,
    join: address,
    swarm,
  } = await admitted(t, { ...choices, dialOnly: true, dataset: 'a.csv' })
  const start = async (typed: Partial<UpFlags>) => {
    const { listen, dataset, publishMetrics, outsideProof } = await dryUp(typed)
    return [listen, dataset, publishMetrics, outsideProof]
  }
  const closed = [[], undefined, undefined, false]
  assert.deepEqual(await start({ data: 'next', from: data, join: address, swarmId: otherId }), closed)
  // As after a stop while the members were gathering.
  await rm(join(data, 'swarm.json'))
  assert.deepEqual(await start({ data, join: address }), closed)
  assert.deepEqual(await start({ data, join: address, swarmId: otherId }), closed)
  assert.deepEqual(await start({ data, join: address, swarmId }), [[], resolve('a.csv'), true, true])
  assert.equal((await dryUp({ data, swarm })).listen, undefined, 'a founder needs a port')
})

test("a founder's --dataset holds until its swarm file names other data", async (t) => {
  const { data, swarm } = await admitted(t, { dataset: 'typed', datasetOfFile: 'old' })
  for (const [named, expected] of [
    ['./old', 'typed'],
    ['./new', 'new'],
  ] as const) {
    await writeFile(swarm, JSON.stringify({ task: { data: named } }))
    assert.equal(resolve(`${(await dryUp({ data, swarm })).dataset}`), resolve(expected))
  }
})

test('no command line replaces damaged options', async (t) => {
  const { data, join: address } = await admitted(t, { dialOnly: true })
  await truncate(join(data, 'options.json'), 10)
  for (const typed of [{}, { join: address }, { listen: loopback }, { join: address, dialOnly: true }])
    await assert.rejects(dryUp({ data, ...typed }), { code: 'COMMAND_BAD_OPTION', message: /options\.json/ })
})

test('edited options hold, and a mistake in them is named', async (t) => {
  const { data } = await admitted(t, { minCount: 20 })
  const path = join(data, 'options.json')
  const text = readFileSync(path, 'utf8')
  const startWith = async (entry: string) => {
    await writeFile(path, `\uFEFF${text.replace('"minCount": 20', entry)}`)
    return dryUp({ data })
  }
  assert.equal((await startWith('"minCount": 30')).minCount, 30)
  await assert.rejects(startWith('"mincount": 30'), /options\.json.*mincount/)
  await assert.rejects(startWith('"minCount": "30"'), /options\.json.*other\.minCount/)
})

test("where no peer has run, a user's options.json is no damage", async (t) => {
  const data = await temporaryFolder(t)
  await writeFile(join(data, 'options.json'), 'my options.json')
  assert.equal(await readOptions(data), undefined)
})

test('a return with the id of another swarm is refused', async (t) => {
  const { data } = await admitted(t, {})
  await assert.rejects(dryUp({ data, swarmId: otherId }), { code: 'DAEMON_ANOTHER_SWARM' })
})

test('a member without a port cannot found the next run, as it could not found the first', async (t) => {
  const data = await temporaryFolder(t)
  await restoreDirectory('b1114abd', 'finished', data)
  rememberFlags(data, otherId, { ...noFlags, dialOnly: true }, silentLog)
  const more = { data, rounds: 30, add: [(await newIdentity()).peer] }
  await assert.rejects(dryUp(more), { code: 'DAEMON_CANNOT_CONTINUE', message: /Pass --listen/ })
  assert.equal((await dryUp({ ...more, listen: loopback })).origin.kind, 'found')
})

test(`a restart keeps the site's safeguards, and another swarm its minimum count`, async (t) => {
  const safeguards = { minCount: 20, evaluateOnly: true, publishMetrics: false }
  const { data, join: address } = await admitted(t, { ...safeguards, dialOnly: true })
  const restarted = await dryUp({ data })
  assert.partialDeepStrictEqual(restarted, safeguards)
  const next = await dryUp({ data: 'next', from: data, join: address, swarmId: otherId })
  assert.deepEqual([restarted.listen, next.listen, next.minCount], [[], [], 20])
})

test('another swarm does not inherit a lowered minimum count', async (t) => {
  const { data, join: address } = await admitted(t, { minCount: 2 })
  assert.equal(
    (await dryUp({ data: 'next', from: data, join: address, swarmId: otherId })).minCount,
    undefined,
  )
})

test('a complete command line still starts after a script has saved its own options.json', async (t) => {
  const { data, join: address } = await admitted(t, { dialOnly: true })
  await writeFile(join(data, 'options.json'), '{"clip": Infinity, "network": "resnet"}')
  assert.match(`${lostOptionsWarning(await readRunState(data))}`, /overwritten.*--min-count/)
  await assert.rejects(dryUp({ data, join: address }), { code: 'COMMAND_BAD_OPTION' })
  assert.deepEqual((await dryUp({ data, join: address, dialOnly: true })).listen, [])
})
