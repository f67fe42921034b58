import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createHost } from '../../../src/peer/host/host.ts'
import { newIdentity } from '../../../src/peer/identity.ts'
import { maxStrangers } from '../../../src/peer/limits/connections.ts'
import { openFounderChannel, servePolls } from '../../../src/peer/services/study-channel.ts'

test('more sites than the limit on strangers all reach the founder, and nobody else answers for it', async (t) => {
  const founder = await createHost({ key: (await newIdentity()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  t.after(() => founder.close())
  await servePolls(founder, async (poll, caller) =>
    poll.startsWith('?') ? undefined : `${poll.length} from ${caller}`,
  )
  const [address = ''] = founder.addresses()
  const open = async (target: string) => {
    const channel = await openFounderChannel(target, await newIdentity(), t.signal)
    t.after(() => channel[Symbol.asyncDispose]())
    return channel
  }

  const first = await open(address)
  assert.equal(await first.poll('hello'), `5 from ${first.caller}`)
  await assert.rejects(first.poll('x'.repeat(500_000)))
  // Together these exceed what a stranger may send on one connection.
  for (let i = 0; i < 5; i++) assert.match(await first.poll('x'.repeat(350_000)), /^350000 from/)
  const unlucky = await open(address)
  for (let i = 0; i < 2; i++) await assert.rejects(unlucky.poll('?'.repeat(400_000)))
  assert.match(await unlucky.poll('x'.repeat(350_000)), /^350000 from/, 'unanswered polls count too')
  const misled = await open(address.replace(founder.self, (await newIdentity()).peer))
  await assert.rejects(misled.poll('hello'))

  // Sites that have their answer keep polling, and so keep competing for the places.
  const channels = await Promise.all(Array.from({ length: maxStrangers + 4 }, () => open(address)))
  const waiting = new Set(channels)
  const keepPolling = async (channel: (typeof channels)[number]) => {
    while (waiting.size > 0) {
      if ((await channel.poll('hello').catch(() => '')) === `5 from ${channel.caller}`)
        waiting.delete(channel)
      await sleep(500, undefined, { signal: t.signal })
    }
  }
  await Promise.all(channels.map(keepPolling))
})
