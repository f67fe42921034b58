import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SplitModels } from '../../../../src/daemon/waiting/split-models.ts'
import { members } from './example-swarm.ts'

/** A member whose model has one weight, with these values after the rounds from 1 on. */
function memberWith(weights: readonly number[]) {
  const warnings: string[] = []
  const roster = () => ({ members, f: 1 })
  const models = new SplitModels({ roster, warn: ({ message }) => warnings.push(message) })
  for (const [i, weight] of weights.entries())
    models.addRound({ step: i + 1, parameters: Float32Array.of(weight), gradient: undefined })
  return { models, warnings }
}

function fingerprintsOf(weights: readonly number[]) {
  const { models } = memberWith(weights)
  assert.ok(!models.fingerprints?.length, 'an undisturbed member sends none')
  models.hear('a', [])
  return models.fingerprints
}

test('a member warns once, when more than f members have had other models for three rounds', () => {
  const { models, warnings } = memberWith([1, 2, 3])
  for (const peer of ['d', 'removed']) models.hear(peer, fingerprintsOf([7, 8, 9]))
  models.hear('c', fingerprintsOf([1, 8, 9]))
  models.hear('b', fingerprintsOf([1, 8, 9, 10]))
  assert.equal(warnings.length, 0)
  models.addRound({ step: 4, parameters: Float32Array.of(4), gradient: undefined })
  models.hear('c', fingerprintsOf([1, 8, 9, 10]))
  assert.equal(warnings.length, 1)
  assert.match(warnings.join(), /another model than b, d\./)
})
