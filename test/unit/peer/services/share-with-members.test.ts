import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import * as z from 'zod'
import { createHost } from '../../../../src/peer/host/host.ts'
import { answerOf, call, serveCalls } from '../../../../src/peer/membership/json-call.ts'
import { shareWithMembers } from '../../../../src/peer/services/share-with-members.ts'
import { connect, newKeys } from '../loopback.ts'
import { dialOnly, startMembers, webSocket } from '../network/members.ts'

const protocol = { name: 'note', request: z.int(), answer: z.int(), maxBytes: 16 } as const

async function pair(t: TestContext, isServing = true) {
  const [a, b] = await startMembers(t, dialOnly, webSocket)
  await connect(a, b)
  const state = { value: 1, failures: 0, received: [] as number[] }
  const sender = shareWithMembers(a, protocol, { valueFor: () => state.value, onValue() {} })
  const receiver = shareWithMembers(b, protocol, {
    valueFor: () => 0,
    onValue(_, value) {
      state.received.push(value)
      if (state.failures-- > 0) throw new Error('not ready')
    },
  })
  if (isServing) await receiver.serve()
  const tell = (...values: number[]) => {
    for (const value of values) {
      state.value = value
      sender.changed()
    }
    return sender.settled(t.signal)
  }
  const calls = (count: number) =>
    sender.settled(t.signal, { isAwaited: () => state.received.length < count })
  return { a, b, state, sender, receiver, tell, calls }
}

test('only the latest news are sent, and again after a failure and on a new connection', {
  timeout: 20_000,
}, async (t) => {
  const { a, b, state, tell, calls } = await pair(t)
  await tell(1, 2, 3)
  await tell(3)
  state.failures = 1
  await tell(4)
  await calls(4)
  await a.node.hangUp(b.node.peerId)
  await connect(a, b)
  await calls(5)
  assert.deepEqual(state.received, [1, 3, 4, 4, 4])
})

test('a first call that fails is repeated', { timeout: 20_000 }, async (t) => {
  const { state, tell, calls } = await pair(t)
  state.failures = 2
  await tell(1)
  await calls(3)
  assert.deepEqual(state.received, [1, 1, 1])
})

test('a member that lacks the protocol is tried once, and then only on request', async (t) => {
  const { b, state, sender, receiver, tell } = await pair(t, false)
  await tell(1)
  await receiver.serve()
  for (const value of [2, 3]) await tell(value)
  sender.ask(b.self)
  await sender.settled(t.signal)
  assert.deepEqual(state.received, [3])
})

test('a value that an answer has replaced is sent again when it returns', async (t) => {
  const { a, state, sender, receiver, tell } = await pair(t)
  await sender.serve()
  await tell(1)

  state.value = 2
  receiver.ask(a.self)
  await receiver.settled(t.signal)
  await tell(1)
  assert.deepEqual(state.received, [1, 2, 1])
})

test('an answer with the value of the last call causes no further call', async (t) => {
  const { a, state, sender, receiver, tell } = await pair(t)
  await sender.serve()
  await tell(1)

  receiver.ask(a.self)
  await receiver.settled(t.signal)
  await tell(1)
  assert.deepEqual(state.received, [1, 1])
})

test('a value is sent again if an answer has replaced it during its own call', async (t) => {
  const { a, b, state, sender, tell } = await pair(t, false)
  await sender.serve()
  await serveCalls(b, protocol, async (value) => {
    if (state.received.push(value) > 1) return 0

    state.value = 2
    state.received.push(answerOf(await call(b.links.connection(a.self), protocol, 0)) ?? -1)
    state.value = 1
    sender.changed()
    return 0
  })

  await tell(1)
  assert.deepEqual(state.received, [1, 2, 1])
})

test('an answer that a later call has overtaken does not stay', { timeout: 20_000 }, async (t) => {
  const { a, b, state, receiver } = await pair(t)
  await serveCalls(a, protocol, async () => {
    const answer = state.value
    state.value = 2
    if (answer === 1) await call(a.links.connection(b.self), protocol, state.value)
    return answer
  })

  receiver.changed()
  await receiver.settled(t.signal, { isAwaited: () => state.received.at(-1) !== 2 })
  assert.deepEqual(state.received, [2, 1, 2])
})

test('an answer that no call has crossed is not asked for again', async (t) => {
  const { a, state, sender, receiver, tell } = await pair(t)
  await sender.serve()
  await tell(1)

  state.value = 2
  receiver.ask(a.self)
  await receiver.settled(t.signal)
  receiver.changed()
  await receiver.settled(t.signal)
  assert.deepEqual(state.received, [1, 2])
})

test('a call carries the value from its start, even if that changes in place', async (t) => {
  const [a, b] = await startMembers(t, dialOnly, webSocket)
  await connect(a, b)
  const lists = { ...protocol, request: z.array(z.int()), answer: z.array(z.int()) }
  const [own, received]: [number[], number[][]] = [[1], []]
  await shareWithMembers(b, lists, { valueFor: () => [], onValue: (_, list) => received.push(list) }).serve()

  const sender = shareWithMembers(a, lists, { valueFor: () => own, onValue() {} })
  sender.changed()
  own.push(2)
  await sender.settled(t.signal)
  assert.deepEqual(received, [[1]])
})

test('the value of a second process with the same key ends with it', { timeout: 20_000 }, async (t) => {
  const [member] = await startMembers(t, webSocket)
  member.setMembers(() => true)
  const received: number[] = []
  const sharing = shareWithMembers(member, protocol, {
    valueFor: () => 0,
    onValue: (_, value) => received.push(value),
  })
  await sharing.serve()
  sharing.changed()

  const [{ key } = assert.fail()] = await newKeys(1)
  const startTwin = async (value: number) => {
    const host = await createHost({ key, listen: [] })
    t.after(() => host.close())
    host.setMembers(() => true)
    await shareWithMembers(host, protocol, { valueFor: () => value, onValue() {} }).serve()
    await connect(host, member)
    await sharing.settled(t.signal, { isAwaited: () => !received.includes(value) })
    return host
  }
  await startTwin(1)
  const second = await startTwin(2)

  await second.close()
  await sharing.settled(t.signal, { isAwaited: () => received.at(-1) !== 1 })
  assert.deepEqual(received, [1, 2, 1])
})
