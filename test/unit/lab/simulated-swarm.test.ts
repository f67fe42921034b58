import assert from 'node:assert/strict'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import {
  runSimulatedSwarm,
  type SimulatedRun,
  type SimulatedSwarmOptions,
} from '../../../src/lab/runs/simulated-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { type Seeded, seeded } from './simulator/seeded.ts'

const d = 12
const n = 7
const seeds = [3]

/** Each member has its own optimum near (2, ..., 2), because their data differ. */
function centersOf(seed: number): readonly Float32Array[] {
  return Array.from({ length: n }, (_, i) => {
    const random = seededRandom(seed, 'center', i)
    return Float32Array.from({ length: d }, () => 2 + 0.2 * random.normal())
  })
}

function meanOf(vectors: readonly Float32Array[]): Float32Array {
  return Float32Array.from({ length: d }, (_, k) =>
    vectors.reduce((sum, vector) => sum + (vector[k] ?? 0) / vectors.length, 0),
  )
}

const simulated = (title: string, body: (seeded: Seeded) => Promise<void>) => seeded(title, body, { seeds })

const robust = { f: 2, rule: parseRule('nnm>trmean'), modelRule: parseRule('trmean') }
const plain = { f: 0, rule: parseRule('average'), modelRule: parseRule('average') }

interface Run extends SimulatedRun {
  /** The mean of the honest members' optima, where their mean loss is smallest. */
  readonly best: Float32Array
}

async function run(
  { seed, onTrace }: Pick<Seeded, 'seed' | 'onTrace'>,
  options: Partial<SimulatedSwarmOptions>,
  attack?: string,
): Promise<Run> {
  const centers = centersOf(seed)
  const attacks =
    attack === undefined ? undefined : new Map([5, 6].map((i) => [i, parseAttack(attack)] as const))
  const result = await runSimulatedSwarm({
    seed,
    n,
    onTrace,
    steps: 40,
    learner: (i) =>
      quadraticLearner({ center: centers[i % n] as Float32Array, schedule: { kind: 'constant', rate: 0.2 } }),
    ...robust,
    ...(attacks === undefined ? {} : { attacks }),
    ...options,
  })
  return { ...result, best: meanOf(centers.slice(0, 5)) }
}

/** Largest distance of an honest model from the mean of the honest optima. */
function error({ models, best }: Run): number {
  return Math.max(
    ...[...models.values()].map((model) => Math.hypot(...model.map((x, k) => x - (best[k] ?? 0)))),
  )
}

simulated('without attackers, plain averaging finds the mean of the optima', async (seeded) => {
  const everyone = meanOf(centersOf(seeded.seed))
  const { models, blames } = await run(seeded, plain)
  for (const model of models.values())
    for (const [k, x] of model.entries()) assert.ok(Math.abs(x - (everyone[k] ?? 0)) < 1e-3)
  assert.deepEqual(blames, [])
})

/**
 * Attacks that change the result. Plain averaging ends at least `harm` from the honest optimum, the robust rules
 * less than 1.
 */
const bending: readonly [attack: string, harm: number][] = [
  ['sign-flip:scale=10', 1e6],
  ['ipm:tau=10', 1e6],
  ['ipm:tau=2', 3],
  ['alie:tau=20', 3],
  ['gaussian:sigma=50', 10],
  ['zero', 1],
  ['equivocate', 10],
]

for (const [attack, harm] of bending) {
  simulated(`two of seven members with the attack ${attack} harm plain averaging`, async (seeded) => {
    const result = await run(seeded, plain, attack).catch((thrown: unknown) => thrown)
    // Plain averaging may also diverge.
    if (result instanceof Error) assert.match(result.message, /AGREEMENT_DIVERGED/)
    else assert.ok(error(result as Run) >= harm, `error ${error(result as Run)}`)
  })
  simulated(
    `nnm>trmean on gradients and trmean on models tolerate two of seven members with the attack ${attack}`,
    async (seeded) => {
      const result = await run(seeded, {}, attack)
      assert.ok(error(result) < 1, `error ${error(result)}, about 2 sqrt(12) = 6.9 at the start`)
    },
  )
}

/** Attacks that leave vectors missing. Plain averaging with f = 0 waits for them without end. */
for (const attack of ['silent', 'nan', 'garbage:length=7']) {
  simulated(`plain averaging stalls with two of seven attackers: ${attack}`, async (seeded) => {
    await assert.rejects(run(seeded, plain, attack), { code: 'SIM_STALLED' })
  })
  simulated(`the robust rules continue without two of seven attackers: ${attack}`, async (seeded) => {
    const result = await run(seeded, {}, attack)
    assert.ok(error(result) < 0.5, `error ${error(result)}`)
    // A silent member could be honest and late, so with n = 3f + 1 nothing is proven. A member with an invalid
    // vector is certainly an attacker.
    assert.equal(result.unprovenRounds > 0, attack !== 'nan')
  })
}

simulated(
  'every honest member blames attackers for equivocation, NaN and payloads of the wrong length, and blames nobody else',
  async (seeded) => {
    for (const [attack, kind] of [
      ['equivocate', 'MESH_EQUIVOCATION'],
      ['nan', 'CODEC_NOT_FINITE'],
      ['garbage:length=7', 'CODEC_WRONG_LENGTH'],
    ] as const) {
      const { blames } = await run(seeded, { steps: 5 }, attack)
      const pairs = new Set(
        blames.filter((blame) => blame.kind === kind).map(({ by, peer }) => `${by} ${peer}`),
      )
      assert.equal(pairs.size >= 10, true, `${attack}: ${[...pairs]}`)
      for (const { peer } of blames)
        assert.ok(['p005', 'p006'].includes(peer), `${attack}: ${peer} was blamed`)
    }
  },
)

