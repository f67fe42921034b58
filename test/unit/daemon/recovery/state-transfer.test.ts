import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fixedOptimiserState } from '../../../../src/agreement/step-report.ts'
import { attestationOf } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import { type ResumeOptions, resumeModel } from '../../../../src/daemon/recovery/state-transfer.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import type { Attestation } from '../../../../src/peer/services/claims.ts'
import { type Random, seededRandom } from '../../../../src/util/prng.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

const never = Number.POSITIVE_INFINITY
const patienceMs = 120_000

/** The first value counts the rounds, apart from `offset`. The second runs the other way. */
const modelOf = (step: number, offset = 0): StepModel => ({
  step,
  parameters: Float32Array.of(step + offset, -step),
})

interface Member {
  readonly attests: Attestation | Promise<Attestation>
  /** Undefined stands for an invalid model. */
  readonly sends: StepModel | undefined
  readonly answerMs?: number
  readonly sendMs?: number
  /** The time at which the member disconnects. */
  readonly leavesAt?: number
  readonly connectsAt?: number
}

const holding = (model: StepModel, more: Partial<Member> = {}): Member => ({
  attests: attestationOf(model),
  sends: model,
  ...more,
})

async function resume(own: StepModel, members: readonly Member[], options: Partial<ResumeOptions> = {}) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const peers = members.map((_, i) => `${i}`)
  const memberOf = (peer: string) => members[Number(peer)] ?? assert.fail()
  const wait = async (ms: number, signal: AbortSignal) => {
    await clock.sleep(Math.min(ms, 1e9), { signal })
    signal.throwIfAborted()
  }
  const isConnected = ({ connectsAt = 0, leavesAt = never }: Member) =>
    clock.now() >= connectsAt && clock.now() < leavesAt
  let downloads = 0
  const { f = 1 } = options
  const resuming = resumeModel(own, {
    ...{ self: 'self', trainers: [...peers, 'self'], f, quorum: peers.length + 1 - f, patienceMs, clock },
    ...{
      graceMs: 2_500,
      wantedStep: 100,
      oldestStep: 0,
      needsSameModel: true,
      isPatient: () => true,
      onMissing() {},
    },
    signal: new AbortController().signal,
    holders: {
      connected: () => peers.filter((peer) => isConnected(memberOf(peer))),
      async attest(peer, signal) {
        await wait(memberOf(peer).answerMs ?? 1, signal)
        return memberOf(peer).attests
      },
      async fetch(peer, signal) {
        downloads += 1
        await wait(memberOf(peer).sendMs ?? 1, signal)
        return memberOf(peer).sends
      },
    },
    ...options,
  })
  const resumption = await virtual.until(resuming)
  return { ...resumption, downloads, tookMs: virtual.now() }
}

test('a member downloads the newest model that f + 1 attest, once', async () => {
  const { model, downloads } = await resume(
    modelOf(10),
    [modelOf(10), modelOf(18), modelOf(18)].map((one) => holding(one)),
  )
  assert.deepEqual([model, downloads], [modelOf(18), 1])
})

test('a member that holds the attested model downloads nothing', async () => {
  const own = modelOf(18)
  const { model, downloads } = await resume(
    own,
    [modelOf(18), modelOf(10), modelOf(10)].map((one) => holding(one)),
  )
  assert.ok(model === own && downloads === 0)
})

test('with f = 0, one holder is enough, however late it answers and however slow its link is', async () => {
  const slow = holding(modelOf(20), { answerMs: 2 * patienceMs, sendMs: 3_600_000 })
  assert.deepEqual((await resume(modelOf(0), [slow], { f: 0 })).model, modelOf(20))
})

test('two halves with different models of one step choose the same', async () => {
  const halves = [modelOf(18, 0.1), modelOf(18, 0.1), modelOf(18, 0.2), modelOf(18, 0.2)]
  for (const [i, own] of halves.entries()) {
    const others = halves.toSpliced(i, 1).map((one) => holding(one))
    const trainers = ['0', '1', '2'].toSpliced(i, 0, 'self')
    assert.deepEqual((await resume(own, others, { trainers })).model, halves[0])
  }
})

