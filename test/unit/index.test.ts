/** The three entry points of the package, as programs import them. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import * as medoid from '../../src/index.ts'
import * as lab from '../../src/lab.ts'
import * as protocol from '../../src/protocol.ts'

test('each entry point exports what its users start with', () => {
  const { runDaemon, readSwarmFile, askStatus, aggregate, ownRule } = medoid
  const { learn, exchange, parseProtocol, parseAttack, assessLearn } = protocol
  const { defineScenario, runScenario, simulate } = lab
  for (const value of [
    runDaemon,
    readSwarmFile,
    askStatus,
    aggregate,
    ownRule,
    learn,
    exchange,
    parseProtocol,
    parseAttack,
    assessLearn,
    defineScenario,
    runScenario,
    simulate,
  ])
    assert.equal(typeof value, 'function')
})

test('package.json offers the entry points under the names that the documents use', () => {
  const { exports } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
  assert.deepEqual(Object.keys(exports), ['.', './protocol', './lab', './client', './package.json'])
})

test('a rule can be used by itself', () => {
  const vectors = [
    [1, 5],
    [2, 6],
    [100, -100],
  ].map((vector) => Float32Array.from(vector))
  // Trimmed mean with f = 1 leaves out the largest and the smallest value of each coordinate.
  assert.deepEqual(medoid.parseRule('trmean').aggregate(vectors, 1), Float32Array.of(2, 5))
})
