import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { systemClock } from '../../../../src/peer/base/system.ts'
import { RepeatedSends } from '../../../../src/peer/messages/repeated-sends.ts'

/** Returns a sender whose first attempts fail, and the pauses that it has made. */
function failing(memberCount: number, failures: number) {
  const pauses: number[] = []
  const pause = async (ms: number) => void pauses.push(ms)
  let attempts = 0
  const sends = new RepeatedSends({
    memberCount,
    presence: { present: new Set(['peer']), pause },
    pauseMs: 4_000,
    attempt: async () => ++attempts > failures,
    signal: new AbortController().signal,
  })
  return { sends, pauses, pause, attempts: () => attempts }
}

async function pausesAmong(t: TestContext, memberCount: number): Promise<readonly number[]> {
  const { sends, pauses, pause } = failing(memberCount, 5)
  t.mock.method(systemClock, 'sleep', pause)
  await sends.send('peer')
  return pauses
}

test('the pause after a failed send stays the same among nine members', async (t) => {
  assert.deepEqual(await pausesAmong(t, 9), [4_000, 4_000, 4_000, 4_000, 4_000])
})

test('among ten members it doubles, up to a limit', async (t) => {
  assert.deepEqual(await pausesAmong(t, 10), [4_000, 8_000, 16_000, 30_000, 30_000])
})

test('a further call ends a long pause', async () => {
  const { sends, attempts } = failing(10, 1)
  void sends.send('peer')
  await nextTurn()
  assert.equal(attempts(), 1)
  await sends.send('peer')
  await nextTurn()
  assert.equal(attempts(), 2)
})
