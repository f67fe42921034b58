/** Every protocol of the table as an arm of a scenario: roles, learners, attackers and counts. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { resolveArm } from '../../../src/lab/scenarios/resolve-arm.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'
import type { ArmSettings } from '../../../src/lab/scenarios/scenario-schema.ts'
import { protocolTable } from '../../../src/protocols/protocol-table.ts'
import { listRoles } from '../../../src/protocols/roles.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'

function settings(protocol: string, input: Omit<ScenarioInput, 'name'> = {}): ArmSettings {
  const { arms } = defineScenario({
    defaults: 'plain',
    name: 'x',
    n: 9,
    f: 1,
    task: { data: 'quadratic', dimension: 8, apart: 0.05 },
    training: { steps: 30, momentum: 0, learningRate: { rate: 0.3 } },
    evaluation: { everySteps: 10 },
    outsideProof: true,
    ...input,
    agreement: { protocol, rule: 'multikrum', ...input.agreement },
  })
  const [arm] = arms
  assert.ok(arm)
  return arm.settings
}

/** The initial loss: half the squared distance from the model 0 to about (1, ..., 1). */
const lossAtStart = 4

for (const name of Object.keys(protocolTable))
  test(`${name} learns as an arm of a scenario, and its costs are counted`, async () => {
    const { outcome, sentence, final, curve, work, virtualMs } = await runArm(settings(name))
    assert.equal(outcome, 'done', sentence ?? '')
    assert.ok((final?.loss ?? lossAtStart) < lossAtStart / 10, `loss ${final?.loss}`)
    assert.deepEqual(
      curve.map(({ step }) => step),
      [10, 20],
    )
    assert.ok(work !== null && work.gradients >= 30 && work.messages > 0 && work.bytes > 0)
    assert.ok(work.mostBytes >= work.bytes && virtualMs > 0)
  })

const otherRules = [
  ['rule', { rule: 'krum' }, {}],
  // Without agreement on gradients, LEARN's models differ, so the results of its rules differ too.
  ['modelRule', { modelRule: 'median' }, { profile: 'proven', halvings: 0 }],
] as const

for (const name of Object.keys(protocolTable))
  test(`${name} applies exactly the rules that it declares`, async () => {
    // Under local-steps the honest models differ only if an attacker equivocates.
    const attack = name === 'local-steps' ? 'equivocate' : 'none'
    const short = (agreement: NonNullable<ScenarioInput['agreement']>) =>
      runArm(settings(name, { agreement, attack, training: { steps: 3, momentum: 0 } }))
    const { rules } = resolveArm(settings(name)).protocol
    for (const [which, other, common] of otherRules) {
      const [one, two] = [await short(common), await short({ ...common, ...other })]
      assert.deepEqual([one.outcome, two.outcome], ['done', 'done'], two.sentence ?? '')
      assert.equal(one.final?.loss !== two.final?.loss, rules.includes(which), which)
    }
  })

for (const [protocol, attack] of [
  ['draco', 'ipm:tau=10'],
  ['draco', 'equivocate'],
  ['draco:code=cyclic', 'silent'],
  ['two-server', 'ipm:tau=10'],
  ['two-server', 'equivocate'],
] as const)
  test(`${protocol} tolerates a worker that runs the protocol's code and attacks with ${attack}`, async () => {
    const { outcome, sentence, final } = await runArm(settings(protocol, { attack }))
    assert.equal(outcome, 'done', sentence ?? '')
    assert.ok((final?.loss ?? lossAtStart) < lossAtStart / 10, `loss ${final?.loss}`)
  })

test('servers have the first positions, and the last members of each role attack', () => {
  const arm = settings('two-server', { attack: 'zero,nan', byzantine: 2, byzantineServers: 1 })
  assert.deepEqual(listRoles(resolveArm(arm).protocol, 2), [
    'first-server',
    'second-server',
    'dealer',
    'worker',
    'worker',
  ])
  assert.deepEqual(
    [...resolveArm(arm).attacks].map(([position, { name }]) => [position, name]),
    [
      [10, 'zero'],
      [11, 'nan'],
      [2, 'nan'],
    ],
  )
  assert.deepEqual([...resolveArm(settings('two-server', { attack: 'zero' })).attacks.keys()], [11])
})

test('an unknown protocol is rejected, and the error names the field', () => {
  assert.throws(
    () => settings('drako'),
    (error) => isCodedError(error, 'SCENARIO_BAD_NAME') && /agreement\.protocol.*drako/.test(error.message),
  )
})

test('an attacker that forges at its learner follows the schedule of its attack', async () => {
  const lossUnder = async (attack: string) => {
    const { final } = await runArm(settings('allreduce', { attack }))
    return final?.loss ?? Number.POSITIVE_INFINITY
  }
  // The run has 30 steps.
  assert.ok((await lossUnder('gaussian:sigma=1000,from=31')) < lossAtStart / 10)
  assert.ok((await lossUnder('gaussian:sigma=1000,from=30')) > lossAtStart)
})
