import assert from 'node:assert/strict'
import { type ArmResult, runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'
import type { ArmSettings } from '../../../src/lab/scenarios/scenario-schema.ts'
import { hashTrace } from '../../../src/lab/simulator/trace.ts'
import { type Seeded, seeded, seedsUpTo } from './simulator/seeded.ts'

type Input = Omit<ScenarioInput, 'name'>

function settings(input: Input = {}): ArmSettings {
  const { arms } = defineScenario({
    defaults: 'plain',
    name: 'x',
    task: { data: 'quadratic', dimension: 12 },
    training: { steps: 20, momentum: 0, learningRate: { rate: 0.2 } },
    evaluation: { everySteps: 5 },
    ...input,
  })
  const [arm] = arms
  assert.ok(arm)
  return arm.settings
}

/** Runs an arm, with its trace in the error of the test. */
function run({ seed, onTrace }: Pick<Seeded, 'seed' | 'onTrace'>, input: Input = {}): Promise<ArmResult> {
  return runArm(settings({ ...input, seed }), { onTrace })
}

seeded('the same settings give the same result, and another seed gives another one', async (seeded) => {
  const result = await run(seeded, { attack: 'alie' })
  assert.deepEqual(await run(seeded, { attack: 'alie' }), result)
  const other = await run({ ...seeded, seed: seeded.seed + 1 }, { attack: 'alie' })
  assert.notEqual(other.traceHash, result.traceHash)
})

seeded(
  'the hash of the trace changes with any message, and can be computed from the lines of the trace',
  async ({ seed }) => {
    const inputs: readonly Input[] = [
      {},
      { training: { steps: 20, momentum: 0, learningRate: { rate: 0.3 } } },
      { agreement: { rule: 'trmean' } },
      { attack: 'ipm:tau=1' },
      { attack: 'ipm:tau=1.001' },
      { attack: 'equivocate' },
      { attack: 'equivocate:scale=2' },
    ]
    const hashes: (string | null)[] = []
    for (const input of inputs) {
      const lines: string[] = []
      const { traceHash } = await run({ seed, onTrace: (line) => lines.push(line) }, input)
      assert.equal(hashTrace(lines), traceHash)
      hashes.push(traceHash)
    }
    assert.equal(new Set(hashes).size, inputs.length)
  },
)

seeded('the loss decreases along the learning curve, which has the requested points', async (seeded) => {
  const { outcome, standing, curve, final } = await run(seeded)
  assert.equal(outcome, 'done')
  assert.equal(standing, 'proven')
  assert.deepEqual(
    curve.map(({ step }) => step),
    [5, 10, 15],
  )
  const losses = [...curve, final].map((point) => point?.loss ?? Number.NaN)
  for (const [i, loss] of losses.slice(1).entries()) assert.ok(loss < (losses[i] ?? 0), `${losses}`)
  assert.equal(final?.accuracy, null)
})

seeded('each step is reported once, by the first honest member', async ({ seed, onTrace }) => {
  const steps: number[] = []
  await runArm(settings({ seed }), { onTrace, onStep: (step) => steps.push(step) })
  assert.deepEqual(
    steps,
    Array.from({ length: 19 }, (_, i) => i + 1),
  )
})

seeded(
  'an arm that the guard rejects has the error as its result, and runs if the scenario accepts settings outside the proof',
  async (seeded) => {
    const agreement = { rule: 'median', modelRule: 'median' }
    const refused = await run(seeded, { agreement })
    assert.equal(refused.outcome, 'refused')
    assert.match(refused.sentence ?? '', /^AGREEMENT_UNPROVEN_RULE: /)
    assert.equal(refused.final, null)
    const done = await run(seeded, { agreement, outsideProof: true })
    assert.deepEqual([done.outcome, done.standing], ['done', 'outside-proof'])
    // outsideProof does not allow settings that cannot run at all.
    const impossible = await run(seeded, { agreement: { rule: 'average' }, outsideProof: true })
    assert.deepEqual([impossible.outcome, impossible.standing], ['refused', 'impossible'])
  },
)

seeded('an arm that diverges or stalls has a result too', async (seeded) => {
  const soaring = { training: { steps: 60, learningRate: { rate: 900 } } }
  const lines: string[] = []
  const diverged = await run({ ...seeded, onTrace: (line) => lines.push(line) }, soaring)
  assert.ok(lines.length > 0)
  assert.equal(diverged.traceHash, hashTrace(lines))
  assert.deepEqual(await run(seeded, soaring), diverged)
  assert.equal(diverged.outcome, 'diverged')
  assert.match(diverged.sentence ?? '', /^AGREEMENT_DIVERGED: /)
  assert.ok(diverged.curve.length > 0)
  // The error names the step that failed. The work of all steps before it is counted.
  assert.match(diverged.sentence ?? '', new RegExp(`of round ${diverged.steps + 1} `))
  const honest = 7
  assert.ok((diverged.work?.gradients ?? 0) >= diverged.steps * honest && (diverged.work?.bytes ?? 0) > 0)
  assert.ok(diverged.virtualMs > 0)
  // Averaging tolerates no missing vectors.
  const agreement = { rule: 'average', modelRule: 'average' }
  const stalled = await run(seeded, { f: 0, byzantine: 2, agreement, attack: 'silent' })
  assert.equal(stalled.outcome, 'stalled')
  assert.match(stalled.traceHash ?? '', /^[0-9a-f]{16}$/)
  assert.equal(stalled.steps, 0)
  assert.ok((stalled.work?.gradients ?? 0) > 0)
})

seeded(
  'attackers controlled by one script have the same effect as attackers that forge the same vector independently',
  async (seeded) => {
    for (const attack of ['ipm:tau=2', 'alie', 'opt-alie', 'min-max']) {
      const together = await run(seeded, { attack })
      // With `from=1` the attack is the same, but each attacker runs the protocol and forges its own vector.
      const apart = await run(seeded, { attack: `${attack}${attack.includes(':') ? ',' : ':'}from=1` })
      assert.deepEqual(together.final, apart.final, attack)
      assert.deepEqual(together.curve, apart.curve, attack)
    }
  },
)

/** A partition between two and five of seven members. Five are n - f, so they continue without the others. */
const parted = (untilMs: number): Input => ({
  network: {
    partitions: [
      {
        fromMs: 200,
        untilMs,
        sides: [
          [0, 1],
          [2, 3, 4, 5, 6],
        ],
      },
    ],
  },
  synchrony: { deadlineMs: 2000 },
})

seeded(
  'after a partition all members learn again, unless one side is behind by more than the window',
  async (seeded) => {
    // A step takes about 180 ms, and the window is four steps.
    const { outcome, final } = await run(seeded, parted(500))
    assert.equal(outcome, 'done')
    assert.ok((final?.loss ?? 1) < 0.1, `${final?.loss}`)
    assert.equal((await run(seeded, parted(3000))).outcome, 'stalled')
  },
  { seeds: seedsUpTo(5) },
)

seeded('the latency and bandwidth of the scenario determine the virtual time', async (seeded) => {
  const fast = await run(seeded, { network: { latency: 'constant', latencyMs: 1 } })
  const slow = await run(seeded, { network: { latency: 'constant', latencyMs: 50 } })
  assert.equal(fast.virtualMs, 20 * 2 * 1)
  assert.equal(slow.virtualMs, 20 * 2 * 50)
  const narrow = await run(seeded, { network: { latency: 'constant', latencyMs: 1, bytesPerSecond: 4800 } })
  // 12 float32 values are 48 bytes, which take 10 ms at 4,800 bytes a second on each link.
  assert.equal(narrow.virtualMs, 20 * 2 * 11)
})

seeded(
  'computations take the virtual time of the scenario; others wait for a slow member, or it misses the deadline',
  async (seeded) => {
    const network = { latency: 'constant', latencyMs: 1 } as const
    const all = await run(seeded, { network, workMs: 10 })
    // A step has two exchanges of 1 ms, and four computations of 10 ms: gradient, update, reading parameters,
    // loading the result.
    assert.equal(all.virtualMs, 20 * (4 * 10 + 2 * 1))
    const slow = [{ members: [2], workMs: 100 }]
    const waitedFor = await run(seeded, { network, workMs: 10, slow })
    assert.ok(waitedFor.virtualMs >= 20 * 400, `${waitedFor.virtualMs} ms`)
    assert.equal(waitedFor.unprovenRounds, 0)
    const hurried = { network, workMs: 10, slow, synchrony: { deadlineMs: 50 } }
    const late = await run(seeded, { ...hurried, training: { steps: 3, momentum: 0 } })
    assert.equal(late.outcome, 'done')
    assert.ok(late.unprovenRounds > 0)
    // Nobody waits for the slow member any longer, so the others leave it behind by more than the window.
    assert.equal((await run(seeded, hurried)).outcome, 'stalled')
  },
)
