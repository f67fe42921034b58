import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { ModelDownload } from '../../../src/daemon/recovery/model-download.ts'
import { type ModelHoldersOptions, modelHolders } from '../../../src/daemon/recovery/model-holders.ts'
import { globalChannel } from '../../../src/daemon/run/score-channels.ts'
import { ScoreExchange } from '../../../src/daemon/run/score-exchange.ts'
import { fetchStatistics } from '../../../src/daemon/run/vouch-for-one-model.ts'
import { systemClock } from '../../../src/peer/base/system.ts'
import { createHost, type Host } from '../../../src/peer/host/host.ts'
import { processProtocol, watchDuplicateKeys } from '../../../src/peer/membership/duplicate-key.ts'
import { answered, call, failed, serveCalls, unsupported } from '../../../src/peer/membership/json-call.ts'
import { patchFile, serveBlocks } from '../../../src/peer/services/file-blocks.ts'
import { fetchInParts, minPartBytes } from '../../../src/peer/services/file-parts.ts'
import { fileFetcher, serveFiles } from '../../../src/peer/services/member-files.ts'
import { statisticsProtocol } from '../../../src/results/record/agreed-model.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'

async function startHost(t: TestContext): Promise<Host> {
  const host = await createHost({ key: await generateKeyPair('Ed25519'), listen: ['/ip4/127.0.0.1/tcp/0'] })
  t.after(() => host.close())
  host.setMembers(() => true)
  return host
}

const dial = (from: Host, to: Host) => from.node.dial(to.node.getMultiaddrs())

test('f members and a stranger cannot make a peer believe that its key is in use', async (t) => {
  const [peer, a, b, stranger] = await Promise.all([startHost(t), startHost(t), startHost(t), startHost(t)])
  peer.setMembers((id) => id !== stranger.self)
  const onDuplicate = t.mock.fn()
  await watchDuplicateKeys(peer, { maxAttackers: () => 1, onDuplicate, signal: t.signal })
  const accuse = async (host: Host) => call(await dial(host, peer), processProtocol, { isDuplicate: true })
  for (const host of [a, a, stranger]) await accuse(host)
  assert.equal(onDuplicate.mock.callCount(), 0)
  await accuse(b)
  assert.equal(onDuplicate.mock.callCount(), 1)
})

test('bytes beyond the size of a file are refused, and the transfer continues where it broke off', async (t) => {
  const [server, client] = await Promise.all([startHost(t), startHost(t)])
  const file = new Uint8Array(randomBytes(1_000_000))
  const offsets: number[] = []
  await serveFiles(server, (_, offset) =>
    offsets.push(offset) === 1 ? [file.subarray(0, 999_000), new Uint8Array(1_001)] : [file.subarray(offset)],
  )
  await dial(client, server)
  const received = await fileFetcher(client)(server.self, {
    name: 'first-model',
    maxBytes: file.length,
    signal: t.signal,
  })
  assert.ok(Buffer.from(file).equals(received))
  assert.deepEqual(offsets, [0, 999_000])
})

test('two members each send a part of a large file, and one without the file sends nothing', async (t) => {
  const [client, ...servers] = await Promise.all([startHost(t), startHost(t), startHost(t), startHost(t)])
  const file = new Uint8Array(randomBytes(4 * minPartBytes + 1))
  const isAsked = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  for (const [i, server] of servers.entries()) {
    await serveFiles(server, async function* (_, offset) {
      if (i === 2) throw new Error('no such file')
      if (offset === file.length) return
      isAsked[i]?.resolve()
      await Promise.all(isAsked.map(({ promise }) => promise))
      yield file.subarray(offset)
    })
    await dial(client, server)
  }
  const peers = servers.map(({ self }) => self)
  const request = { name: 'first-model', maxBytes: file.length, signal: t.signal } as const
  const received = await fetchInParts(peers, request, { fetchFile: fileFetcher(client), clock: systemClock })
  assert.ok(Buffer.from(file).equals(received.file))
  assert.deepEqual(new Set(received.parts.map(({ peer }) => peer)), new Set(peers.slice(0, 2)))
})

