/**
 * How crashes affect the remaining members, how restarted members catch up, and which crashes a scenario may
 * contain.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StepReport } from '../../../src/agreement/step-report.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { diameter } from '../../../src/gar/spread.ts'
import { createArmLearners } from '../../../src/lab/runs/arm-learners.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { resolveArm } from '../../../src/lab/scenarios/resolve-arm.ts'
import { checkScenario } from '../../../src/lab/scenarios/scenario.ts'
import type { ArmSettings } from '../../../src/lab/scenarios/scenario-schema.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { type Seeded, seeded, seedsUpTo } from './simulator/seeded.ts'

const d = 8
const trmean = parseRule('trmean')
const steps = 20

function run(
  { seed, onTrace }: Pick<Seeded, 'seed' | 'onTrace'>,
  options: Partial<SimulatedSwarmOptions> = {},
) {
  return runSimulatedSwarm({
    seed,
    n: 7,
    f: 2,
    steps,
    rule: trmean,
    modelRule: trmean,
    learner: (i) => {
      const random = seededRandom(seed, 'center', i)
      const center = Float32Array.from({ length: d }, () => 2 + 0.2 * random.normal())
      return quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.2 } })
    },
    onTrace,
    ...options,
  })
}

/** The middle of a run, because a step takes about 200 ms. */
const atMs = 1500

seeded(
  'nobody waits for a crashed member, not even for one deadline',
  async (seeded) => {
    const whole = await run(seeded)
    const { models, virtualMs, blames, spreads } = await run(seeded, { crashes: [{ members: [1, 4], atMs }] })
    assert.deepEqual([...models.keys()], [0, 2, 3, 5, 6])
    // The deadline is 1,000 ms, but members see at once that others have disconnected.
    assert.ok(virtualMs < whole.virtualMs + 500, `${virtualMs} ms, ${whole.virtualMs} ms without`)
    assert.deepEqual(blames, [])
    assert.equal(spreads.length, 2 * steps)
  },
  { seeds: seedsUpTo(3) },
)

seeded('if more than f members crash, the others stall', async (seeded) => {
  const crashes = [{ members: [1, 4, 5], atMs }]
  await assert.rejects(run(seeded, { crashes }), (error) => isCodedError(error, 'SIM_STALLED'))
})

interface Took {
  readonly position: number
  readonly report: StepReport
}

/** Runs a swarm in which member 4 crashes and restarts a second later. Returns the steps that each member took. */
async function withReturn(
  seeded: Pick<Seeded, 'seed' | 'onTrace'>,
  options: Partial<SimulatedSwarmOptions> = {},
) {
  const took: Took[] = []
  const result = await run(seeded, {
    crashes: [{ members: [4], atMs, backAtMs: atMs + 1000 }],
    onStep: (position, report) => void took.push({ position, report }),
    ...options,
  })
  const own = took.flatMap(({ position, report }) => (position === 4 ? [report.step] : []))
  const gap = own.findIndex((step, i) => i > 0 && step > (own[i - 1] ?? 0) + 1)
  return { ...result, took, own, first: own[gap] ?? Number.NaN, last: own[gap - 1] ?? Number.NaN }
}

const modelsAt = (took: readonly Took[], step: number, which: 'before' | 'after') =>
  new Map(
    took.flatMap(({ position, report }) =>
      report.step === step && report.model !== undefined ? [[position, report.model[which]] as const] : [],
    ),
  )

/** Whether `vector` is in the box of `others`, up to rounding. */
function isInside(vector: Float32Array, others: readonly Float32Array[]): boolean {
  return vector.every((x, k) => {
    const column = others.map((other) => other[k] ?? Number.NaN)
    return x >= Math.min(...column) - 1e-5 && x <= Math.max(...column) + 1e-5
  })
}

seeded(
  'a restarted member has an old model, which one agreement on models brings into the range of the others',
  async (seeded) => {
    const { took, own, first, last, models, blames } = await withReturn(seeded)
    assert.ok(last >= 1 && first > last + 1 && own.at(-1) === steps, `${own}`)
    const before = modelsAt(took, first, 'before')
    const others = [...before].flatMap(([position, model]) => (position === 4 ? [] : [model]))
    assert.equal(others.length, 6)
    assert.equal(isInside(before.get(4) ?? new Float32Array(d), others), false)
    assert.ok(isInside(modelsAt(took, first, 'after').get(4) ?? new Float32Array(d), others))
    assert.equal(models.size, 7)
    // It sends nothing under tags from before its crash, so nobody blames it for equivocation.
    assert.deepEqual(blames, [])
  },
  { seeds: seedsUpTo(5) },
)

seeded('a restarted member counts among the f, so with f attackers it is one too many', async (seeded) => {
  const equivocating = new Map([5, 6].map((i) => [i, parseAttack('sign-flip:scale=20')] as const))
  const { took, first } = await withReturn(seeded, { attacks: equivocating, f: 2 })
  const others = [...modelsAt(took, first, 'before')].flatMap(([i, model]) => (i === 4 ? [] : [model]))
  const after = [...modelsAt(took, first, 'after').values()]
  assert.ok(after.some((model) => !isInside(model, others)))
})

seeded(
  'under robust local steps, a restarted member begins at the first model and joins the others',
  async (seeded) => {
    const { own, first, last, models, blames } = await withReturn(seeded, {
      protocol: parseProtocol('local-steps:local=3'),
      rule: parseRule('arc>caf'),
      steps: 40,
    })
    assert.ok(last >= 1 && first > last + 1 && own.at(-1) === 40, `${own}`)
    assert.equal(models.size, 7)
    assert.ok(diameter([...models.values()]) < 0.1)
    assert.deepEqual(blames, [])
  },
)

