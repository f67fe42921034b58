import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { DatagramContent } from '../../../../src/gossip/datagram.ts'
import type { InboxLimits } from '../../../../src/messaging/inbox.ts'
import { DatagramQueue } from '../../../../src/peer/datagrams/datagram-queue.ts'

const limits: InboxLimits = { window: 4, maxPendingPerPeer: 10, maxPendingBytesPerPeer: 1_000 }

/** A queue that sends 100 bytes per millisecond of mocked time. */
function queue(t: TestContext, isBusy = () => false) {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const sent: number[] = []
  const send = ({ tag, payload }: DatagramContent) => {
    sent.push(tag.part ?? -1)
    return payload.byteLength
  }
  return { sent, queue: new DatagramQueue({ limits, bytesPerMs: 100, send, isBusy }) }
}

const waiting = (part: number, byteLength: number, step = 1): DatagramContent => ({
  tag: { step, phase: 'gradient', kind: 'chunk', round: 0, part },
  payload: new Uint8Array(byteLength),
})

test('datagrams of any size are sent in order and not faster than the rate', (t) => {
  const { sent, queue: line } = queue(t)
  for (let part = 0; part < 7; part++) assert.ok(line.push(waiting(part, part === 0 ? 300 : 50)))
  assert.deepEqual(sent, [0], 'the first at once')
  t.mock.timers.tick(2)
  assert.deepEqual(sent, [0], '300 bytes take three milliseconds')
  t.mock.timers.tick(1)
  assert.deepEqual(sent, [0, 1, 2])
  t.mock.timers.tick(1)
  assert.deepEqual(sent, [0, 1, 2, 3, 4])
  t.mock.timers.tick(1)
  assert.deepEqual(sent, [0, 1, 2, 3, 4, 5, 6])
  line.push(waiting(7, 10))
  assert.equal(sent.length, 7, 'also what comes right behind the last one waits')
  t.mock.timers.tick(1)
  t.mock.timers.tick(1)
  line.push(waiting(8, 10))
  assert.deepEqual(sent.slice(7), [7, 8], 'after a pause the next one leaves at once')
})

test('a queue holds no more than one member may send another', (t) => {
  const { queue: line } = queue(t, () => true)
  for (let part = 0; part < limits.maxPendingPerPeer; part++) assert.ok(line.push(waiting(part, 10)))
  assert.ok(!line.push(waiting(10, 10)), 'too many')
  assert.equal(line.forgetBefore(2), 10)
  assert.ok(line.push(waiting(0, 5_000, 2)), 'a single one always fits')
  assert.ok(!line.push(waiting(1, 0, 2)), 'too many bytes')
  line.close()
})

test('nothing is sent while the socket is busy', (t) => {
  let isBusy = true
  const { sent, queue: line } = queue(t, () => isBusy)
  for (let part = 0; part < 4; part++) line.push(waiting(part, 25))
  t.mock.timers.tick(5)
  assert.deepEqual(sent, [])
  isBusy = false
  t.mock.timers.tick(1)
  assert.deepEqual(sent, [0, 1, 2, 3])
})

test('datagrams before the window are dropped, and the others keep their order', (t) => {
  const { sent, queue: line } = queue(t)
  for (let part = 0; part < 6; part++) line.push(waiting(part, 100, part % 2 === 0 ? 1 : 2))
  assert.equal(line.forgetBefore(2), 2)
  for (let i = 0; i < 10; i++) t.mock.timers.tick(1)
  assert.deepEqual(sent, [0, 1, 3, 5])
})

test('nothing is sent after close', (t) => {
  const { sent, queue: line } = queue(t)
  for (let part = 0; part < 3; part++) line.push(waiting(part, 100))
  line.close()
  for (let i = 0; i < 10; i++) t.mock.timers.tick(1)
  assert.deepEqual(sent, [0])
})
