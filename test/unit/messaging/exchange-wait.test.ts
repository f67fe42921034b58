/** When an exchange ends or stalls. Member 0 collects from four members, needs three, and messages take no time. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../src/lab/simulator/links.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import { Patience } from '../../../src/messaging/deadlines/patience.ts'
import { type CollectOptions, collect, synchronousWait } from '../../../src/messaging/exchange.ts'
import { SenderTable } from '../../../src/messaging/sender-table.ts'
import { note, swarm } from '../lab/simulator/small-swarm.ts'

const D = 1_000
const payload = Uint8Array.of(1)

function collector(deadlineMs: number | 'auto' = D) {
  const world = swarm({ n: 4, seed: 1, latency: constant(0) })
  const { clock, meshes } = world
  const mesh = meshes[0] ?? assert.fail()
  const from = meshes.map(({ self }) => self)
  const wait = synchronousWait({ deadlineMs, missLimit: 2 }, { f: 1, canAdapt: true })
  const options = { from, codec: bytes, wait, quorum: 3, signal: new AbortController().signal }

  /** The time of each report of a stall, and the missing members. */
  const stalls: [number, number[]][] = []
  const onWaiting = (peers: readonly string[], isStalled: boolean) =>
    isStalled && stalls.push([clock.now(), peers.map((peer) => from.indexOf(peer))])

  const send = (senders: readonly number[], afterMs = 0, tag = note(1)) => {
    for (const i of senders) clock.after(afterMs, () => void meshes[i]?.publish(tag, payload))
  }
  const endOf = async (changes: Partial<CollectOptions<Uint8Array>> = {}, tag = note(1)) => {
    mesh.advance(tag.step)
    await clock.until(collect(mesh, tag, { ...options, onWaiting, ...changes }))
    return clock.now()
  }
  return { world, mesh, from, wait, options, stalls, send, endOf }
}

test('a fixed deadline leaves three quarters of its time after the quorum, and never ends without one', async () => {
  for (const quorumAt of [0, 2 * D]) {
    const { send, endOf, stalls } = collector()
    send([0, 1])
    send([2], quorumAt)
    assert.deepEqual([await endOf(), stalls], quorumAt === 0 ? [D, []] : [2.75 * D, [[D, [2, 3]]]])
  }
})

test('a deadline that cannot move ends the exchange, however late the quorum was', async () => {
  const { send, endOf } = collector()
  send([0, 1, 2], D - 1)
  assert.equal(await endOf({ wait: { policy: 'everyone', deadlineMs: D } }), D)
})

test('patience extends the deadline, until f + 1 members have gone on', async () => {
  const { mesh, from, wait, send, endOf } = collector()
  const claim = { size: 0, isWorking: true, voteMs: 100 * D }
  const roster = () => ({ members: from, f: 1 })
  const patience = new Patience({ self: mesh.self, clock: mesh.clock, roster, ownClaim: () => claim })
  for (const peer of from.slice(1)) patience.hear(peer, claim)

  send([0, 1, 2])
  send([1, 2], 5 * D, note(2))
  assert.equal(await endOf({ wait: { ...wait, patience } }), 5.5 * D)
})

test('an absent member is not awaited', async () => {
  const { from, send, endOf } = collector()
  send([0, 1, 2])
  assert.equal(await endOf({ isAbsent: (peer) => peer === from[3] }), 0)
})

test('a member that has kept up counts as ahead only two steps later', async () => {
  const { send, endOf } = collector('auto')
  send([0, 1, 2, 3])
  await endOf()

  send([0, 1, 2], 0, note(2))
  send([3], 10, note(3))
  send([3], 20, note(4))
  assert.equal(await endOf({ maySkip: true }, note(2)), 20)
})

test('a busy member causes no stall, and is not named in one', async () => {
  const { from, send, endOf, stalls } = collector()
  send([0])
  send([1], 2 * D)
  send([2, 3], 3 * D)
  await endOf({ busy: { among: (peers) => peers.filter((peer) => peer === from[3]), watch: async () => {} } })
  assert.deepEqual(stalls, [[D, [1, 2]]])
})

test('a disconnected member that the quorum needs causes a stall at half time', async () => {
  const { world, from, send, endOf, stalls } = collector(100 * D)
  world.crash(2)
  send([0, 1, 3])
  await assert.rejects(endOf({ quorumAmong: from.slice(0, 3) }), { code: 'SIM_STALLED' })
  assert.deepEqual(stalls[0], [50 * D, [2]])
})

test('a member that reconnects is awaited again, but does not count as silent', () => {
  const { mesh, from, options } = collector()
  const senders = new SenderTable(mesh, options)
  senders.setPresent(new Set())
  assert.equal(senders.isAnyAwaited(), false)

  senders.setPresent(new Set(from))
  assert.deepEqual([senders.isAnyAwaited(), senders.silent()], [true, []])
})

test('only a member that was connected misses a deadline', () => {
  const { mesh, from, wait, options } = collector()
  const senders = new SenderTable(mesh, options)
  senders.setPresent(new Set(from.slice(0, 2)))
  senders.recordAttendance()
  assert.deepEqual(
    from.map((peer) => wait.attendance.debtOf(peer)),
    [1, 1, 0, 0],
  )
})
