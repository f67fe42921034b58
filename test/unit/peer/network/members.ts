/** Hosts on loopback for the tests of this folder. They close at the end of the test. */

import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '@libp2p/interface'
import { writeAll } from '../../../../src/peer/base/stream-io.ts'
import { createHost, type Host, type HostOptions } from '../../../../src/peer/host/host.ts'
import { unlimitedWork } from '../../../harness/hostile-peer.ts'
import { type Key, newKeys } from '../loopback.ts'

export const tcp = { listen: ['/ip4/127.0.0.1/tcp/0'] }
export const webSocket = { listen: ['/ip4/127.0.0.1/tcp/0/tls/ws'] }
export const dialOnly = { listen: [] }

/** Starts hosts that take each other for members, in the order of their peer ids. */
export async function startMembers<const T extends readonly Omit<HostOptions, 'key'>[]>(
  t: TestContext,
  ...all: T
) {
  const keys = await newKeys(all.length)
  const limits = { ...unlimitedWork, handshakeTimeoutMs: 60_000, strangerIdleMs: 600_000 }
  const hosts = await Promise.all(
    all.map((one, i) => createHost({ limits, ...one, key: (keys[i] as Key).key })),
  )
  for (const host of hosts) host.setMembers((peer) => keys.some((key) => key.peer === peer))
  t.after(() => Promise.all(hosts.map((host) => host.close())))
  return hosts as { [K in keyof T]: Host }
}

export async function until({ signal }: TestContext, condition: () => boolean): Promise<void> {
  while (!condition()) await sleep(10, undefined, { signal })
}

/** Sends `count` MiB to `receiver`, and asserts that they arrive unchanged. Returns the first bytes. */
export async function transfer(connection: Connection, receiver: Host, count: number): Promise<Buffer> {
  const data = randomBytes(count << 20)
  const received = Promise.withResolvers<string>()
  await receiver.node.handle('/test/transfer', async (stream) => {
    const hash = createHash('sha256')
    try {
      for await (const bytes of stream) hash.update(bytes.subarray())
    } finally {
      received.resolve(hash.digest('hex'))
    }
  })
  const stream = await connection.newStream('/test/transfer')
  await writeAll(stream, [data], 120_000)
  await stream.close()
  assert.equal(await received.promise, createHash('sha256').update(data).digest('hex'))
  return data.subarray(0, 16)
}
