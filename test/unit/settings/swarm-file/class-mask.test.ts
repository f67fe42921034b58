import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hardMaskWarning } from '../../../../src/settings/swarm-file/class-mask.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

test('server momentum with balanced batches gets a warning exactly if the soft mask is missing', () => {
  const swarm = initSwarm({})
  assert.equal(hardMaskWarning(swarm), undefined)
  const { softMask: _, ...training } = swarm.settings.training
  const warning = hardMaskWarning({ ...swarm, settings: { ...swarm.settings, training } })
  assert.match(`${warning?.message}`, /^DAEMON_HARD_MASK: /)
})