test('only the blocks that differ travel, also across a break, unless most differ or the sender is older', async (t) => {
  const [server, earlier, client] = await Promise.all([startHost(t), startHost(t), startHost(t)])
  await using directory = await makeTemporaryDirectory('blocks')
  const [path, file] = [join(directory.path, 'model'), randomBytes(2 ** 20 + 100)]
  await writeFile(path, file)
  const readBlocks = await serveBlocks(server, path, file.length)
  let sent = 0
  await serveFiles(server, async function* (_, offset, blocks = '') {
    for await (const piece of readBlocks(blocks, offset)) {
      sent += piece.length
      yield piece
    }
  })
  await serveFiles(earlier, () => [])
  await Promise.all([dial(client, server), dial(client, earlier)])
  const own = Buffer.from(file)
    .fill(0, 70_000, 70_100)
    .fill(0, 2 ** 20)
  assert.equal(await patchFile(client, [earlier.self], own, t.signal), undefined)
  assert.equal(await patchFile(client, [server.self], randomBytes(file.length), t.signal), undefined)
  assert.ok(file.equals((await patchFile(client, [server.self], own, t.signal)) ?? own))
  assert.equal(sent, 65_536 + 100)
  const resumed = await buffer(readBlocks('01011', 65_536 + 9))
  assert.ok(resumed.equals(file.subarray(3 * 65_536 + 9, 5 * 65_536)))
})

test('a call ends as unsupported, failed or answered, and a request for statistics outlasts failures', async (t) => {
  const [server, client] = await Promise.all([startHost(t), startHost(t)])
  const connection = await dial(client, server)
  assert.deepEqual(await call(undefined, statisticsProtocol, {}), failed)
  assert.deepEqual(await call(connection, statisticsProtocol, {}), unsupported)
  let failures = 3
  await serveCalls(server, statisticsProtocol, () => {
    if (failures-- > 0) throw new Error('broken')
    return { statistics: 'AQID' }
  })
  assert.deepEqual(await call(connection, statisticsProtocol, {}), failed)
  const exchange = { connected: () => new Map([[server.self, connection]]) }
  assert.deepEqual(await fetchStatistics(server.self, { exchange, signal: t.signal }), Buffer.of(1, 2, 3))
  assert.deepEqual(await call(connection, statisticsProtocol, {}), answered({ statistics: 'AQID' }))
})

test('the exchange of scores settles while a member still withholds its answer', async (t) => {
  const [own, stalling] = await Promise.all([startHost(t), startHost(t)])
  const connection = await dial(own, stalling)
  const [called, released] = [Promise.withResolvers<void>(), Promise.withResolvers<never>()]
  await serveCalls(stalling, globalChannel.exchange, () => {
    called.resolve()
    return released.promise
  })
  const exchange = new ScoreExchange(globalChannel, own, 'run', () => assert.fail('no report was sent'))
  exchange.offer({ step: 1, report: { classes: ['a', 'b'], groups: [[], []] } })
  await called.promise
  await exchange.settle(1, t.signal)
  assert.ok(
    connection.streams.some(({ protocol, status }) => protocol.endsWith('/scores') && status === 'open'),
  )
  released.reject(new Error('the test is over'))
})

test('a download shows progress while its sender gives way to an update', async (t) => {
  const [server, client] = await Promise.all([startHost(t), startHost(t)])
  const giveWay = t.mock.method(server.uploads.priority, 'giveWay', async () => false)
  await serveFiles(server, () => [new Uint8Array(100_000)])
  await dial(client, server)
  const onBytes = t.mock.fn()
  await fileFetcher(client)(server.self, {
    name: 'first-model',
    maxBytes: 100_000,
    onBytes,
    signal: t.signal,
  })
  assert.equal(onBytes.mock.callCount(), giveWay.mock.callCount())
})

test("a final model arrives without the optimiser's state, and a model to train from with it", async (t) => {
  const [server, client] = await Promise.all([startHost(t), startHost(t)])
  const [header, parameters, moment] = [Uint32Array.of(7), Float32Array.of(1, 2), Float32Array.of(3, 4)]
  await serveFiles(server, () => [Buffer.concat([header, parameters, moment].map(bytesOf))])
  await dial(client, server)
  const size = { dimension: parameters.length, stateVectors: 1 }
  const holders = modelHolders({ ...size, fetchFile: fileFetcher(client) } as ModelHoldersOptions)
  const download = new ModelDownload(size)
  const final = await holders.fetch(server.self, t.signal, { digest: undefined, download })
  assert.deepEqual(final, { step: 7, parameters })
  const latest = await holders.fetch(server.self, t.signal)
  assert.deepEqual(latest?.optimiserState?.share(), [bytesOf(moment)])
})
