import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { openPeer } from '../../../../src/daemon/start/open-peer.ts'
import { completeOptions } from '../../../../src/daemon/start/options.ts'
import { Cleanup } from '../../../../src/util/cleanup.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { HostilePeer } from '../../../harness/hostile-peer.ts'
import { newKey } from '../../peer/loopback.ts'

test('a peer that uses protocols for members is logged and blamed only after the members are known', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-peer-'))
  const cleanup = new Cleanup()
  t.after(async () => {
    await cleanup.run()
    await rm(data, { recursive: true, force: true })
  })
  const [logged, blamed] = [[] as object[], Promise.withResolvers<unknown>()]
  const log = {
    ...silentLog,
    info: (_: string, fields: object = {}) => 'code' in fields && logged.push(fields),
    warn: (_: string, fields?: object) => blamed.resolve(fields),
  }
  const options = { data, origin: { kind: 'resume' }, listen: ['/ip4/127.0.0.1/tcp/0'], log } as const
  const { faults, openHost } = await openPeer(completeOptions(options), cleanup)
  const host = await openHost()
  const connect = async () => {
    // A member with the roster opens its gossip stream as soon as it is connected.
    const other = await HostilePeer.connect({
      key: (await newKey()).key,
      rosterDigest: new Uint8Array(32),
      victim: host.addresses(),
    })
    cleanup.add(() => other.close())
    return other.self
  }

  const early = await connect()
  const stream = { protocol: 'results', abort: t.mock.fn() }
  await host.gater.membersOnly(() => assert.fail())(stream as never, { remotePeer: early } as never)
  assert.deepEqual([logged, stream.abort.mock.callCount()], [[], 1])
  assert.deepEqual(faults.counts(), [])
  host.setMembers((peer) => peer === early)
  const stranger = await connect()
  assert.deepEqual(await blamed.promise, { code: 'PEER_MEMBERS_ONLY', peer: stranger })
  assert.deepEqual(
    faults.counts().map(({ peer, code }) => [peer, code]),
    [[stranger, 'PEER_MEMBERS_ONLY']],
  )
})
