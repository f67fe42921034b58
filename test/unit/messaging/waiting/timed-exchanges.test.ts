/** When LEARN with a round limit stops waiting. Member 0 is tested, f is 1, and messages take no time. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../src/lab/simulator/links.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { TimedExchanges } from '../../../../src/messaging/waiting/timed-exchanges.ts'
import { exchangeTimes } from '../../../../src/messaging/waiting/wait-times.ts'
import { note, swarm } from '../../lab/simulator/small-swarm.ts'

const settings = { deadlineMs: 400, roundLimitMs: 60_000 }
const times = exchangeTimes(settings, { n: 4, modelBytes: 1 })
const { messageMs: delta, updatesMs: X, modelsMs: Y } = times
const limit = settings.roundLimitMs + 4 * delta
const vector = Uint8Array.of(1)

function member() {
  const { clock, meshes } = swarm({ n: 4, seed: 1, latency: constant(0) })
  const mesh = meshes[0] ?? assert.fail()
  const { signal } = new AbortController()
  const exchanges = new TimedExchanges(mesh, { waiting: { settings }, times, f: 1, quorum: 3, signal })

  return {
    train: (ms: number) => clock.until(mesh.clock.sleep(ms)),
    send(senders: readonly number[], tag = note(1), afterMs = 0) {
      for (const i of senders) clock.after(afterMs, () => void meshes[i]?.publish(tag, vector))
    },
    async exchange(tag = note(1)) {
      let hasStalled = false
      const onWaiting = (_: unknown, isStalled: boolean) => (hasStalled ||= isStalled)
      mesh.advance(tag.step)
      const { received } = await clock.until(exchanges.exchange(tag, vector, { codec: bytes, onWaiting }))
      return { endedAt: clock.now(), count: received.length, hasStalled }
    },
  }
}

test('the first exchange waits for the limit, and each later one for its place in the timetable', async () => {
  const { send, exchange } = member()
  const closedAt = X + limit
  const ends = [
    [note(1, 0), closedAt],
    [note(1, 1), closedAt + X + Y],
    [note(1, 2), closedAt + X + 2 * Y],
    [note(2, 0), closedAt + X + 2 * Y + limit],
  ] as const

  for (const [tag, endedAt] of ends) {
    send([1, 2], tag)
    assert.deepEqual(await exchange(tag), { endedAt, count: 3, hasStalled: false })
  }
})

test('a round that follows a quick one lasts up to L + 16 delta without delays, and each further one L + 10 delta', async () => {
  const { send, exchange } = member()
  const ends: number[] = []
  for (const step of [1, 2, 3, 4])
    for (const tag of [note(step, 0), note(step, 1)]) {
      send(step === 1 ? [1, 2, 3] : [1, 2], tag)
      ends[step - 1] = (await exchange(tag)).endedAt
    }

  const deltas = ends.slice(1).map((end, i) => (end - Number(ends[i]) - settings.roundLimitMs) / delta)
  assert.deepEqual(deltas, [16, 10, 10])
})

test('a member follows delta after f + 1 others have sent in the next exchange or step', async () => {
  for (const later of [note(1, 1), note(2)]) {
    const { send, exchange } = member()
    send([1, 2])
    send([1], later, 1_000)
    send([2, 3], later, 2_000)
    assert.equal((await exchange()).endedAt, 2_000 + delta)
  }
})

test('without a quorum, neither the limit nor the others end an exchange', async () => {
  const { send, exchange } = member()
  send([1])
  send([1, 2], note(1, 1))
  send([2], note(1), 5 * limit)
  assert.deepEqual(await exchange(), { endedAt: 5 * limit, count: 3, hasStalled: true })
})

test('a member that has exceeded the limit takes all vectors in its inbox, and reports no stall', async () => {
  const { train, send, exchange } = member()
  send([1, 2, 3])
  await train(2 * limit)
  assert.deepEqual(await exchange(), { endedAt: 2 * limit, count: 4, hasStalled: false })
})

test('with one exchange in a step, unused limits do not add up', async () => {
  const { send, exchange } = member()
  for (const step of [1, 2, 3]) {
    send([1, 2, 3], note(step))
    await exchange(note(step))
  }

  send([1, 2], note(4), 1_000)
  assert.equal((await exchange(note(4))).endedAt, 1_000 + X + limit)
})

test('with one exchange in a step, the step after a stall has one whole limit', async () => {
  const { send, exchange } = member()
  send([1, 2], note(1), 5 * limit)
  await exchange()

  send([1, 2], note(2), 1_000)
  assert.equal((await exchange(note(2))).endedAt, 6 * limit)
})

test('with one exchange in a step, unused limits do not delay the report of a stall', async () => {
  for (const [quorumAt, hasStalled] of [
    [2 * limit, false],
    [3 * limit, true],
  ] as const) {
    const { send, exchange } = member()
    for (let step = 1; step <= 5; step++) {
      send([1, 2, 3], note(step))
      await exchange(note(step))
    }

    send([1, 2], note(6), quorumAt)
    assert.deepEqual(await exchange(note(6)), { endedAt: quorumAt + X + limit, count: 3, hasStalled })
  }
})
