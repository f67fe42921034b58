/** Noise with medoid's shortcuts still reads and authenticates every message. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import type { Stream } from '@libp2p/interface'
import type { AbstractMultiaddrConnection } from '@libp2p/utils'
import { replaceSendData, socketOf, transportOf } from '../../../../src/peer/base/internals.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { connect, newKey } from '../loopback.ts'

/** Returns a stream's two ends. The sender's encrypted bytes are intercepted, and `deliver` passes them on. */
async function intercepted(t: TestContext) {
  const start = async () => {
    const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
    t.after(() => host.close())
    host.setMembers(() => true)
    return host
  }
  const [client, server] = [await start(), await start()]
  const accepted = Promise.withResolvers<Stream>()
  await server.node.handle('/test', (stream) => accepted.resolve(stream))
  await connect(client, server)
  const outbound = client.node.getConnections()[0] ?? assert.fail()
  const sender = await outbound.newStream('/test')
  const receiver = await accepted.promise
  const inbound = server.node.getConnections()[0] ?? assert.fail()
  const written: Uint8Array[] = []
  replaceSendData(outbound, (data) => {
    written.push(data.slice())
    return { sentBytes: data.byteLength, canSendMore: true }
  })
  const [from = assert.fail(), to = assert.fail()] = [outbound, inbound].map((end) =>
    socketOf(transportOf(end)),
  )
  while (to.bytesRead < from.bytesWritten) await once(to, 'data')
  const encrypt = (message: Uint8Array) => {
    sender.send(message)
    return Buffer.concat(written.splice(0))
  }
  const deliver = (bytes: Uint8Array) => (transportOf(inbound) as AbstractMultiaddrConnection).onData(bytes)
  return { encrypt, deliver, receiver, inbound }
}

for (const length of [10, 3_000])
  test(`a message of ${length} bytes arrives byte by byte, and a changed one ends the connection`, async (t) => {
    const { encrypt, deliver, receiver, inbound } = await intercepted(t)
    const received: Buffer[] = []
    receiver.addEventListener('message', ({ data }) => received.push(Buffer.from(data.subarray())))
    const message = Buffer.alloc(length, 'message')
    for (const byte of encrypt(message)) deliver(Uint8Array.of(byte))
    assert.deepEqual(received, [message])

    const changed = encrypt(message)
    const lastBeforeTag = changed.length - 17
    changed.writeUint8(changed.readUint8(lastBeforeTag) ^ 1, lastBeforeTag)
    deliver(changed)
    assert.deepEqual([received, inbound.status], [[message], 'aborted'])
  })
