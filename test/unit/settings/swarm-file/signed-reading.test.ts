import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataSettings } from '../../../../src/data/data-settings.ts'
import { decodeSampleFormat } from '../../../../src/data/decode-facts.ts'
import { emptySummary, encodeSampleFormat } from '../../../../src/data/shared-facts.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { withReadingOf } from '../../../../src/settings/swarm-file/signed-reading.ts'
import {
  formatSwarmDescription,
  parseSwarmDescription,
} from '../../../../src/settings/swarm-file/swarm-file.ts'

const swarm = resolveSwarm({
  defaults: 'plain',
  task: { data: 'own' },
  model: 'table',
  data: { kind: 'table' },
})
const signed = formatSwarmDescription(swarm.settings)
const unmarked = signed.replace('"reading":2,', '')

test('a swarm file without a reading founds a swarm with the newest', () => {
  assert.equal(parseSwarmDescription(signed).settings.data.reading, 2)
})

test('a description without a reading has reading 1, and keeps its text', () => {
  const { settings } = parseSwarmDescription(unmarked)
  assert.equal(settings.data.reading, 1)
  assert.equal(formatSwarmDescription(settings), unmarked)
  assert.equal(formatSwarmDescription(withReadingOf(JSON.parse(unmarked), swarm).settings), unmarked)
  assert.equal(formatSwarmDescription(withReadingOf(JSON.parse(signed), swarm).settings), signed)
})

test('swarms on MNIST and swarms of training scripts sign no reading', () => {
  for (const input of [{}, { task: { data: 'own' }, model: 10 }] as const)
    assert.doesNotMatch(formatSwarmDescription(resolveSwarm(input).settings), /reading/)
})

test('a model file states its reading, and one that does not has reading 1', () => {
  const format = encodeSampleFormat({ settings: dataSettings.parse({}), facts: emptySummary })
  assert.equal(decodeSampleFormat(format)?.settings.reading, 2)
  assert.equal(decodeSampleFormat(format.replace(',"reading":2', ''))?.settings.reading, 1)
  const first = encodeSampleFormat({ settings: dataSettings.parse({ reading: 1 }), facts: emptySummary })
  assert.equal(first, format.replace(',"reading":2', ''))
})
