import assert from 'node:assert/strict'
import { test } from 'node:test'
import { armSchema } from '../../../src/lab/scenarios/scenario-schema.ts'
import { sharedSettings } from '../../../src/settings/shared-settings.ts'
import { swarmSchema } from '../../../src/settings/swarm-file/swarm-schema.ts'

test('swarm files and scenarios take their common settings from one schema', () => {
  const shared = sharedSettings({ maxMembers: 9, n: 4, f: 1, late: 0, deadlineMs: 1000 })
  const inBoth = Object.keys(swarmSchema.shape).filter((name) => name in armSchema.shape)
  assert.deepEqual(
    new Set(inBoth),
    new Set([...Object.keys(shared), 'task', 'model', 'evaluation']),
    'declare a setting of both files in src/settings/shared-settings.ts',
  )
})
