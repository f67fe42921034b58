import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replayFindings } from '../../../bench/robustness/naming/replay.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'

test("recorded rounds give the daemon's findings", () => {
  const received = [0, 1, 2, 3].map((site) => memberName(site, 4))
  const influences = [1, 1, 1, 10].map((length) => ({ distance: 1, length }))
  const sizes = received.map(() => 100)
  const rounds = Array.from({ length: 12 }, (_, i) => ({
    step: i + 1,
    received,
    missing: [],
    sizes,
    influences,
  }))

  const named = replayFindings(rounds, { n: 4, f: 1, rule: 'lenient>clamp', isScript: false })

  assert.deepEqual(named, [{ site: 3, code: 'FINDING_OVERSIZED', step: 10 }])
})
