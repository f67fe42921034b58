/** Programs of this release describe a protocol's recovery by `models`, `catchUp`, `handsOver` and `canRejoin`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { canReturn, withRecoveryFields } from '../../../src/protocols/recovery-method.ts'
import { resolveSwarm } from '../../../src/swarm-file/resolve-swarm.ts'
import { type Protocol, parseProtocol, type Tag } from './src/protocol.ts'

const { plan } = resolveSwarm({})
const base = parseProtocol('allreduce')
const tagOf = (step: number): Tag => ({ step, phase: 'model', kind: 'value', round: 0 })
const models = () => tagOf
const catchUp: Protocol['catchUp'] = { update: tagOf, blockSteps: 3, decodeModels: (mesh) => mesh }

test("the fields of a user's own protocol select its recovery method", () => {
  const cases: readonly (readonly [Protocol, Protocol['recovery']])[] = [
    [base, undefined],
    [
      { ...base, handsOver: true },
      { kind: 'handover', canRejoin: false },
    ],
    [
      { ...base, models, canRejoin: true },
      { kind: 'exchange', models, canRejoin: true },
    ],
    [
      { ...base, models, catchUp },
      { kind: 'catch-up', models, ...catchUp, canRejoin: false },
    ],
    [{ ...parseProtocol('draco'), handsOver: false }, undefined],
  ]
  for (const [protocol, recovery] of cases) {
    assert.deepEqual(withRecoveryFields(protocol).recovery, recovery)
    assert.equal(canReturn({ protocol, plan }), recovery !== undefined)
  }
})

test('built-in protocols still have these fields, and a variant can replace them by `recovery`', () => {
  assert.equal(parseProtocol('draco').handsOver, true)
  assert.equal(parseProtocol('learn').canRejoin, true)
  assert.equal(parseProtocol('monna').canRejoin, undefined)
  assert.equal(parseProtocol('monna').models?.(plan)?.(7).step, 7)
  assert.equal(parseProtocol('local-steps').catchUp?.blockSteps, 2)
  assert.equal(canReturn({ protocol: { ...parseProtocol('draco'), recovery: undefined }, plan }), false)
})
