import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { makeRun, relabelResult } from '../../../src/lab/report/runs.ts'
import { summarise, summaryCsv } from '../../../src/lab/report/summary.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { checkArm } from '../../../src/lab/scenarios/check-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { type ArmInput, armSchema } from '../../../src/lab/scenarios/scenario-schema.ts'
import { ModelWriter } from '../../../src/model/built-in/model-writer.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const folder = mkdtempSync(join(tmpdir(), 'medoid-private-arms-'))
after(() => rmSync(folder, { recursive: true }))
const random = seededRandom(1)
const rows = Array.from({ length: 900 }, (_, i) => `${(i % 2) * 4 + random.normal()},${i % 2}`)
writeFileSync(join(folder, 'rows.csv'), ['x,label', ...rows].join('\n'))

const run = (changes: ArmInput) =>
  runArm(
    checkArm(
      armSchema.parse({
        n: 4,
        f: 1,
        backend: 'cpu',
        model: 'table:layers=0',
        task: { data: folder },
        data: { kind: 'table' },
        training: { steps: 6, momentum: 0.6 },
        privacy: { epsilon: 3 },
        agreement: { protocol: 'local-steps:local=2', rule: 'history' },
        ...changes,
      }),
    ),
  )

test('a private arm learns under attack, spends its epsilon, and repeats from its seed', async () => {
  const result = await run({ attack: 'in-noise' })
  assert.ok(Number(result.final?.accuracy) > 0.9, `${result.final?.accuracy}`)
  assert.ok(Number(result.epsilon) <= 3 && Number(result.epsilon) > 2.999, `${result.epsilon}`)
  assert.deepEqual(await run({ attack: 'in-noise' }), result)

  const scenario = defineScenario({ defaults: 'plain', name: 'private' })
  const results = scenario.arms.map((arm) => relabelResult(makeRun(arm, 1, ''), result))
  assert.match(summaryCsv(summarise(scenario, results)), /,sentence,epsilon,.*\n.*,(?:2\.999|3)/)
})

test('a private arm warns once that its model trains without dropout', async (t) => {
  const models = mkdtempSync(join(tmpdir(), 'medoid-private-arms-'))
  t.after(() => rmSync(models, { recursive: true }))
  const model = join(models, 'dropout.onnx')
  const writer = new ModelWriter(1)
  const numbers = writer.input({ name: 'numbers', type: 'float32', shape: [1] })
  const dropped = writer.node('Dropout', [numbers, writer.scalar(0.5)], {}, 'drop')
  writeFileSync(model, writeGraph(writer.toGraph(writer.linear('out', dropped, 1, 2), [2])))

  for (const task of [{ data: folder }, { datasets: [folder, folder, folder, folder] }]) {
    const { warnings = [] } = await run({ model, task })
    assert.equal(warnings.length, 1)
    assert.match(warnings.join(), /without its dropout, as in layer drop/)
    assert.equal((await run({ task })).warnings, undefined)
  }
})

test('privacy needs local steps and records, and history a protocol that keeps its memory', async () => {
  assert.throws(
    () => run({ agreement: { protocol: 'learn' } }),
    /agreement\.protocol .*local-steps where privacy/,
  )
  assert.throws(() => run({ task: { data: 'quadratic' } }), /task\.data .*where privacy/)
  for (const agreement of [
    { protocol: 'learn', rule: 'history' },
    { protocol: 'local-steps', modelRule: 'history>clamp' },
  ]) {
    const { outcome, sentence } = await run({ privacy: undefined, outsideProof: true, agreement })
    assert.equal(outcome, 'refused')
    assert.match(sentence ?? '', /^AGREEMENT_NO_HISTORY/)
  }
})

test('each process carries its own memory from round to round, and a restart loses what a rule does not save', async () => {
  const ages: number[] = []
  const aged = (age: number): ReturnType<typeof parseAgreementRule> => {
    const rule = parseAgreementRule('history')
    return {
      ...rule,
      *withRound() {
        ages.push(age)
        yield
        return aged(age + 1)
      },
    } as typeof rule
  }
  const crashes = [{ members: [0], atMs: 250, backAtMs: 1500 }]
  const agreement = { protocol: 'local-steps:local=2', rule: aged(0) }
  const { outcome, epsilon } = await run({ agreement, crashes, training: { steps: 20 }, workMs: 10 })
  assert.equal(outcome, 'done')
  assert.ok(Number(epsilon) <= 3)
  assert.equal(ages.filter((age) => age === 0).length, 5)
  assert.equal(ages.filter((age) => age === 19).length, 3)
})
