/** With `allocateModel`, LEARN reuses two vectors. No result may depend on that. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { averagingAgreement } from '../../../src/agreement/averaging-agreement.ts'
import { combineBuffersApart } from '../../../src/agreement/combine-buffers.ts'
import { combineOnThisThread, parseAgreementRule } from '../../../src/agreement/rule.ts'
import type { AgreementReport, StepReport } from '../../../src/agreement/step-report.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { type Learner, wrapLearner } from '../../../src/model/learner.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { declareFrozen } from '../../../src/util/typed-array.ts'
import { dimension, learnTogether, type SwarmOptions } from './learn-swarm.ts'

const base: SwarmOptions = { n: 5, f: 1, seed: 3, steps: 6, profile: 'practical' }

/** Returns memory whose content would spoil any result. */
const allocateModel = (byteLength: number) => new Float32Array(byteLength / 4).fill(Number.NaN).buffer

/** Uses every liberty of the interface: it fills `into`, keeps a lent model, and overwrites a released gradient. */
function frugal(learner: Learner): Learner {
  let lent: Float32Array | undefined
  const catchUp = async () => lent && learner.load(lent)
  return wrapLearner(learner, {
    gradient: (options) => catchUp().then(() => learner.gradient(options)),
    releaseGradient: (gradient: Float32Array) => gradient.fill(Number.NaN),
    async apply(direction, step) {
      await catchUp()
      lent = undefined
      await learner.apply(direction, step)
    },
    async parameters(into = new Float32Array(dimension)) {
      into.set(lent ?? (await learner.parameters()))
      return into
    },
    async load(model, options) {
      lent = options?.isLent ? model : model.slice()
    },
  })
}

/** Sends each member another vector in the first exchange of both phases, so that the honest models differ. */
function equivocating(mesh: Mesh): void {
  const run = async () => {
    for (let step = 1; step <= 4; step++)
      for (const phase of ['gradient', 'model'])
        for (const [i, { peer }] of mesh.members.entries()) {
          const payload = f32(dimension).encode(new Float32Array(dimension).fill(i % 2 ? 0.4 : -0.4))
          await mesh.publish({ step, phase, kind: 'value', round: 0 }, payload, { to: [peer] })
        }
  }
  void run()
}

function figuresOf(report: AgreementReport | undefined) {
  const { received, spreadBefore, spreadAfter, hasShrunk } = report ?? {}
  return { received, spreadBefore, spreadAfter, hasShrunk }
}

/** Returns each member's model after each step, and the figures of the reports as they read after the run. */
async function historyOf(options: SwarmOptions) {
  const steps: Float32Array[][] = Array.from({ length: options.n }, () => [])
  const onReport = ({ model }: StepReport, member: number) =>
    steps[member]?.push(Float32Array.from(model?.after ?? []))
  const { reports, models } = await learnTogether({ ...options, learner: frugal, onReport })
  return {
    steps,
    models,
    figures: reports.flat().flatMap(({ gradient, model }) => [gradient, model].map(figuresOf)),
  }
}

const variants: Readonly<Record<string, Partial<SwarmOptions>>> = {
  'the median': { rule: 'median' },
  'MDA after a pre-aggregator': { rule: 'arc>mda', modelRule: 'mda' },
  "a rule that starts from the member's own vector": {
    rule: 'centeredclipping',
    modelRule: 'centeredclipping',
    rounds: 2,
    modelRounds: 2,
  },
  'none or several exchanges in a step': { profile: 'proven' },
  'no exchange of models': { profile: 'single' },
  'an attacker that sends different vectors': { rounds: 2, attackers: [equivocating] },
  'the policy quorum': { n: 6, late: 1, policy: 'quorum' },
  'the policy reliable': { policy: 'reliable' },
  buffers: { rule: 'mda', combine: combineBuffersApart(combineOnThisThread, { dimension, buffers: 2 }) },
}

for (const [name, variant] of Object.entries(variants))
  test(`reused vectors give the bits of new ones: ${name}`, async () => {
    const options = { ...base, ...variant }
    assert.deepEqual(await historyOf({ ...options, allocateModel }), await historyOf(options))
  })

test('a member allocates two vectors for a whole run, and none under the policy reliable', async (t) => {
  const countUnder = async (policy: 'synchronous' | 'reliable') => {
    const allocate = t.mock.fn(allocateModel)
    const shared = (byteLength: number) => new SharedArrayBuffer(allocate(byteLength).byteLength)
    await learnTogether({ ...base, policy, allocateModel: shared })
    return allocate.mock.callCount() / base.n
  }
  assert.deepEqual([await countUnder('synchronous'), await countUnder('reliable')], [2, 0])
})

test('the model of a report stays until the next report, and a frozen one for good', async () => {
  const kept: { readonly step: number; readonly vector: Float32Array; readonly copy: Float32Array }[] = []
  const hasStayed = ({ vector, copy }: (typeof kept)[number]) => vector.every((x, k) => x === copy[k])
  await learnTogether({
    ...base,
    allocateModel,
    onReport({ step, model }, member) {
      if (member > 0 || model === undefined) return
      assert.ok(kept.slice(-1).every(hasStayed))
      if (step === 2) declareFrozen(model.after)
      kept.push({ step, vector: model.after, copy: model.after.slice() })
    },
  })
  assert.deepEqual(
    kept.filter(hasStayed).map(({ step }) => step),
    [2, 5, 6],
  )
})

test('without the option, a program may keep the vectors of all reports', async () => {
  const vectorsOf = ({ gradient, model }: StepReport) => [
    gradient?.before,
    gradient?.after,
    model?.before,
    model?.after,
  ]
  const copies = new Map<StepReport, unknown>()
  const onReport = (report: StepReport) => copies.set(report, structuredClone(vectorsOf(report)))
  const { reports } = await learnTogether({ ...base, learner: frugal, onReport })
  for (const report of reports.flat()) assert.deepEqual(vectorsOf(report), copies.get(report))
  assert.ok(reports.flat().every(({ gradient }) => gradient?.before.every(Number.isFinite)))
})

test('the report of an agreement keeps its verdict when the result is overwritten', async () => {
  const { meshes, clock } = simulate({ n: 3, seed: 1, describe: () => describeLearn(1) })
  const mesh = meshes[0] as Mesh
  // These values differ only by rounding, and come no closer.
  const received = mesh.members.map(({ peer }, i) => ({ peer, value: Float32Array.of(1000 + i / 10_000) }))
  const into = new Float32Array(1)
  const agreeing = averagingAgreement(mesh, Float32Array.of(1000), {
    ...{ step: 1, phase: 'model', rounds: 2, rule: parseAgreementRule('median'), f: 1 },
    ...{ wait: { policy: 'quorum' }, worksInBlocks: true, into, signal: new AbortController().signal },
    exchange: async () => ({ received, missing: [], invalid: [] }),
  })
  const report = await clock.until(agreeing)
  into.fill(0)
  assert.ok(report.spreadBefore > 0)
  assert.equal(report.hasShrunk, true)
})
