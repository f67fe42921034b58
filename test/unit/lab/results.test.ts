import assert from 'node:assert/strict'
import { appendFile, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { drawSweep } from '../../../src/lab/report/pictures.ts'
import { makeRun, matchJournal, relabelResult, selectRuns } from '../../../src/lab/report/runs.ts'
import { curvesCsv, summarise, summaryCsv } from '../../../src/lab/report/summary.ts'
import { worstCases } from '../../../src/lab/report/worst-case.ts'
import type { RunResult } from '../../../src/lab/results.ts'
import { appendToJournal, formatJournalLine, readJournal, writeJournal } from '../../../src/lab/results.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'

const scenario = defineScenario({
  defaults: 'plain',
  name: 'x',
  f: [1, 2],
  attack: ['none', 'alie', 'ipm'],
  seed: [1, 2],
  training: { steps: 20 },
  agreement: { rule: ['median', 'trmean'] },
})
const runs = selectRuns(scenario, '')

/** A different accuracy for each run. */
const accuracyOf = (arm: number, seed: number) => 0.9 - arm / 100 - seed / 1000

function resultOf(position: number, given: Partial<RunResult> = {}): RunResult {
  const run = runs[position]
  assert.ok(run)
  const { digest, arm, seed } = run
  const accuracy = accuracyOf(arm.number, seed)
  const final = { loss: 1 - accuracy, accuracy, leastAccuracy: accuracy - 0.01, spread: 0 }
  const curve = [{ ...final, step: 10, accuracy: accuracy / 2 }]
  return {
    digest,
    arm: arm.number,
    label: arm.label,
    seed,
    outcome: 'done',
    sentence: null,
    standing: 'proven',
    final,
    curve,
    steps: 20,
    unprovenRounds: 1,
    fallbackRounds: 0,
    refusedSteps: 0,
    contraction: {
      gradient: { agreements: 20, unshrunk: run.seed, factor: run.seed / 4, before: 4, after: run.seed },
      model: null,
    },
    work: { gradients: 140, messages: 80, bytes: 25_000, mostMessages: 90, mostBytes: 30_000 },
    virtualMs: 5,
    traceHash: '0',
    ...given,
  }
}

const results = runs.map((_, i) => resultOf(i))

const journalAt = async () => join(await mkdtemp(join(tmpdir(), 'medoid-journal-')), 'runs.jsonl')

test('a journal of 0.13.0 opens without the AUC that a withheld class has falsified, and keeps its bytes', async () => {
  const fixture = join(import.meta.dirname, '../../fixtures/data/pooled-scores-0.13.0.json')
  const pooledScores = JSON.parse(await readFile(fixture, 'utf8')).withheld
  const { final, ...rest } = resultOf(0)
  const stored = { ...rest, final: final && { ...final, pooledScores } }
  const path = await journalAt()
  await appendToJournal(path, stored)
  const line = (await readJournal(path)).get(stored.digest)
  assert.equal(line?.text, formatJournalLine(stored))
  assert.equal(line.result?.final?.pooledScores?.classes[1]?.auc, null)
})

test('a journal returns what was written, and an incomplete last line is removed', async () => {
  const path = await journalAt()
  assert.equal((await readJournal(path)).size, 0)
  const [first, second, third] = results
  assert.ok(first && second && third)
  await appendToJournal(path, first)
  await appendToJournal(path, second)
  await appendFile(path, formatJournalLine(third).slice(0, 100))
  const matched = [...(await readJournal(path)).values()]
  assert.deepEqual(
    matched.map(({ result }) => result),
    [first, second],
  )
  await appendToJournal(path, third)
  assert.deepEqual([...(await readJournal(path)).keys()], [first.digest, second.digest, third.digest])
  await writeJournal(path, [formatJournalLine(third), formatJournalLine(first)])
  assert.equal(await readFile(path, 'utf8'), `${formatJournalLine(third)}\n${formatJournalLine(first)}\n`)
})

test('an invalid line before the last one is rejected, and the error names its number', async () => {
  const path = await journalAt()
  const [first] = results
  assert.ok(first)
  const lost = JSON.stringify({ ...JSON.parse(formatJournalLine(first)), outcome: 'lost' })
  for (const wrong of ['{}', '{"digest":', '', lost]) {
    await writeFile(path, `${formatJournalLine(first)}\n${wrong}\n${formatJournalLine(first)}\n`)
    await assert.rejects(readJournal(path), { code: 'SCENARIO_BAD_JOURNAL', message: /Line 2 / })
  }
})

test('a line from another version of the program is kept, but not used', async () => {
  const path = await journalAt()
  const [first] = results
  assert.ok(first)
  const old = '{"digest":"ab","outcome":"done","final":{"loss":1}}'
  await writeFile(path, `${old}\n${formatJournalLine(first)}\n`)
  const journal = await readJournal(path)
  assert.deepEqual(journal.get('ab'), { digest: 'ab', text: old, result: undefined })
  const { results: matched, unmatched: others } = matchJournal(scenario, '', journal)
  assert.deepEqual([matched, others.map(({ text }) => text)], [[first], [old]])
})

test('a journal returns the results of a scenario, then those of the seed that is asked for, and leaves out other scenarios', () => {
  const [arm] = scenario.arms
  assert.ok(arm)
  const other = defineScenario({ defaults: 'plain', name: 'y', attack: 'zero', training: { steps: 20 } })
  const [stranger] = selectRuns(other, '')
  assert.ok(stranger)
  const base = resultOf(0)
  const strange = relabelResult(stranger, base)
  const later = relabelResult(makeRun(arm, 9, ''), base)
  const lines = [strange, later, ...results.toReversed()].map((result) => ({
    digest: result.digest,
    text: formatJournalLine(result),
    // As if the arms had been numbered differently when the line was written.
    result: { ...result, arm: 77, label: 'old' },
  }))
  const journal = new Map(lines.map((line) => [line.digest, line]))
  assert.deepEqual(matchJournal(scenario, '', journal).results, results)
  const matched = matchJournal(scenario, '', journal, {}, 9)
  const [one, two, ...rest] = results
  assert.deepEqual(matched.results, [one, two, later, ...rest])
  assert.deepEqual(
    matched.unmatched.map(({ text }) => text),
    [formatJournalLine(strange)],
  )
})

test('a row has mean, minimum and maximum over the seeds, and none of them if a seed has no value', () => {
  const [row] = summarise(scenario, results)
  const [one, other] = [accuracyOf(1, 1), accuracyOf(1, 2)]
  assert.deepEqual(row?.accuracy, { mean: (one + other) / 2, least: other, most: one })
  assert.equal(row?.unprovenRounds, 2)
  assert.deepEqual(row?.contraction, {
    gradient: { agreements: 40, unshrunk: 3, factor: 0.375, before: 4, after: 1.5 },
    model: null,
  })
  const lost = [resultOf(0), resultOf(1, { outcome: 'diverged', sentence: 'why', final: null })]
  const [partly] = summarise(scenario, lost)
  assert.equal(partly?.accuracy, null)
  assert.deepEqual(partly?.outcomes, { done: 1, diverged: 1 })
  assert.equal(partly?.sentence, 'why')
})

test('tables are valid CSV: rows of equal length, with quotes around cells that contain commas', () => {
  const summary = summaryCsv(summarise(scenario, results)).trimEnd().split('\n')
  assert.equal(summary.length, 1 + scenario.arms.length)
  assert.match(summary[1] ?? '', /^1,"median, none, f=1",proven,2,2,0,0,0,0\.88/)
  const curves = curvesCsv(scenario, results).trimEnd().split('\n')
  assert.equal(curves.length, 1 + 2 * results.length)
  assert.match(curves[1] ?? '', /^1,"median, none, f=1",1,10,/)
})

test('the worst case of a rule is the attack with the lowest mean over the seeds, and a diverged run counts as 0', () => {
  const table = worstCases(scenario, results)
  assert.deepEqual(table?.rows, ['median', 'trmean'])
  assert.deepEqual(table?.columns, ['1', '2'])
  // Arms are ordered by f, attack and rule. For f = 1, the median has arms 1, 3 and 5, with the attacks none, alie
  // and ipm.
  const mean = (accuracyOf(5, 1) + accuracyOf(5, 2)) / 2
  assert.deepEqual(table?.cells[0]?.[0], { kind: 'measured', accuracy: mean, attack: 'ipm' })
  const worse = results.map((result) =>
    result.arm === 3 ? { ...result, outcome: 'diverged' as const, final: null } : result,
  )
  assert.deepEqual(worstCases(scenario, worse)?.cells[0]?.[0], {
    kind: 'measured',
    accuracy: 0,
    attack: 'alie',
  })
  const refused = results.map((result) =>
    result.label.startsWith('median')
      ? { ...result, outcome: 'refused' as const, sentence: 'no', final: null }
      : result,
  )
  assert.deepEqual(worstCases(scenario, refused)?.cells[0]?.[0], { kind: 'refused', sentence: 'no' })
})

test('the same results give the same charts, which contain every arm', async () => {
  const pictures = await drawSweep(scenario, results)
  assert.deepEqual(
    pictures.map(({ name }) => name),
    ['accuracy', 'loss', 'spread', 'worst'],
  )
  assert.deepEqual(await drawSweep(scenario, results), pictures)
  const [accuracy, , , worst] = pictures
  for (const name of ['median, f=1', 'trmean, f=2', 'alie', 'nobody attacks'])
    assert.ok(accuracy?.svg.includes(name), name)
  assert.ok(worst?.svg.includes('>ipm<'))
})

test('the journal reads back what an attacker did in a swarm with commitments', async () => {
  const { arms } = defineScenario({
    defaults: 'plain',
    ...{ name: 'committed', n: 4, f: 1, attack: 'alie', synchrony: { late: 0 } },
    task: { data: 'quadratic', dimension: 4 },
    training: { steps: 3 },
    agreement: { protocol: 'local-steps', commitReveal: true },
  })
  const { attackers = [] } = await runArm({ ...(arms[0] ?? assert.fail()).settings, seed: 1 })
  assert.equal(attackers[0]?.sawEarlierRounds, true)
  const result = resultOf(0, { attackers })
  const path = join(await mkdtemp(join(tmpdir(), 'medoid-journal-')), 'runs.jsonl')
  await appendToJournal(path, result)
  assert.deepEqual((await readJournal(path)).get(result.digest)?.result, result)
})
