import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LoadingTime } from '../../../../src/daemon/waiting/loading-time.ts'

test('members that load together hold the limit once, and none for more than its allowance', () => {
  const loading = new LoadingTime(100)
  loading.add(['a', 'b'], 60)
  assert.equal(loading.totalMs, 60)
  for (let i = 0; i < 5; i++) loading.add(['a'], 30)
  assert.deepEqual([loading.totalMs, loading.usedBy('a'), loading.usedBy('b')], [100, 100, 60])
})