seeded('without agreement on models, a restarted member never catches up', async (seeded) => {
  const { models } = await withReturn(seeded, { profile: 'single' })
  const { models: together } = await withReturn(seeded)
  assert.ok(diameter([...models.values()]) > 10 * diameter([...together.values()]))
})

seeded(
  'a member that restarts after the last step has no model, and one that crashes after it has one',
  async (seeded) => {
    const { virtualMs } = await run(seeded)
    const late = await run(seeded, { crashes: [{ members: [4], atMs, backAtMs: virtualMs - 1 }] })
    assert.deepEqual([...late.models.keys()], [0, 1, 2, 3, 5, 6])
    const after = await run(seeded, {
      crashes: [{ members: [4], atMs: virtualMs + 1, backAtMs: virtualMs + 2 }],
    })
    assert.equal(after.models.size, 7)
  },
)

seeded('a member may crash repeatedly, and the same seed gives the same run', async (seeded) => {
  const crashes = [
    { members: [4], atMs: 300, backAtMs: 500 },
    { members: [4, 1], atMs: 1000, backAtMs: 1200 },
  ]
  for (const policy of ['synchronous', 'reliable'] as const) {
    const options = { crashes, policy, steps: 8 }
    const [once, again] = [await run(seeded, options), await run(seeded, options)]
    assert.equal(once.models.size, 7)
    assert.equal(again.traceHash, once.traceHash)
    assert.deepEqual(again.models, once.models)
    assert.ok(diameter([...once.models.values()]) < 0.2)
  }
})

function armWith(crashes: unknown, input: Record<string, unknown> = {}): ArmSettings {
  const { arms } = checkScenario({
    defaults: 'plain',
    name: 'x',
    task: { data: 'quadratic', dimension: d },
    training: { steps, momentum: 0.9, learningRate: { rate: 0.2 } },
    evaluation: { everySteps: 5 },
    crashes,
    ...input,
  })
  const [arm] = arms
  assert.ok(arm)
  return arm.settings
}

test('the learning curve only includes members that never crash, the final result all that are present', async () => {
  const whole = await runArm(armWith([]))
  const gone = await runArm(armWith([{ members: [0, 4], atMs }]))
  const back = await runArm(armWith([{ members: [0, 4], atMs, backAtMs: atMs + 500 }]))
  for (const { outcome, curve } of [gone, back]) {
    assert.equal(outcome, 'done')
    assert.deepEqual(
      curve.map(({ step }) => step),
      [5, 10, 15],
    )
  }
  // The restarted members miss some exchanges at first, so honest members receive different vectors.
  assert.ok((back.final?.spread ?? 1) < 0.02 && (back.final?.loss ?? 1) < 2 * (whole.final?.loss ?? 0))
  const stalled = await runArm(armWith([{ members: [0, 1, 4], atMs }]))
  assert.equal(stalled.outcome, 'stalled')
})

test('a restarted learner has the initial model and no momentum', async () => {
  const swarm = await createArmLearners(resolveArm(armWith([])))
  const old = swarm.learners[1]
  assert.ok(old)
  const [start, first] = [await old.parameters(), await old.gradient({ step: 1 })]
  await old.apply(first, 1)
  const made = swarm.recreate(1)
  assert.equal(swarm.learners[1], made)
  assert.deepEqual(await made.parameters(), start)
  assert.deepEqual(await made.gradient({ step: 1 }), first)
  assert.notDeepEqual(await old.gradient({ step: 1 }), first)
})

const refused: readonly [crashes: unknown, input: Record<string, unknown>, sentence: RegExp][] = [
  [[{ members: [5], atMs }], { attack: 'ipm' }, /of honest members, which are 0, 1, 2, 3, 4\.$/],
  [[{ members: [7], atMs }], {}, /crashes\.0\.members\.0 is 7 and must be a position from 0 to 6\.$/],
  [[{ members: [1], atMs: 10, backAtMs: 10 }], {}, /backAtMs later than atMs/],
  [
    [
      { members: [1], atMs: 50, backAtMs: 60 },
      { members: [2, 1], atMs: 10, backAtMs: 55 },
    ],
    {},
    /back from their last crash/,
  ],
  [
    [
      { members: [1], atMs },
      { members: [1], atMs: atMs + 1 },
    ],
    {},
    /back from their last crash/,
  ],
  [[{ members: [0, 1, 2, 3, 4, 5, 6], atMs }], {}, /an honest member is there all the time/],
  [
    [{ members: [4], atMs, backAtMs: atMs + 1 }],
    { agreement: { protocol: 'draco', rule: 'average', modelRule: 'average' } },
    /under this protocol nobody can come back/,
  ],
  [[{ members: [], atMs }], {}, /members is \[\] and must be a list of positions, at least one\.$/],
  [[{ members: [1] }], {}, /crashes\.0\.atMs is absent and must be a number from 0 to/],
]

for (const [crashes, input, sentence] of refused)
  test(`invalid crashes are rejected, and the error names the field: ${JSON.stringify(crashes)}`, () => {
    assert.throws(
      () => armWith(crashes, input),
      (error) =>
        isCodedError(error, 'SCENARIO_BAD_VALUE') &&
        /^.*crashes/.test(error.message) &&
        sentence.test(error.message),
    )
  })
