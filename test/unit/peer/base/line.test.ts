import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { Stream } from '@libp2p/interface'
import { muxerOf } from '../../../../src/peer/base/internals.ts'
import { Line, lineOf } from '../../../../src/peer/base/line.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { openForRequest } from '../../../../src/peer/host/open-stream.ts'
import { maxDownloadWindowBytes, pieceBytes } from '../../../../src/peer/limits/pulls.ts'
import { connect, newKey } from '../loopback.ts'

test('the window grows with the line, outlasts a pause, and shrinks without starving the sender', () => {
  const line = new Line()
  let [now, window] = [0, 0]
  const download = (mbit: number) => {
    for (let piece = 0; piece < 200; piece++) {
      const before = window
      now += (8e-3 * pieceBytes) / mbit
      window = line.windowAfter(pieceBytes, now)
      assert.ok(window > before - pieceBytes, 'each piece earns new credit')
    }
    return window
  }
  line.onReceived(0, 200)
  assert.equal(download(400), maxDownloadWindowBytes)
  now += 600_000
  assert.equal(line.windowAfter(0, now), maxDownloadWindowBytes)
  line.onReceived(0, 20_000)
  assert.ok(download(2) < 1.5 * pieceBytes)
})

/** A connection to a host that echoes on `/echo`. */
async function connected(t: TestContext) {
  const start = async () => {
    const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
    t.after(() => host.close())
    host.setMembers(() => true)
    return host
  }
  const [client, server] = [await start(), await start()]
  const credits: number[] = []
  await server.node.handle('/echo', async (stream) => {
    for await (const data of stream) {
      credits.push(Reflect.get(stream, 'sendWindowCapacity'))
      stream.send(data)
    }
  })
  await connect(client, server)
  const connection = client.node.getConnections()[0] ?? assert.fail()
  const open = () => openForRequest(connection, '/echo', 60_000)
  return { client, server, connection, credits, open, line: lineOf(muxerOf(connection)) }
}

async function echo(stream: Stream): Promise<string> {
  stream.send(Buffer.from('\x02hi'))
  const { value } = await stream[Symbol.asyncIterator]().next()
  return Buffer.from(value.subarray(1)).toString()
}

test('a new download has its share of the window before its first byte', async (t) => {
  const { line, credits, open } = await connected(t)
  line.windowAfter(2 * maxDownloadWindowBytes, 0)
  for (const closes of [true, false, false]) {
    const stream = await open()
    lineOf(stream).addDownload(stream)
    await echo(stream)
    if (closes) stream.abort(new Error('done'))
  }
  assert.deepEqual(
    credits.map((bytes) => Math.round(bytes / 2 ** 20)),
    [16, 16, 8],
  )
})

test('only the first stream waits for the choice of a protocol, and a later refusal aborts', async (t) => {
  const { server, line, open } = await connected(t)
  assert.equal(await echo(await open()), 'hi')
  const before = line.receivedBytes
  const stream = await open()
  assert.deepEqual([line.receivedBytes, stream.protocol], [before, '/echo'])
  assert.equal(await echo(stream), 'hi')
  await server.node.unhandle('/echo')
  await assert.rejects(echo(await open()), /other bytes/)
})

test('a connection with a late ping lives while other bytes arrive, and no longer', async (t) => {
  const { client, connection, open } = await connected(t)
  Reflect.set(muxerOf(connection), 'ping', () => new Promise(() => {}))
  const stream = await open()
  for (let probe = 0; probe < 20; probe++) {
    client.links.probe()
    assert.equal(connection.status, 'open')
    await echo(stream)
  }
  for (let probe = 0; probe < 9; probe++) client.links.probe()
  assert.equal(connection.status, 'aborted')
})
