import assert from 'node:assert/strict'
import { test } from 'node:test'
import { defineScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { editionWarning, resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import {
  formatSwarmDescription,
  parseSwarmDescription,
  parseSwarmFile,
} from '../../../../src/settings/swarm-file/swarm-file.ts'

test('every new swarm has edition 3, and an earlier one in its file gets a warning', () => {
  for (const [edition, warning] of [
    [undefined, undefined],
    [1, 'SWARM_EARLIER_EDITION'],
    [2, 'SWARM_EARLIER_EDITION'],
    [3, undefined],
  ] as const) {
    const written = edition === undefined ? {} : { edition }
    const set = edition === undefined ? [] : [`edition=${edition}`]
    for (const swarm of [parseSwarmFile(JSON.stringify(written)), resolveSwarm(written), newSwarm(set)])
      assert.deepEqual([swarm.settings.edition, editionWarning(swarm)?.code], [3, warning])
  }
})

test('so has every scenario', (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => {})
  const editionOf = (fields: object) =>
    defineScenario({ defaults: 'plain', name: 'any', ...fields }).arms[0]?.settings.edition

  assert.deepEqual([editionOf({}), mock.callCount()], [3, 0])
  assert.deepEqual([editionOf({ edition: 1 }), mock.callCount()], [3, 1])
})

test('signed settings keep their edition, and so their id', () => {
  const { edition: _, ...others } = resolveSwarm({}).settings
  for (const settings of [others, { ...others, edition: 2 as const }]) {
    const description = formatSwarmDescription(settings)
    assert.equal(formatSwarmDescription(parseSwarmDescription(description).settings), description)
  }
})
