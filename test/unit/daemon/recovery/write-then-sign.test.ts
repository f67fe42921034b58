import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import {
  publishReserved,
  recordStartBeforePublishing,
} from '../../../../src/daemon/recovery/write-then-sign.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { Mesh, Tag } from '../../../../src/messaging/mesh.ts'

const word = Uint8Array.of(1)
const tagAt = (step: number, round = 0) => ({ step, phase: 'note', kind: 'word', round })

/** One of two members, whose words reach `heard` with the number of records that were made by then. */
function member(record: () => Promise<void>) {
  const describe = () => () => ({ maxBytes: 8, codec: bytes, audience: 'all' }) as const
  const { meshes } = simulate({ n: 2, seed: 1, describe })
  const inner = meshes[0] as Mesh
  const published: number[] = []
  const spied: Mesh = Object.assign(Object.create(inner), {
    publish: async (tag: { readonly step: number }) => void published.push(tag.step),
    offer: (tag: { readonly step: number }, payload: Uint8Array) =>
      void published.push(tag.step, ...(payload as Uint8Array)),
  })
  return { published, mesh: recordStartBeforePublishing(spied, record) }
}

test('the start of training is recorded once, before the first message of a step is published', async () => {
  const written = Promise.withResolvers<void>()
  let records = 0
  const { published, mesh } = member(() => {
    records++
    return written.promise
  })
  await mesh.publish(tagAt(0), word)
  assert.deepEqual([records, published], [0, [0]])

  const publishing = [mesh.publish(tagAt(1), word), mesh.publish(tagAt(1, 1), word)]
  await Promise.resolve()
  assert.deepEqual([records, published], [1, [0]])
  written.resolve()
  await Promise.all(publishing)
  await mesh.publish(tagAt(2), word)
  assert.deepEqual([records, published], [1, [0, 1, 1, 2]])
})

test('a peer that cannot record the start publishes nothing of a step', async () => {
  const { published, mesh } = member(() => Promise.reject(new Error('disk full')))
  for (const step of [1, 2]) await assert.rejects(mesh.publish(tagAt(step), word), /disk full/)
  assert.deepEqual(published, [])
})

test('an offer for a step becomes available after the record, with the payload that it had when it was made', async () => {
  const written = Promise.withResolvers<void>()
  const { published, mesh } = member(() => written.promise)
  const payload = Uint8Array.of(7)
  mesh.offer(tagAt(1), payload)
  payload[0] = 8
  mesh.offer(tagAt(1), Uint8Array.of(9))
  await Promise.resolve()
  assert.deepEqual(published, [])
  written.resolve()
  await mesh.publish(tagAt(1, 1), word)
  assert.deepEqual(published, [1, 7, 1, 9, 1])
})

/** A member that may publish from step 5 on. Each write ends only in a later turn of the event loop. */
function returningMember({ failing = '', duringWrite = () => {} } = {}) {
  const events: string[] = []
  const rules = { from: 5, floor: 4 }
  const write = async (event: string) => {
    await setImmediate()
    if (event.startsWith('reserve')) duringWrite()
    if (event === failing) throw new Error('disk full')
    events.push(event)
  }
  const sign = ({ kind }: Tag, payload: Uint8Array) => void events.push(`sign ${kind} ${payload}`)
  const mesh = publishReserved(
    { publish: async (tag: Tag, payload: Uint8Array) => sign(tag, payload), offer: sign } as unknown as Mesh,
    {
      mayPublish: (step) => step >= rules.from,
      reserve: (step) => (step > rules.floor ? Object.assign(rules, { floor: step }).floor : undefined),
      published() {},
    },
    (floor) => write(`reserve ${floor}`),
    {
      store: async (messages) =>
        messages.length > 0 ? write(`store ${messages.map(({ tag }) => tag.kind)}`) : undefined,
      isResent: ({ kind }) => kind === 'resent',
    },
  )
  return { mesh, events, rules }
}

const tagOf = (kind: string, step = 5): Tag => ({ ...tagAt(step), kind })

test('a message is stored, then its step is reserved, and only then is it signed', async () => {
  const { mesh, events } = returningMember()
  await mesh.publish(tagOf('commit'), word)
  assert.deepEqual(events, ['store commit', 'reserve 5', 'sign commit 1'])
})

test('a closing is stored in one write with its list, which is copied and offered first', async () => {
  const { mesh, events } = returningMember()
  const list = Uint8Array.of(7)
  mesh.offer(tagOf('list'), list)
  list[0] = 8
  await mesh.publish(tagOf('close'), word)
  assert.deepEqual(events, ['store list,close', 'reserve 5', 'sign list 7', 'sign close 1'])
})

test('a member signs nothing under a tag that it has resent, or in a step that it skips', async () => {
  const { mesh, events } = returningMember()
  for (const tag of [tagOf('resent'), tagOf('skipped', 4)]) {
    mesh.offer(tag, word)
    await mesh.publish(tag, word)
  }
  await setImmediate()
  assert.deepEqual(events, ['store skipped,skipped'])
})

test('a member that gives up its step during the write does not sign', async () => {
  const { mesh, events, rules } = returningMember({
    duringWrite: () => void Object.assign(rules, { from: 6 }),
  })
  await mesh.publish(tagOf('commit'), word)
  assert.deepEqual(events, ['store commit', 'reserve 5'])
})

test('a member signs nothing that it cannot store, and nothing after a failed reservation', async () => {
  const unstored = returningMember({ failing: 'store commit' })
  await assert.rejects(unstored.mesh.publish(tagOf('commit'), word), /disk full/)
  assert.deepEqual(unstored.events, [])
  const { mesh, events } = returningMember({ failing: 'reserve 5' })
  for (const kind of ['commit', 'close']) await assert.rejects(mesh.publish(tagOf(kind), word), /disk full/)
  assert.deepEqual(events, ['store commit', 'store close'])
})

test('messages that never change are neither stored nor reserved', async () => {
  const { mesh, events } = returningMember()
  await mesh.publish(tagOf('ready', 0), word)
  await mesh.publish({ ...tagOf('done'), phase: 'done' }, word)
  assert.deepEqual(events, ['sign ready 1', 'sign done 1'])
})