test('a member gives up a model that too few hold, unless it is current or the other is from before the run', async () => {
  const own = modelOf(18)
  const others = (step: number) => [step, step, step].map((one) => holding(modelOf(one)))
  assert.deepEqual((await resume(own, others(10))).model, modelOf(10))
  assert.equal((await resume(own, others(10), { wantedStep: 18 })).model, own)
  assert.equal((await resume(own, others(10), { oldestStep: 18 })).model, own)
  assert.equal((await resume(own, others(10), { needsSameModel: false })).model, own)
  assert.equal((await resume(own, others(0))).model, own)
})

test('an attacker that attests the model of an outdated member does not set the others back', async () => {
  const members = [modelOf(18, 0.1), modelOf(18, 0.2), modelOf(10)].map((one) => holding(one))
  const { model } = await resume(modelOf(10), members)
  assert.deepEqual(model, modelOf(18, 0.1))
})

test('an attacker that attests the right model and sends another one costs one download', async () => {
  const liar = holding(modelOf(18), { sends: modelOf(18, 1e9) })
  const { model, downloads } = await resume(modelOf(0), [liar, holding(modelOf(18)), holding(modelOf(10))])
  assert.deepEqual([model, downloads], [modelOf(18), 2])
})

const stateOf = (value: number) => [bytesOf(Float32Array.of(value, -value))]
const withState = (model: StepModel, value: number): StepModel => ({
  ...model,
  optimiserState: fixedOptimiserState(stateOf(value)),
})

test("an attacker that sends the attested weights can neither change nor remove the optimiser's state", async () => {
  const honest = withState(modelOf(18), 2)
  for (const sends of [withState(modelOf(18), 1e9), modelOf(18)]) {
    const members = [holding(honest, { sends }), holding(honest), holding(modelOf(10))]
    assert.deepEqual((await resume(modelOf(0), members)).model.optimiserState?.vectors, stateOf(2))
  }
})

test("if the newest models differ, the optimiser's state lies between honest ones", async () => {
  const honest = [holding(withState(modelOf(18, 0.1), 2)), holding(withState(modelOf(18, 0.2), 3))]
  for (const [forged, median] of [
    [withState(modelOf(18), 1e9), 3],
    [modelOf(18), 2],
  ] as const) {
    const { model } = await resume(modelOf(0), [holding(forged), ...honest])
    assert.deepEqual(model.optimiserState?.vectors, stateOf(median))
  }
})

test('a member waits for a late answer only if it could lead to a newer model', async () => {
  const late = holding(modelOf(18), { answerMs: patienceMs / 2 })
  const needed = await resume(modelOf(10), [holding(modelOf(18)), holding(modelOf(10)), late])
  assert.deepEqual(needed.model, modelOf(18))
  const needless = await resume(modelOf(10), [holding(modelOf(18)), holding(modelOf(18)), late])
  assert.ok(needless.tookMs < patienceMs / 2)
})

test('a member waits for an absent one that could confirm many rounds, but not for the sake of two', async () => {
  const resumeBeside = (step: number) => {
    const absent = holding(modelOf(step), { connectsAt: patienceMs / 2 })
    return resume(modelOf(10), [holding(modelOf(step)), holding(modelOf(10)), absent])
  }
  assert.deepEqual((await resumeBeside(18)).model, modelOf(18))
  assert.deepEqual((await resumeBeside(12)).model, modelOf(10))
})

test('a holder that disconnects during its download is replaced by another one', async () => {
  const leaving = holding(modelOf(19), { sendMs: never, leavesAt: 3_000 })
  const members = [leaving, holding(modelOf(18)), holding(modelOf(17))]
  assert.deepEqual((await resume(modelOf(0), members, { f: 0, quorum: 1 })).model, modelOf(18))
})

test('a holder with a slow link is waited for, but not an attacker once the others agree', async () => {
  const [fast, slow] = [holding(modelOf(18, 0.1)), holding(modelOf(18, 0.2), { sendMs: patienceMs / 2 })]
  assert.deepEqual((await resume(modelOf(0), [fast, slow, holding(modelOf(0))])).model, modelOf(18, 0.1))
  const withholding = holding(modelOf(19), { sendMs: never })
  const { model, tookMs } = await resume(modelOf(0), [fast, holding(modelOf(18, 0.2)), withholding])
  assert.ok(model.step === 18 && tookMs < patienceMs / 2)
})

test('a member that must hurry still waits for more than f busy ones', async () => {
  const busy = [0.1, 0.2, 0.3].map((offset) => holding(modelOf(18, offset), { answerMs: 4_000 }))
  assert.deepEqual((await resume(modelOf(2), busy, { quorum: 1, patienceMs: 0 })).model, modelOf(18, 0.2))
})

