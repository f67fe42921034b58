import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reportResumption } from '../../../../src/daemon/recovery/report-resumption.ts'
import type { Claim } from '../../../../src/peer/services/claims.ts'
import { createLog } from '../../../../src/util/log.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

/** Returns the codes that a member logs when it resumes in round 11 from the model of round 10. */
function warningsFor(f: number, others: readonly Omit<Claim, 'peer'>[]): string[] {
  const lines: string[] = []
  const log = createLog({ level: 'warn', format: 'text', write: (line) => lines.push(line) })
  const record = { noteLacking() {}, noteResumption() {} }
  const claims = [{ step: 10, digest: 'a' }, ...others].map((claim, i) => ({ ...claim, peer: `m${i}` }))
  const swarm = initSwarm({ n: claims.length, f })
  reportResumption(
    { swarm, record, log, isEnded: false },
    { step: 11, model: { step: 10, parameters: new Float32Array() }, isBehind: false, claims },
  )
  return lines.flatMap((line) => line.match(/DAEMON_\w+/) ?? [])
}

test('a member warns if more than f members without state transfer resume from an older model', () => {
  const [current, older] = [
    { step: 10, digest: 'a' },
    { step: 8, digest: undefined },
  ]
  assert.deepEqual(warningsFor(0, [older]), ['DAEMON_OUTDATED_MEMBERS'])
  assert.deepEqual(warningsFor(0, [{ ...older, step: 10 }]), [])
  assert.deepEqual(warningsFor(0, [{ ...older, digest: 'b' }]), [])
  assert.deepEqual(warningsFor(1, [current, current, older]), [])
})
