import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { onDemand, PostponedPayloads } from '../../../../src/peer/pull/postponed-payloads.ts'

test('a returning member downloads the updates from its round on, and models once it listens', async () => {
  const postponed = new PostponedPayloads(({ step, kind }) => (kind === 'update' ? step : onDemand))
  const begun: string[] = []
  for (const kind of ['update', 'value'] as const)
    for (const step of [4, 5]) {
      const tag = { step, kind, phase: 'model', round: 0 }
      const download = async () => [begun.push(`${kind} ${step}`)]
      void postponed.whenNeeded({ from: 'other', tag }, download, new AbortController().signal)
    }
  const news = () => setImmediate().then(() => begun.splice(0))

  assert.deepEqual(await news(), [])
  postponed.fetchFrom(5)
  assert.deepEqual(await news(), ['update 5'])
  postponed.want({ step: 5, kind: 'value' })
  assert.deepEqual(await news(), ['value 5'])
})