/** Each of its values lies between the initial model and that of step 18. */
const planted = holding({ step: 18, parameters: Float32Array.of(3, -1) })

test('a member without a model waits for an absent holder, before it blends its own with an attacker', async () => {
  const late = holding(modelOf(18), { connectsAt: patienceMs / 2 })
  assert.deepEqual((await resume(modelOf(0), [holding(modelOf(18)), planted, late])).model, modelOf(18))
})

test('a member does not attest such a blend, so the holders of the true model keep theirs', async () => {
  const absent = holding(modelOf(18), { connectsAt: never })
  const { model: blend } = await resume(modelOf(0), [holding(modelOf(18)), planted, absent])
  const own = modelOf(18)
  const { model } = await resume(own, [planted, holding(blend), holding(blend), holding(modelOf(18))])
  assert.equal(model, own)
})

test('a blend counts as outdated, although it has the newest step', async () => {
  for (const [connectsAt, isBlend] of [
    [never, true],
    [0, false],
  ] as const) {
    const holder = holding(modelOf(18, 0.1), { connectsAt })
    const { model, isOutdated } = await resume(modelOf(0), [holding(modelOf(18)), planted, holder])
    assert.deepEqual([model.step, isOutdated], [18, isBlend])
  }
})

test('in a continued run, the initial model stands in only beside models that agree', async () => {
  const [first, continued] = [modelOf(0), { oldestStep: 18, wantedStep: 18 }]
  const members = [holding(modelOf(18)), holding(first)]
  assert.equal((await resume(first, [...members, planted], continued)).model, first)
  assert.deepEqual(
    (await resume(first, [...members, holding(modelOf(18, 0.1))], continued)).model,
    modelOf(18),
  )
})

test('an evaluator does not shape the model', async () => {
  const members = [holding(modelOf(99)), holding(modelOf(18))]
  const { model } = await resume(modelOf(0), members, { f: 0, trainers: ['1', 'self'], quorum: 2 })
  assert.deepEqual(model, modelOf(18))
})

/** Attackers agree on one forged model, or support an honest one. They answer and send what and when they like. */
function drawAttackers(random: Random, f: number, honest: readonly StepModel[]): Member[] {
  const pick = <T>(list: readonly T[]) => list[random.below(list.length)] as T
  const forged = { step: pick([1, 10, 18, 1e9]), parameters: Float32Array.of(pick([-1e9, 1e9]), 1e9) }
  const attests = attestationOf(pick([forged, pick(honest)]))
  return Array.from({ length: f }, () => ({
    attests: pick([attests, attests, attests.then(({ step }) => ({ step, digest: 'another' }))]),
    sends: pick([forged, forged, pick(honest), undefined]),
    answerMs: pick([0, 0, 0, 5_000, never]),
    sendMs: pick([0, 0, never]),
    leavesAt: pick([never, never, 2_000]),
  }))
}

test('f attackers can neither plant a model, nor make it older than f + 1 honest members hold, nor block it', async () => {
  for (let seed = 0; seed < 400; seed++) {
    const random = seededRandom(seed, 'resume')
    const f = 1 + random.below(2)
    const honest = Array.from({ length: 2 * f + 1 + random.below(2) }, () =>
      modelOf([0, 10, 17, 18][random.below(4)] as number, random.below(2) / 4),
    )
    const [own = assert.fail(), ...others] = honest
    const members = others.map((one) =>
      holding(one, { answerMs: random.below(10_000), sendMs: random.below(60_000) }),
    )
    members.splice(random.below(members.length), 0, ...drawAttackers(random, f, honest))
    const { model, tookMs } = await resume(own, members, { f })

    const steps = honest.map(({ step }) => step).sort((a, b) => b - a)
    const [held, newest] = [Number(steps[f]), Number(steps[0])]
    const [rounds = Number.NaN, state = Number.NaN] = model.parameters
    const context = `seed ${seed}: ${JSON.stringify(model)} from ${steps}`
    assert.ok(model.step >= held && model.step <= newest, context)
    assert.ok(rounds >= held && rounds <= newest + 0.25 && -state >= held && -state <= newest, context)
    assert.ok(tookMs < (f + 2) * 4 * patienceMs, context)
  }
})
