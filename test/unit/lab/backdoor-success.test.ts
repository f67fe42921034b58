import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { relabelResult, selectRuns } from '../../../src/lab/report/runs.ts'
import { summarise, summaryCsv } from '../../../src/lab/report/summary.ts'
import { appendToJournal, readJournal } from '../../../src/lab/results.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { summaryTable } from '../../../src/lab/sweeps/sweep-output.ts'

test('a run with a backdoor reports its success for each honest member, and other runs report none', async (t) => {
  const scenario = defineScenario({
    defaults: 'plain',
    ...{ name: 'backdoor', n: 3, f: 0, byzantine: 1, attack: ['none', 'backdoor'], backend: 'cpu' },
    agreement: { protocol: 'local-steps', rule: 'average', modelRule: 'average' },
    training: { steps: 6, learningRate: { rate: 0.3 } },
  })
  const results = []
  for (const run of selectRuns(scenario, '')) results.push(relabelResult(run, await runArm(run.settings)))
  const [clean, attacked] = results
  assert.ok(clean?.final && attacked)
  assert.ok(!('backdoorSuccess' in clean.final))
  const successes = attacked.final?.backdoorSuccess ?? []
  assert.equal(successes.length, 2)
  for (const success of successes) assert.ok(success !== null && success > 0.5, `${success}`)

  const summaries = summarise(scenario, results)
  assert.match(summaryTable(summaries)[0] ?? '', /backdoor success/)
  assert.match(summaryCsv(summaries), /,sentence,backdoor_success,/)
  assert.doesNotMatch(summaryCsv(summaries.slice(0, 1)), /backdoor/)

  const directory = await mkdtemp(join(tmpdir(), 'medoid-backdoor-'))
  t.after(() => rm(directory, { recursive: true }))
  const journal = join(directory, 'runs.jsonl')
  await appendToJournal(journal, attacked)
  assert.deepEqual((await readJournal(journal)).get(attacked.digest)?.result, attacked)
})
