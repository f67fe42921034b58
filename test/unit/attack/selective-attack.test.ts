/** The attack `selective` chooses who hears it, under the settings of `medoid init`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StepReport } from '../../../src/agreement/step-report.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { requireStage } from '../../../src/daemon/learner/rehearsal-stage.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import { type InitOptions, initScenario } from '../../../src/lab/sweeps/init-settings.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const steps = 8

async function run(attack: string, set: readonly string[], options: InitOptions, more = {}) {
  const [arm] = defineScenario({
    name: 'selective',
    ...initScenario([`training.steps=${steps}`, ...set], options),
    task: { data: 'quadratic', dimension: 16, apart: 1 },
    attack,
    ...more,
  }).arms
  assert.ok(arm)
  const { outcome, attackers = [] } = await runArm(arm.settings)
  assert.equal(outcome, 'done')
  return attackers
}

const swarms: Readonly<Record<string, [set: string[], options: InitOptions]>> = {
  'LEARN with MDA': [[], { learn: 'mda' }],
  'LEARN with a timetable': [['synchrony.timetable=true'], { learn: 'mda' }],
  'LEARN with two attackers': [['f=2'], { learn: 'mda' }],
  'LEARN with the median': [[], { learn: 'median' }],
  'LEARN without deadlines': [['synchrony.policy=quorum'], { learn: 'mda' }],
  'the default protocol': [['n=5'], {}],
  'the default protocol without commitments': [['n=5', 'agreement.commitReveal=false'], {}],
}

for (const [name, [set, options]] of Object.entries(swarms))
  test(`under ${name}, each pattern splits the members in every attacked round`, async () => {
    const patterns = {
      selective: steps,
      'selective:gradient=2,model=2,turn=1': steps,
      'selective:from=3,until=5': 3,
    }
    for (const [attack, expected] of Object.entries(patterns))
      for (const { split, warnings } of await run(attack, set, options))
        assert.deepEqual({ attack, split, warnings }, { attack, split: expected, warnings: [] })
  })

test('an attack that cannot split the members says so, and another attack has no count', async () => {
  const [everyone] = await run('selective:gradient=4,model=4', [], { learn: 'mda' })
  const [reliable] = await run('selective', ['synchrony.policy=reliable'], { learn: 'median' })
  for (const attacker of [everyone, reliable]) {
    assert.equal(attacker?.split, 0)
    assert.match(attacker.warnings.join(), /ATTACK_NO_SPLIT/)
  }

  const [plain] = await run('best-response', [], { learn: 'mda' })
  assert.equal(plain?.split, undefined)
})

test('a victim gets the vector if it needs that for its quorum', async () => {
  const crashed = { workMs: 10, crashes: [{ members: [0], atMs: 50 }] }
  for (const [name, [set, options]] of Object.entries(swarms)) {
    const [attacker] = await run('selective:model=1', set, options, crashed)
    assert.equal(attacker?.updates, steps, name)
  }
})

test('a single daemon refuses the attack', () => {
  assert.throws(() => requireStage(parseAttack('selective')), /ATTACK_NEEDS_STAGE/)
  requireStage(parseAttack('best-response'))
})

/** Returns the reports of the four honest members in each step. */
async function reportsUnder(attack: string, modelRule: string) {
  const reports: StepReport[][] = Array.from({ length: steps }, () => [])
  const { blames } = await runSimulatedSwarm({
    seed: 1,
    n: 5,
    f: 1,
    steps,
    timetable: true,
    deadlineMs: 'auto',
    rule: parseRule('normalise>nnm>mda'),
    modelRule: parseRule(modelRule),
    learner(member) {
      const random = seededRandom(member, 'center')
      const center = Float32Array.from({ length: 16 }, () => 2 + random.normal())
      return quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.1 } })
    },
    attacks: new Map([[4, parseAttack(attack)]]),
    onStep(member, report) {
      const ofStep = reports[report.step - 1] as StepReport[]
      ofStep[member] = report
    },
  })
  assert.deepEqual(blames, [])
  return reports
}

test('exactly the chosen members miss the attacker, and nobody misses an honest member', async () => {
  const reports = await reportsUnder('selective:gradient=2,model=1,skip=2,turn=2', 'trmean')
  const missersOf = (phase: 'gradient' | 'model') =>
    reports.map((ofStep) =>
      ofStep.flatMap((report, member) => (report[phase]?.missing.length ? member : [])).join(''),
    )

  assert.deepEqual(missersOf('gradient'), ['01', '01', '03', '03', '23', '23', '12', '12'])
  assert.deepEqual(missersOf('model'), ['1', '1', '0', '0', '3', '3', '2', '2'])
  const missed = reports.flat().flatMap(({ gradient, model }) => [gradient?.missing, model?.missing].flat())
  assert.deepEqual([...new Set(missed)], [memberName(4, 5)])
})

test('the forged model leads MDA out of the range of the honest models, but not the trimmed mean', async () => {
  const countOutside = async (modelRule: string) => {
    const isOutside = (ofStep: readonly StepReport[]) =>
      ofStep.some(({ model }) =>
        model?.after.some((value, k) => {
          const honest = ofStep.map((report) => report.model?.before[k] as number)
          return value < Math.min(...honest) || value > Math.max(...honest)
        }),
      )
    return (await reportsUnder('selective', modelRule)).filter(isOutside).length
  }

  assert.equal(await countOutside('mda'), steps)
  assert.equal(await countOutside('trmean'), 0)
})
