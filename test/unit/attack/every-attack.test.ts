/** An attack without effect makes every rule look robust. So each one must harm the default protocol with f = 0. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attackTable } from '../../../src/attack/attack-table.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { type ArmResult, runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { lazy } from '../../../src/util/lazy.ts'

const steps = 12

function run(attack: string, needsImages: boolean): Promise<ArmResult> {
  const [arm] = defineScenario({
    defaults: 'plain',
    name: 'every attack',
    n: 5,
    f: 0,
    // garfield-little needs the deviation between attackers.
    byzantine: 2,
    outsideProof: true,
    attack,
    ...(needsImages
      ? { model: 'mlp:hidden=4', backend: 'cpu' }
      : { task: { data: 'quadratic', dimension: 32, apart: 1 } }),
    training: { steps: needsImages ? 3 : steps, batch: 8, momentum: 0, learningRate: { rate: 0.05 } },
    evaluation: { everySteps: 1, samples: 50 },
    agreement: { protocol: 'local-steps:local=2,bits=8', rule: 'lenient>clamp' },
  }).arms
  assert.ok(arm)
  return runArm(arm.settings)
}

/** An attacker that never starts. */
const obedient = 'sign-flip:from=1000'
const references = { images: lazy(() => run(obedient, true)), quadratic: lazy(() => run(obedient, false)) }

/** These attacks aim at time and traffic, and leave the model as it is. */
const onTheNetwork = new Set(['withhold', 'withhold-gossip', 'delay', 'stale', 'flood'])

/** With f = 0, a round pauses for a missing or refused update. */
const pausing = new Set(['silent', 'nan', 'inf', 'dissensus'])

for (const name of Object.keys(attackTable))
  test(`${name} changes the training rounds of the default protocol with f = 0`, async () => {
    const { poison, keepsUpdates } = parseAttack(name)
    const needsImages = poison !== undefined || name === 'false-size'
    const reference = await (needsImages ? references.images() : references.quadratic())
    // The mesh itself repeats no message within its window.
    const result = await run(name === 'stale' ? 'stale:age=10' : name, needsImages)
    const [attacker] = result.attackers ?? []
    assert.ok(attacker, `${result.sentence}`)
    if (pausing.has(name)) return assert.deepEqual([reference.outcome, result.outcome], ['done', 'stalled'])
    // With f = 0, every member waits for every vector.
    const codes = attacker.warnings.map((text) => text.split(':')[0])
    assert.deepEqual(codes, name === 'selective' ? ['ATTACK_NO_SPLIT'] : [])
    if (!keepsUpdates) assert.ok(attacker.forged + attacker.withheld >= attacker.updates - 1)
    if (onTheNetwork.has(name)) return assert.notEqual(result.traceHash, reference.traceHash)
    // The curve ends before the closing agreement. Rounding alone moves the loss by far less.
    const changes = result.curve.map(({ loss }, i) =>
      Math.abs(Number(loss) / Number(reference.curve[i]?.loss) - 1),
    )
    assert.ok(Math.max(...changes) > 1e-4, `${result.outcome}: ${changes}`)
  })
