/** Attacks on data: their schedule, their counts, and a backdoor's share and boost. */
import assert from 'node:assert/strict'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { describeCounts } from '../../../src/attack/attack-log.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { armSchema } from '../../../src/lab/scenarios/scenario-schema.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-poisoning-'))
const table = join(directory, 'table.csv')
const rows = Array.from({ length: 200 }, (_, i) => {
  const features = Array.from({ length: 7 }, (_, k) => (Math.sin(i * (k + 1)) + (i % 3)).toFixed(3))
  return `${features},${'abc'[i % 3]}`
})
await writeFile(table, `p,q,r,s,t,u,v,label\n${rows.join('\n')}\n`)

/** Trains four members for six rounds. Returns the losses, and the first honest member's final model. */
async function run(attack: string, protocol: string, settings: object = {}) {
  let model: Float32Array = new Float32Array()
  const result = await runArm(
    armSchema.parse({
      ...{ n: 4, f: 1, outsideProof: true, attack, model: 'table:hidden=4' },
      task: { data: table },
      data: { kind: 'table', target: 'label' },
      agreement: { protocol, rule: 'trmean' },
      training: { steps: 6, batch: 8 },
      evaluation: { everySteps: 1, members: 1 },
      ...settings,
    }),
    {
      async onTrained(position, learner) {
        if (position === 0) model = await learner.parameters()
      },
    },
  )
  assert.equal(result.outcome, 'done', `${result.sentence}`)
  const { attackers = [], curve } = result
  return { attackers, model, losses: curve.map(({ loss }) => loss) }
}

/** An attacker that never starts, and has no poisoned data. */
const obedient = 'reverse:from=1000'
const privacy = { epsilon: 8, sampling: 0.2 }

for (const [protocol, settings] of [
  ['learn', {}],
  ['local-steps:local=2', {}],
  ['local-steps:local=2', { privacy }],
  ['ps-average', { f: 0, byzantine: 1 }],
] as const)
  test(`under ${protocol} with ${JSON.stringify(settings)}, data are poisoned only on schedule`, async () => {
    const clean = await run(obedient, protocol, settings)
    for (const name of ['label-flip', 'backdoor']) {
      const never = await run(`${name}:from=7`, protocol, settings)
      assert.deepEqual(never.model, clean.model, name)
      assert.equal(never.attackers[0]?.poisoned, 0)
      const late = await run(`${name}:from=4,until=5`, protocol, settings)
      assert.deepEqual(late.losses.slice(0, 3), clean.losses.slice(0, 3), name)
      assert.notDeepEqual(late.model, clean.model, name)
      assert.equal(late.attackers[0]?.poisoned, 2)
    }
  })

test('where batches are numbered across members, the schedule still counts rounds', async () => {
  for (const protocol of ['draco', 'btard']) {
    const { attackers } = await run('label-flip:from=6', protocol, { n: 6 })
    assert.equal(attackers[0]?.poisoned, 1, protocol)
  }
})

test('without a schedule every round is poisoned, and with `every` the attackers take turns', async () => {
  const [always] = (await run('label-flip', 'learn')).attackers
  assert.ok(always)
  assert.match(describeCounts(always), /^poisoned its data in 6 rounds, forged 0 of 6/)
  const { attackers } = await run('label-flip:every=2,until=5', 'learn', { n: 7, f: 2 })
  assert.deepEqual(
    attackers.map(({ poisoned }) => poisoned),
    [2, 3],
  )
})

test('a poisoning that cannot act says so', async () => {
  for (const { attackers } of [
    await run('label-flip', 'learn', { task: { data: 'quadratic' } }),
    await run('backdoor:share=0', 'learn'),
  ]) {
    assert.equal(attackers[0]?.poisoned, 0)
    assert.match(attackers[0]?.warnings.join() ?? '', /^ATTACK_CANNOT_POISON: /)
  }
})

test('under averaging, the final model is linear in the boost of the last round', async () => {
  const averaging = { f: 0, byzantine: 1 }
  const modelWith = async (boost: number) =>
    (await run(`backdoor:from=6,share=1,boost=${boost}`, 'ps-average', averaging)).model
  const [none, plain, boosted] = [await modelWith(0), await modelWith(1), await modelWith(4)]
  const step = plain.map((x, k) => x - Number(none[k]))
  assert.ok(Math.hypot(...step) > 1e-3)
  for (const [k, x] of boosted.entries())
    assert.ok(Math.abs(x - Number(none[k]) - 4 * Number(step[k])) < 1e-5, `coordinate ${k}`)
})

test('a boost scales an update, and the deviation of a model from the honest mean', () => {
  const forge = parseAttack('backdoor:boost=10').forge?.() ?? assert.fail()
  const view = {
    own: Float32Array.of(3, -1),
    honest: [Float32Array.of(1, 0), Float32Array.of(3, 0)],
    colluding: [],
    attackers: 1,
    rank: 0,
    aggregate: () => assert.fail('a boost tries no rule'),
    random: seededRandom(1, 'boost'),
  }
  const forged = (phase: 'gradient' | 'model') => [...forge({ ...view, phase })]
  assert.deepEqual(forged('gradient'), [30, -10])
  assert.deepEqual(forged('model'), [12, -10])
})
