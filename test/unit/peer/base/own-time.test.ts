import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IdleTimer } from '../../../../src/peer/base/own-time.ts'

test('a timer makes up for the time without a processor, by at most its length for each loss', (t) => {
  let [wallMs, ownMs, expired] = [0, 0, 0]
  t.mock.timers.enable({ apis: ['setTimeout'] })
  t.mock.method(performance, 'now', () => wallMs + performance.nodeTiming.idleTime)
  t.mock.method(process, 'threadCpuUsage', () => ({ user: 1000 * ownMs, system: 0 }))
  const pass = (wall: number, own: number) => {
    wallMs += wall
    ownMs += own
    t.mock.timers.tick(wall)
    return expired
  }
  const start = () => new IdleTimer(1000, () => expired++)

  start()
  assert.deepEqual([pass(999, 999), pass(1, 1)], [0, 1])
  start()
  assert.deepEqual([pass(1000, 200), pass(800, 400), pass(399, 399), pass(1, 1)], [1, 1, 1, 2])
  start()
  assert.deepEqual([pass(60_000, 0), pass(1000, 1000)], [2, 3])
  const stopped = start()
  pass(1000, 0)
  stopped.stop()
  assert.equal(pass(5000, 5000), 3)
})
