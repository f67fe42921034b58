/**
 * One member of window.ts: the mesh of a checkout, without a trainer. Arguments: the checkout and the IP address.
 * It answers each line of JSON on its input with one line.
 */
import { randomBytes } from 'node:crypto'
import { createInterface } from 'node:readline'
import { multiaddr } from '@multiformats/multiaddr'
import type { Codec } from '../../src/mesh/codec.ts'
import type { Key } from '../../test/peer/loopback.ts'

export interface Round {
  readonly step: number
  /** The size of this member's payload; 0 if it only receives. */
  readonly bytes: number
  readonly publishAt: number
  readonly expected: number
  readonly by: string
}

export interface Report {
  /** The counters of the sockets, every 10 ms. */
  readonly samples: readonly { at: number; bytesIn: number; bytesOut: number }[]
  readonly lostConnections: number
}

const [checkout, ip] = process.argv.slice(2)
const helpers: typeof import('../../test/peer/loopback.ts') = await import(
  `${checkout}/test/peer/loopback.ts`
)
const files: typeof import('../../src/peer/services/member-files.ts') = await import(
  `${checkout}/src/peer/services/member-files.ts`
)
const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]()
async function answer<Next>(value: unknown): Promise<Next> {
  console.log(JSON.stringify(value))
  return JSON.parse((await input.next()).value ?? process.exit())
}

const key = await helpers.newKey()
const roster = helpers.rosterOf(await answer<Key[]>({ peer: key.peer }))
const { host, mesh } = await helpers.startNode(key, roster, {
  listen: `/ip4/${ip}/tcp/0`,
  describe: () => ({ maxBytes: 2 ** 30, audience: 'all', isPackable: true, codec: {} as Codec<unknown> }),
})
const peers = roster.members.map(({ peer }) => peer)
let payload = Buffer.of()
await files.serveFiles(host, (_, offset) => [payload.subarray(offset)])
const addresses = await answer<string[]>(host.addresses()[0])
const dial = () => Promise.allSettled(addresses.map((address) => host.node.dial(multiaddr(address))))
await dial()

const report = { samples: [] as Report['samples'][number][], lostConnections: 0 }
const sample = () => report.samples.push({ at: Date.now(), ...host.bytes() })
setInterval(sample, 10)
host.node.addEventListener('connection:close', () => {
  report.lostConnections += 1
  void dial()
})

for (;;) {
  const { step, bytes, publishAt, expected, by } = await answer<Round>(report)
  report.samples = []
  sample()
  const tag = { step, phase: 'update', kind: 'value', round: 0 }
  payload = randomBytes(bytes)
  mesh.advance(step)
  await mesh.clock.sleep(Math.max(0, publishAt - Date.now()))
  const signal = AbortSignal.timeout(600_000)
  if (by !== 'file') {
    if (bytes > 0) await mesh.publish(tag, payload, by === 'direct' ? { to: peers } : {})
    let received = 0
    for await (const _ of mesh.listen(tag, { signal })) if (++received === expected) break
  } else if (bytes === 0)
    await files.fileFetcher(host)(peers[0] ?? '', { name: 'first-model', maxBytes: 2 ** 30, signal })
  await answer(Date.now())
  sample()
}
