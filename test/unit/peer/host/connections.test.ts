import assert from 'node:assert/strict'
import { test } from 'node:test'
import { peerIdFromString } from '@libp2p/peer-id'
import { defaultDialSettings, keepConnected, redialPauseMs } from '../../../../src/peer/host/connections.ts'
import { createHost, type Host } from '../../../../src/peer/host/host.ts'
import { eventually, isConnected, type Key, newKeys } from '../loopback.ts'

const quick = { tieBreakMs: 50, firstPauseMs: 20, lastPauseMs: 100, timeoutMs: 2_000 }

async function start({ key }: Key, listen = '/ip4/127.0.0.1/tcp/0'): Promise<Host> {
  const host = await createHost({ key, listen: [listen] })
  host.setMembers(() => true)
  return host
}

test('members connect to each other, and again after their connection breaks', async () => {
  const hosts = await Promise.all((await newKeys(3)).map((key) => start(key)))
  const addresses = Object.fromEntries(hosts.map((host) => [host.self, host.addresses()]))
  const kept = hosts.map((host) => keepConnected(host, addresses, quick))
  const allConnected = () =>
    Promise.all(
      hosts.flatMap((a) =>
        hosts.filter((b) => b !== a).map((b) => eventually(a, () => isConnected(a, b.self))),
      ),
    )
  await allConnected()
  const [first, ...others] = hosts as [Host, ...Host[]]
  for (const { self } of others) await first.node.hangUp(peerIdFromString(self))
  await allConnected()
  for (const { close } of kept) close()
  await Promise.all(hosts.map((host) => host.close()))
})

test('a member that restarts is dialled again, whichever peer id is smaller', async () => {
  const [low, high] = (await newKeys(2)) as [Key, Key]
  for (const [stayingKey, returningKey] of [
    [low, high],
    [high, low],
  ] as const) {
    const staying = await start(stayingKey)
    const returning = await start(returningKey)
    const [address = ''] = returning.addresses()
    const kept = keepConnected(staying, { [returning.self]: [address] }, quick)
    await eventually(staying, () => isConnected(staying, returning.self))
    await returning.close()
    await eventually(staying, () => !isConnected(staying, returning.self))
    const again = await start(returningKey, address.replace(/\/p2p\/.*/, ''))
    await eventually(staying, () => isConnected(staying, again.self))
    kept.close()
    await Promise.all([staying.close(), again.close()])
  }
})

test('after close, no member is dialled', async () => {
  const [a, b] = (await Promise.all((await newKeys(2)).map((key) => start(key)))) as [Host, Host]
  const kept = keepConnected(a, { [b.self]: b.addresses() }, { ...quick, tieBreakMs: 0 })
  await eventually(a, () => isConnected(a, b.self))
  // The handshake ends later at b, where it must not count as a second dial.
  await eventually(b, () => isConnected(b, a.self))
  kept.close()
  await a.node.hangUp(peerIdFromString(b.self))
  await eventually(b, () => !isConnected(b, a.self))
  let dialled = false
  b.node.addEventListener('connection:open', () => {
    dialled = true
  })
  // Longer than the longest pause in `quick`.
  await new Promise((resolve) => setTimeout(resolve, 300))
  assert.equal(dialled, false)
  await Promise.all([a.close(), b.close()])
})

test('a member that was away for some seconds is dialled within about a second, one that was away for long rarely', () => {
  const longest = (awayMs: number) => redialPauseMs(awayMs, defaultDialSettings, 1)
  assert.ok(longest(0) <= 300)
  assert.ok(longest(3_000) <= 1_200)
  assert.equal(redialPauseMs(3_600_000, defaultDialSettings, 0.5), defaultDialSettings.lastPauseMs)
})
