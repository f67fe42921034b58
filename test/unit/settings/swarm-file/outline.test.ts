import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withOutline } from '../../../../src/daemon/launch/up-trainer.ts'
import { swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { isOutline } from '../../../../src/settings/swarm-file/outline.ts'
import { resolveUncheckedSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { withSettings } from '../../../../src/util/settings-table.ts'

const digest = (digit: string) => digit.repeat(64)
const outline = withOutline(newSwarm(['lookupTables=none']), digest('c'), false).settings
const changed = (settings: SwarmSettings, changes: Record<string, unknown>) =>
  resolveUncheckedSwarm(withSettings(settings, changes)).settings
const complete = changed(outline, { model: 9, firstModel: digest('1'), 'scriptModel.frozen': digest('2') })
const idOf = (settings: SwarmSettings) =>
  swarmIdOf({ description: formatSwarmDescription(settings), founder: 'founder' })

test('an outline and its complete settings have one id', () => {
  assert.deepEqual([isOutline(outline), isOutline(complete)], [true, false])
  assert.equal(idOf(complete), idOf(outline))
})

test('a founder can change nothing but the model under that id', () => {
  for (const changes of [
    { 'training.steps': 7 },
    { 'agreement.serverOptimiser': 'none' },
    { 'scriptModel.statistics': digest('d') },
    { 'scriptModel.wishedTables': 'auto' },
    { 'scriptModel.afterStatistics': undefined },
    { 'modelFile.facts': digest('f') },
  ])
    assert.notEqual(idOf(changed(complete, changes)), idOf(outline), JSON.stringify(changes))

  for (const changes of [{ model: 'mlp' }, { lookupTables: [{ name: 'w', start: 0, end: 9 }] }])
    assert.throws(() => changed(complete, changes), /SWARM_BAD_VALUE.*scriptModel/)
})

test('the id covers the model if the statistics come with the weights', () => {
  const inheriting = changed(complete, { 'modelFile.facts': digest('f') })
  assert.notEqual(idOf(changed(inheriting, { firstModel: digest('3') })), idOf(inheriting))
})
