import assert from 'node:assert/strict'
import { test } from 'node:test'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { maxIdleMs, untilNeeded } from '../../../../src/peer/pull/left-out-payloads.ts'

const never = Number.POSITIVE_INFINITY

/** Returns the time at which the download begins; undefined if it has not within a minute. */
async function beginOfDownload(arrivesUntil: number, completeAt: number): Promise<number | undefined> {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const others = {
    isComplete: () => clock.now() >= completeAt,
    isArriving: () => clock.now() <= arrivesUntil,
  }
  const begun = untilNeeded(others, clock, new AbortController().signal).then(() => clock.now())
  return virtual.until(Promise.race([begun, clock.sleep(60_000).then(() => undefined)]))
}

test('a model that is left out is not downloaded if the others complete the exchange, however long they take', async () => {
  assert.equal(await beginOfDownload(30_000, 30_500), undefined)
})

test('a model that is left out is downloaded once its exchange has stopped short of the quorum', async () => {
  assert.equal(await beginOfDownload(5_000, never), 5_000 + maxIdleMs)
})
