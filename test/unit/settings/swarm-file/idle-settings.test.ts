/** Daemons and rehearsals say which settings and attacks have no effect. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  describeRules,
  idleValueLines,
  unassignedAttackLines,
} from '../../../../src/lab/rehearsal/idle-values.ts'
import { protocolTable } from '../../../../src/protocols/protocol-table.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { idleModelWarnings } from '../../../../src/settings/swarm-file/idle-settings.ts'

const warningsOf = (...set: string[]) => idleModelWarnings(newSwarm(set)).map(({ message }) => message)

test('the settings that init chooses cause no warning', () => {
  const kinds = ['images', 'table', 'text', 'arrays'].map((kind) => ['task.data=own', `data.kind=${kind}`])
  const cases = [
    ...Object.keys(protocolTable).map((protocol) => [`agreement.protocol=${protocol}`]),
    ...kinds,
    ['task.data=own', 'data.kind=table', 'data.predict=number'],
    ['privacy.epsilon=3'],
    ['training.optimiser.kind=adam'],
    ['training.batches=uniform'],
    ['synchrony.policy=quorum'],
    ['synchrony.deadlineMs=5000'],
    ['training.learningRate.kind=cosine'],
    ['training.steps=1'],
    ['f=0'],
  ]
  assert.deepEqual(
    cases.flatMap((set) => warningsOf(...set).map((warning) => `${set}: ${warning}`)),
    [],
  )
})

test('a rule, a setting or a parameter that the swarm does not use gets a warning', () => {
  const idle = [
    [['agreement.protocol=ps-average', 'agreement.rule=median'], 'agreement.rule'],
    [
      ['agreement.protocol=learn', 'agreement.profile=single', 'agreement.modelRule=median'],
      'agreement.modelRule',
    ],
    [['training.optimiser.beta1=0.5'], 'training.optimiser.beta1'],
    [['task.alpha=0.1'], 'task.alpha'],
    [['agreement.protocol=gossip-average:degree=3'], 'the parameter degree of gossip-average'],
  ] as const
  for (const [set, subject] of idle)
    assert.match(warningsOf(...set).join(), new RegExp(`: ${subject} has no effect`))
})

test('a rehearsal names only the rules that run, and the attacks that cannot act', async () => {
  assert.equal(
    describeRules(newSwarm(['agreement.protocol=ps-average', 'agreement.rule=median'])),
    'ps-average',
  )
  const swarm = newSwarm(['agreement.protocol=learn', 'training.steps=10'])
  const flags = { attack: 'ipm:from=11,zero:claim=huge,alie', byzantine: 2 }
  const lines = [...(await idleValueLines(swarm, flags)), ...unassignedAttackLines(flags)]
  assert.deepEqual(
    lines.map((line) => /the (.*) has no effect/.exec(line)?.[1]),
    ['attack ipm:tau=10,from=11', 'parameter claim of zero', 'attack alie'],
  )
})

test("a learning rate for another optimiser gets a warning, and init's own rates get none", () => {
  const withRate = (kind: string, rate: number) =>
    warningsOf(`training.optimiser.kind=${kind}`, `training.learningRate.rate=${rate}`).join()
  assert.match(withRate('adamw', 0.2), /^SWARM_UNFIT_RATE: .* 0\.2, which suits sgd.* Try 0\.001\.$/)
  assert.match(withRate('sgd', 0.001), /suits adam.* Try 0\.2\.$/)
  assert.deepEqual([withRate('adam', 0.01), withRate('sgd', 0.01)], ['', ''])

  for (const kind of ['sgd', 'adam']) assert.deepEqual(warningsOf(`training.optimiser.kind=${kind}`), [])
})