simulated('an attacker that falls silent in a later step follows the protocol before', async (seeded) => {
  const { virtualMs } = await run(seeded, { steps: 10 }, 'silent:from=6')
  const { virtualMs: honestMs } = await run(seeded, { steps: 10 })
  // The silent members cost two deadlines, and then nobody waits for them.
  assert.ok(virtualMs > honestMs + 1000 && virtualMs < honestMs + 2500, `${virtualMs} against ${honestMs}`)
})

simulated(
  'the spread of honest vectors is recorded before and after each agreement, and trimmed mean contracts it',
  async (seeded) => {
    const { spreads } = await run(seeded, { rule: parseRule('trmean'), steps: 20 }, 'equivocate')
    assert.equal(spreads.length, 2 * 20)
    // With n = 7 and f = 2, k(0) = f / (n - 2f) = 2/3 for each coordinate, and therefore for the diagonal of the
    // box.
    for (const { step, phase, before, after } of spreads)
      assert.ok(
        after.boxDiagonal <= (2 / 3) * before.boxDiagonal + 1e-5,
        `step ${step}, ${phase}: ${before.boxDiagonal} became ${after.boxDiagonal}`,
      )
  },
)

simulated(
  'the profile `proven` brings honest models closer than `practical`, with more exchanges',
  async (seeded) => {
    const trmean = parseRule('trmean')
    const practical = await run(seeded, { rule: trmean, steps: 16 }, 'equivocate:scale=1')
    const proven = await run(seeded, { rule: trmean, steps: 16, profile: 'proven' }, 'equivocate:scale=1')
    const last = ({ spreads }: SimulatedRun) => spreads.at(-1)?.after.diameter ?? Number.NaN
    assert.ok(last(proven) < last(practical) / 10, `${last(proven)} against ${last(practical)}`)
    assert.ok(proven.deliveries > 4 * practical.deliveries)
    // LEARN guarantees that an agreement on models halves the diameter, and one on gradients halves it ceil(log2 t)
    // times.
    for (const { step, phase, before, after } of proven.spreads) {
      const halvings = phase === 'model' ? 1 : Math.ceil(Math.log2(step))
      assert.ok(after.diameter <= before.diameter / 2 ** halvings + 1e-5, `step ${step}, ${phase}`)
    }
  },
)

simulated(
  'the run reports the mean contraction of the honest spread, and the number of agreements that did not reduce it',
  async (seeded) => {
    const trmean = parseRule('trmean')
    const swarm = await run(seeded, { rule: trmean, steps: 16, measure: 'diameter' }, 'equivocate:scale=1')
    for (const phase of ['gradient', 'model'] as const) {
      const recorded = swarm.spreads.filter((one) => one.phase === phase)
      const factors = recorded.map(({ before, after }) => after.diameter / before.diameter)
      const tally = swarm.contraction[phase]
      assert.equal(tally?.agreements, 16)
      assert.ok(Math.abs((tally?.factor ?? 0) - factors.reduce((sum, x) => sum + x / 16, 0)) < 1e-12)
      assert.equal(tally?.unshrunk, factors.filter((x) => x >= 1).length)
      assert.deepEqual(
        [tally?.before, tally?.after],
        [recorded.at(-1)?.before.diameter, recorded.at(-1)?.after.diameter],
      )
    }
    // Attackers send each half of the members another vector, so plain averaging increases the distance between
    // honest members.
    const { gradient } = (
      await run(seeded, { ...plain, steps: 4, measure: 'diameter' }, 'equivocate:scale=100')
    ).contraction
    assert.deepEqual([gradient?.agreements, gradient?.unshrunk], [4, 4])
    assert.ok((gradient?.factor ?? 0) > 1)
    // All members receive the same vectors, so they agree on gradients at once, and models are equal from then on.
    const { gradient: once, model } = (await run(seeded, { steps: 4 }, 'alie')).contraction
    assert.deepEqual([once?.factor, once?.unshrunk, model?.agreements, model?.factor], [0, 0, 0, null])
  },
)

simulated(
  'contraction is null if it was not measured, if there was no exchange, or if the members have no vectors of that kind',
  async (seeded) => {
    const nothing = { gradient: null, model: null }
    assert.deepEqual((await run(seeded, { steps: 2, measure: 'nothing' })).contraction, nothing)
    const models = { steps: 2, profile: 'proven', halvings: 0 } as const
    assert.equal((await run(seeded, models)).contraction.gradient, null)
    const servers = await run(seeded, { steps: 2, protocol: parseProtocol('guanyu') })
    assert.equal(servers.contraction.gradient, null)
    assert.notEqual(servers.contraction.model, null)
  },
)

simulated('under a quorum with n = 5f + 1 honest members learn, whoever is late', async (seeded) => {
  const result = await run(seeded, { policy: 'quorum', f: 1, late: 1, steps: 60 }, undefined)
  assert.ok(error(result) < 0.5, `error ${error(result)}`)
})

simulated('the same seed gives the same trace', async (seeded) => {
  const [once, again] = [await run(seeded, { steps: 5 }, 'alie'), await run(seeded, { steps: 5 }, 'alie')]
  assert.equal(again.traceHash, once.traceHash)
  assert.deepEqual(again.models, once.models)
})

simulated(
  'over reliable broadcast equivocating attackers have no effect, and nobody waits for silent ones',
  async (seeded) => {
    for (const attack of ['equivocate', 'silent']) {
      const result = await run(seeded, { policy: 'reliable', rule: parseRule('trmean'), steps: 20 }, attack)
      assert.ok(error(result) < 1, `${attack}: error ${error(result)}`)
      assert.equal(result.virtualMs < 20 * 2 * 1000, true, `${attack}: no deadline of 1000 ms is waited for`)
    }
  },
)
