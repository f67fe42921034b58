import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RoundStop } from '../../../../src/daemon/recovery/round-stop.ts'
import { advanceWarning, expiredWarning, lastRoundMs } from '../../../../src/util/signal.ts'

const waiting = { step: 2, phase: 'gradient', doing: 'exchange', waitingFor: [], stalled: false } as const

/** Returns a member that got the request in round 2, and the rounds that it reports as unfinished. */
function requestedInRoundTwo(reason: unknown = advanceWarning) {
  const request = new AbortController()
  const stop = new RoundStop(request.signal, () => {})
  const unfinished: number[] = []
  stop.onUnfinished = (round) => unfinished.push(round)
  stop.follow(waiting)
  request.abort(reason)
  return { stop, unfinished }
}

test('a warned member stops when its round has ended, but finishes the run after the last one', () => {
  for (const isLast of [false, true]) {
    const { stop, unfinished } = requestedInRoundTwo()
    stop.follow({ ...waiting, step: 3, phase: 'model' })
    assert.equal(stop.signal.aborted, false)
    stop.endRound(isLast)
    assert.equal(stop.signal.aborted, !isLast)
    assert.deepEqual(unfinished, [])
  }
})

test('a warned member says once that it leaves a round that is too long, stalled or missed', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const endings: [(stop: RoundStop) => void, unknown][] = [
    [() => t.mock.timers.tick(lastRoundMs), expiredWarning],
    [(stop) => stop.follow({ ...waiting, stalled: true }), advanceWarning],
    [(stop) => stop.follow({ ...waiting, step: 3 }), advanceWarning],
  ]
  for (const [end, reason] of endings) {
    const { stop, unfinished } = requestedInRoundTwo()
    end(stop)
    assert.equal(stop.signal.reason, reason)
    stop.release()
    assert.deepEqual(unfinished, [2])
  }
})

test('any other request stops a member at once', () => {
  const { stop, unfinished } = requestedInRoundTwo(new Error('SIGTERM'))
  assert.equal(stop.signal.aborted, true)
  assert.deepEqual(unfinished, [])
})
