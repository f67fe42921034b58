import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { Stream } from '@libp2p/interface'
import { Uint8ArrayList } from 'uint8arraylist'
import { controlWindow, ping } from '../../../../src/peer/base/internals.ts'
import { writeAll } from '../../../../src/peer/base/stream-io.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { pieceBytes } from '../../../../src/peer/limits/pulls.ts'
import { minPieceBytes, UploadWindow } from '../../../../src/peer/pull/upload-window.ts'
import { connect, newKey } from '../loopback.ts'

const frame = Buffer.alloc(2 ** 20, 'seventeen letters')

/** Uploads `frame` to a receiver that grants `windowBytes`, and then confirms nothing. */
async function uploadToPaused(t: TestContext, windowBytes: number) {
  const start = async () => {
    const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
    t.after(() => host.close())
    host.setMembers(() => true)
    return host
  }
  const [client, server] = [await start(), await start()]
  const accepted = Promise.withResolvers<Stream>()
  await server.node.handle('/upload', (stream) => accepted.resolve(stream))
  await connect(client, server)
  const connection = client.node.getConnections()[0] ?? assert.fail()
  const receiver = await connection.newStream('/upload')
  controlWindow(receiver, () => windowBytes)
  receiver.pause()
  await ping(connection)
  const sender = await accepted.promise
  const upload = writeAll(sender, new UploadWindow(sender).split(new Uint8ArrayList(frame)), 60_000)
  // The answer follows the pieces that are on their way.
  await ping(connection)
  return { receiver, upload }
}

test('with the smallest window, two small pieces are on their way, and the rest follows their confirmation', async (t) => {
  const { receiver, upload } = await uploadToPaused(t, pieceBytes)
  assert.equal(receiver.readBufferLength, 2 * minPieceBytes)
  receiver.resume()
  const received = new Uint8ArrayList()
  for await (const piece of receiver) {
    received.append(piece)
    if (received.byteLength === frame.length) break
  }
  await upload
  assert.ok(frame.equals(received.subarray()))
})

test('with a large window, an upload needs no confirmation', async (t) => {
  const { upload } = await uploadToPaused(t, frame.length + pieceBytes)
  await assert.doesNotReject(upload)
})

test('an upload that waits for credit ends with its stream', async (t) => {
  const { receiver, upload } = await uploadToPaused(t, pieceBytes)
  receiver.abort(new Error('no longer needed'))
  await assert.rejects(upload, /closed/)
})
