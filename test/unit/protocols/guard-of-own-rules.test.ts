/** A proof belongs to a row of the table of rules. A user's rule must not inherit it by taking the row's name. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownRule } from '../../../src/gar/own-rule.ts'
import { ruleTable } from '../../../src/gar/rule-table.ts'
import { isCoordinateWise } from '../../../src/protocols/papers/aggregathor/fill.ts'
import { parseProtocol, protocolTable } from '../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { protocolCases } from './protocol-cases.ts'
import { planOf } from './protocol-swarm.ts'

const builtInNames = [...ruleTable.keys(), 'midpoint', 'nnm>trmean']

/** Returns a rule that withstands nothing: its result is the first vector. */
function firstVector(name: string) {
  return ownRule({ name, aggregate: ([first = new Float32Array()]) => first })
}

for (const protocol of Object.values(protocolCases).flatMap(({ texts }) => texts))
  test(`${protocol}: the name of a user's rule does not change the guard's answer`, () => {
    for (const f of [0, 1]) {
      const plan = planOf({ protocol, n: 15, f, steps: 1 })
      const standingOf = (name: string) =>
        parseProtocol(protocol).assess({ ...plan, rule: firstVector(name), modelRule: firstVector(name) })
          .standing
      const expected = standingOf('mine')
      assert.deepEqual(
        builtInNames.filter((name) => standingOf(name) !== expected),
        [],
        `with f = ${f}, the guard trusts these names: let it read \`proofsOf(rule, f)\`, not \`rule.text\``,
      )
    }
  })

test("the name of a user's rule does not make it coordinate-wise", () => {
  assert.deepEqual(
    builtInNames.filter((name) => isCoordinateWise(firstVector(name), 15, 1)),
    [],
  )
})

test("no guard reports a bug in a user's rule as a refusal of the swarm", () => {
  const rule = ownRule({
    name: 'buggy',
    run() {
      throw new TypeError('my bug')
    },
  })
  const refusing = Object.keys(protocolTable).filter((protocol) => {
    try {
      const plan = { ...planOf({ protocol, n: 15, f: 1, steps: 1 }), rule }
      return parseProtocol(protocol).assess(plan).sentence.includes('my bug')
    } catch (error) {
      assert.ok(isCodedError(error, 'GAR_OWN_RULE_FAILED'), `${protocol}: ${error}`)
      return false
    }
  })
  assert.deepEqual(refusing, [])
})
