/** Tests that run for every protocol of the table: traffic, messages of the first step, and tags. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { scenarioRows } from '../../../src/lab/scenarios/scenario-schema.ts'
import { constant } from '../../../src/lab/simulator/links.ts'
import { parseProtocol, protocolTable, withTrainerDefaults } from '../../../src/protocols/protocol-table.ts'
import { canReturn } from '../../../src/protocols/recovery-method.ts'
import { listRoles } from '../../../src/protocols/roles.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { settingRows } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { modelFor, protocolCases } from './protocol-cases.ts'
import {
  membersOf,
  type ProtocolSwarm,
  planOf,
  runProtocol,
  trafficByLink,
  trafficIn,
} from './protocol-swarm.ts'
import { assertStoredTrace } from './stored-trace.ts'

const root = new URL('../../../', import.meta.url)
const latency = constant(10)

test('every protocol has a case', () => {
  const tested = new Set(Object.values(protocolCases).flatMap(({ texts }) => texts.map(nameIn)))
  for (const name of Object.keys(protocolTable))
    assert.ok(
      tested.has(name),
      `add ${name} to test/unit/protocols/protocol-cases.ts: as a case, or, if it is a variant, to the texts of its parent's case`,
    )
})

for (const [name, { texts, sizes, settings = {}, steps = 3 }] of Object.entries(protocolCases)) {
  for (const text of texts)
    test(`${text}: the traffic of every step is what cost() returns, at three sizes`, async () => {
      assert.ok(new Set(sizes.map(({ n }) => n)).size >= 3)
      for (const size of sizes) {
        const swarm: ProtocolSwarm = {
          ...settings,
          ...modelFor(text),
          protocol: text,
          ...size,
          steps,
          latency,
        }
        const { protocol, trace } = await runProtocol(swarm)
        for (let step = 1; step <= steps; step++)
          assert.deepEqual(
            trafficIn(trace, step),
            protocol.cost(planOf(swarm), step),
            `n = ${size.n}, step ${step}`,
          )
      }
    })

  for (const text of texts)
    test(`${text}: no member sends another more than maxTraffic() in a step`, async () => {
      const [size] = sizes
      const swarm: ProtocolSwarm = { ...settings, ...modelFor(text), protocol: text, ...size, steps, latency }
      const { protocol, trace } = await runProtocol(swarm)
      const { messages, bytes } = protocol.maxTraffic(planOf(swarm), steps)
      for (const [link, sent] of trafficByLink(trace)) {
        assert.ok(sent.messages <= messages, `${link}: ${sent.messages} messages, ${messages} expected`)
        assert.ok(sent.bytes <= bytes, `${link}: ${sent.bytes} bytes, ${bytes} expected`)
      }
    })

  test(`${name}: the messages of the first step are those in test/fixtures/traces`, async () => {
    const [size] = sizes
    const run = await runProtocol({ ...settings, protocol: texts[0], ...size, steps: 1, latency })
    assertStoredTrace(name, run.trace)
  })

  test(`${name}: describe() knows the tags of both meetings, and rejects unknown tags`, () => {
    const protocol = parseProtocol(texts[0])
    const [size] = sizes
    const plan = planOf({ ...settings, protocol: texts[0], ...size, steps })
    const describe = protocol.describe(plan, membersOf(listRoles(protocol, size.n)))
    for (const phase of ['ready', 'done'])
      assert.ok(describe({ step: 0, phase, kind: 'word', round: 0 }) !== undefined, phase)
    assert.equal(describe({ step: 1, phase: 'gradient', kind: 'nonsense', round: 0 }), undefined)
    assert.equal(describe({ step: 1, phase: 'nonsense', kind: 'value', round: 0 }), undefined)
  })
}

test('protocols that compare or recompute gradients apply momentum to the step', () => {
  const atStep = Object.keys(protocolTable).filter((name) => parseProtocol(name).momentum === 'step')
  assert.deepEqual(
    atStep.sort(),
    ['btard', 'draco', 'kardam', 'liubei'],
    "if the new protocol has momentum: 'step', add it to this list, in alphabetical order",
  )
  for (const name of Object.keys(protocolTable))
    if (parseProtocol(name).data === 'shared')
      assert.ok(atStep.includes(name), `${name} has shared data: add momentum: 'step' to its row`)
})

test('the documents say correctly under which protocols a member can return', () => {
  const rows = readFileSync(new URL('src/daemon/recovery/README.md', root), 'utf8').match(/^\| `.*/gm) ?? []
  const deadline = settingRows().find(({ path }) => path === 'synchrony.deadlineMs')?.about ?? ''
  const crashes = scenarioRows().find(({ path }) => path === 'crashes')?.about ?? ''
  const mentions = (text: string, name: string) => text.split(/[^\w-]+/).includes(name)
  for (const name of Object.keys(protocolTable)) {
    const swarm = resolveSwarm({ defaults: 'plain', agreement: { protocol: name } })
    const returns = canReturn(swarm)
    assert.ok(
      rows.some(
        (row) => row.split('|')[1]?.includes(`\`${name}\``) && row.includes('not at all') !== returns,
      ),
      `add ${name} to the table of protocols in src/daemon/recovery/README.md, ${returns ? 'with its way to return' : 'under "not at all"'}`,
    )
    assert.equal(
      mentions(deadline, name),
      !returns,
      `deadlineMs in src/settings/agreement.ts must name ${name} exactly if its members cannot return`,
    )
    assert.equal(
      mentions(crashes, name),
      swarm.protocol.recovery?.canRejoin === true,
      `crashes in src/lab/scenarios/scenario-schema.ts must name ${name} exactly if its row has canRejoin`,
    )
  }
})

test("a trainer's defaults fill only absent parameters, and keep the rest of the text, which is part of the swarm's id", () => {
  for (const [text, expected = text] of [
    ['local-steps', 'local-steps:local=1'],
    ['local-steps:every=2, bits=8', 'local-steps:local=1,every=2, bits=8'],
    ['local-steps:bits=8,local=3'],
    ['local-steps:local = 3'],
    ['local-sgd'],
    ['learn'],
  ] as const)
    assert.equal(withTrainerDefaults(text), expected)
})

test('unknown protocols and parameters are refused', () => {
  for (const [text, code] of [
    ['nonsense', 'AGREEMENT_UNKNOWN_PROTOCOL'],
    ['toString', 'AGREEMENT_UNKNOWN_PROTOCOL'],
    ['learn:servers=1', 'AGREEMENT_BAD_PARAMETER'],
  ] as const)
    assert.throws(
      () => parseProtocol(text),
      (error) => isCodedError(error, code),
    )
})

/** Returns the name of a protocol that is written with parameters. */
function nameIn(text: string): string {
  return text.split(':')[0] ?? ''
}

test('a wrong parameter is refused with the names that the protocol has, or with the fact that it has none', () => {
  assert.throws(() => parseProtocol('learn:x=1'), /learn takes no parameters\. Remove "x=1"\./)
  assert.throws(() => parseProtocol('draco:x=1'), /draco has no parameter "x"\. .* names: code/)
  assert.throws(() => parseProtocol('draco:code=cyclic,code=cyclic'), /draco got the parameter code twice/)
})
