import assert from 'node:assert/strict'
import { mkdtemp, rm, truncate } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { readRuleState, ruleStatePath, writeRuleState } from '../../../src/daemon/state/rule-state-file.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import type { RuleState, RuleView } from '../../../src/gar/rule-state.ts'
import { startRule } from '../../../src/gar/start-rule.ts'
import { type RuleFactory, statefulRule } from '../../../src/gar/stateful-rule.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'
import { readLength } from '../../../src/util/stored-data.ts'
import { attackedRule } from '../attack/attacked-rule.ts'
import { gradients, plainAverage } from '../attack/helpers.ts'

function run(create: RuleFactory, settings: Partial<ScenarioInput> = {}, protocol = 'local-steps:local=2') {
  const [arm] = defineScenario({
    defaults: 'plain',
    name: 'state',
    n: 4,
    f: 1,
    task: { data: 'quadratic', dimension: 8, apart: 1 },
    training: { steps: 20, momentum: 0, learningRate: { rate: 0.02 } },
    evaluation: { everySteps: 1 },
    agreement: { protocol, rule: statefulRule({ name: 'own', create }) },
    ...settings,
  }).arms
  assert.ok(arm)
  return runArm(arm.settings)
}

/** Returns its state itself, which the protocol must not overwrite. */
const summing: RuleFactory =
  (state) =>
  ({ updates }) => {
    const sum = plainAverage(updates).map((x, k) => x + (state.get('sum')?.[k] ?? 0) / 2)
    state.set('sum', sum)
    return sum
  }

test('each run and member has its own state', async () => {
  const first = await run(summing)
  assert.deepEqual(await run(summing), first)
  assert.ok(first.curve.every(({ spread }) => spread === 0))
  assert.ok(Number(first.final?.loss) < Number(first.curve[0]?.loss) / 10)
})

test('a rule sees who is absent, and its state survives a crash', async () => {
  const counts: number[] = []
  const lists = new Set<string>()
  let starts = 0
  const counting: RuleFactory = (state) => {
    starts += 1
    return ({ self, members, updates }) => {
      const count = (state.get('count')?.[0] ?? 0) + 1
      state.set('count', Float32Array.of(count))
      if (self === 'p000') counts.push(count)
      if (self === 'p001') lists.add(members.join())
      return plainAverage(updates)
    }
  }
  await run(counting, { crashes: [{ members: [0], atMs: 250, backAtMs: 700 }], workMs: 10 })
  assert.equal(starts, 5)
  assert.ok(counts.length > 6, `${counts}`)
  assert.deepEqual(
    counts,
    counts.map((_, i) => i + 1),
  )
  assert.deepEqual([...lists], ['p000,p001,p002,p003', 'p001,p002,p003'])
})

const images = {
  model: 'mlp:hidden=4',
  backend: 'cpu',
  task: { split: 'sizes', sizes: [100, 200, 300, 400] },
  training: { steps: 1, batch: 32 },
} satisfies Partial<ScenarioInput>

test("a rule sees sizes, tensors, and the loss on its member's own training data", async () => {
  const losses = new Set<number>()
  const measuring: RuleFactory =
    () =>
    async ({ updates, sizes, round, model, layout, loss }) => {
      assert.ok(loss)
      assert.deepEqual(
        [round, sizes, layout.length, layout.at(-1)?.end],
        [1, images.task.sizes, 4, model.length],
      )
      const [own, blank] = await Promise.all([loss(model), loss(model.fill(0))])
      assert.ok(Math.abs(blank - Math.log(10)) < 1e-5)
      await assert.rejects(loss(new Float32Array(1)), /needs a Float32Array/)
      losses.add(own)
      return plainAverage(updates)
    }
  const { final } = await run(measuring, images)
  // All members have the same test data.
  assert.equal(losses.size, 4)
  assert.deepEqual(final, (await run(summing, images)).final)
})

test('errors of a rule name their cause, and other protocols refuse it', async () => {
  const fails = (create: unknown, message: RegExp) => assert.rejects(run(create as RuleFactory), { message })
  await fails(
    () => async () => assert.fail('no'),
    /^GAR_OWN_RULE_FAILED: .*no \(stateful-rule\.test\.ts:\d+\)/,
  )
  await fails(() => new Float32Array(8), /must be a factory/)
  await fails(() => () => [1], /^GAR_BAD_OWN_RESULT/)
  await fails((state: Map<string, number>) => () => state.set('age', 1), /"age" does not/)
  assert.match(`${(await run(summing, {}, 'learn')).sentence}`, /^AGREEMENT_NO_HISTORY/)
  assert.throws(() => parseRule('nnm>history'), { code: 'GAR_NEEDS_ROUNDS' })
})

test('a rule that returns NaN is named as the cause of the divergence', async () => {
  const { outcome, sentence } = await run(() => () => new Float32Array(8).fill(Number.NaN, 5))
  assert.equal(outcome, 'diverged')
  assert.match(`${sentence}`, /^GAR_OWN_RULE_NOT_FINITE: The rule own returned NaN at coordinate 5/)
})

test("an attacker's trials leave its copy of the state as it is", () => {
  const tried = attackedRule(statefulRule({ name: 'own', create: summing }), 1)
  const vectors = [1, 2, 9].map((x) => Float32Array.of(x))
  assert.deepEqual([tried(vectors)[0], tried(vectors)[0]], [4, 4])
  tried.remember?.(vectors)
  assert.equal(tried(vectors)[0], 6)
})

test("an attacker's copy of a rule gets a model of zeros, and is the trimmed mean if it throws or is async", () => {
  const vectors = [1, 2, 9].map((x) => Float32Array.of(x))
  const resultOf = (rule: ReturnType<RuleFactory>) =>
    attackedRule(statefulRule({ name: 'own', create: () => rule }), 1)(vectors)[0]
  const results = [
    resultOf(({ model }) => model),
    resultOf(async ({ model }) => model),
    resultOf(() => {
      throw new Error('it needs the loss')
    }),
  ]
  assert.deepEqual(results, [0, 2, 2])
})

test('history continues from its file, but not from that of another run or rule', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-rule-'))
  t.after(() => rm(data, { recursive: true }))
  const play = async (rule: ReturnType<typeof startRule>, round: number) => {
    const updates = gradients(4, readLength + 3, round)
    // Only the first round shows that this member opposes the others.
    if (round === 1) updates[0]?.fill(-1)
    const view: Partial<RuleView> = { updates, members: ['a', '7', '__metadata__', '__proto__'], f: 1 }
    const work = { scratch: undefined, pause: async () => {}, hold: <T>(work: T) => work }
    return (await rule(view as RuleView, work)).aggregate(updates, 1)
  }
  const restarted = async (run: string, rule: string) =>
    play(startRule(parseRule('history'), await readRuleState(data, { runs: [run], rule })), 2)
  const state: RuleState = new Map()
  const steady = startRule(parseRule('history'), state)
  await play(steady, 1)
  await writeRuleState(data, state, { run: 'one', rule: 'history' })
  const expected = await play(steady, 2)
  assert.deepEqual(await restarted('one', 'history'), expected)
  assert.notDeepEqual(await restarted('two', 'history'), expected)
  assert.notDeepEqual(await restarted('one', 'own:1'), expected)
  await truncate(ruleStatePath(data), 1000)
  await assert.rejects(restarted('one', 'history'), { message: /^MODEL_SAFETENSORS/ })
})
