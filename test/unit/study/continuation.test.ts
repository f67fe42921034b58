/** What the `medoid up` of a run with `--from` checks and signs. */
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { digestOfScriptModel } from '../../../src/daemon/learner/script-model.ts'
import { readEarlierRuns } from '../../../src/daemon/run/earlier-runs.ts'
import { checkSourceRun } from '../../../src/daemon/run/source-run.ts'
import { readStoredRecord } from '../../../src/daemon/run/stored-record.ts'
import { readPatience, scriptModelPath, writePatience } from '../../../src/daemon/state/state-directory.ts'
import type { Trainer } from '../../../src/model/trainer/trainer.ts'
import { checkRecord } from '../../../src/results/record/check-record.ts'
import type { SwarmSettings } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { addRuns } from '../../../src/study/queue.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { finishWithResults, stateOf, step, tensorsOf } from './mock-results.ts'
import { everybody, mockSites } from './mock-sites.ts'

const roomy = { maxDiskBytes: 1e7 }
const timeout = 120_000

test('a site trains only from the final model of the earlier run', {
  timeout,
}, async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody, roomy)
  await addRuns(sites.data('Bern'), { grid: {} })
  await addRuns(sites.data('Bern'), { grid: {}, from: 1 })
  await sites.admit(1)
  await finishWithResults(sites, 1, everybody, { models: { Geneva: 2, Lugano: 3 } })
  await sites.admit(2)
  await sites.stop(...everybody)

  const state = stateOf(sites, 'Geneva', 2)
  const { settings } = (await readStoredRecord(state))?.swarm ?? assert.fail()
  const check = async (first: number, changes: Partial<SwarmSettings> = {}) => {
    const [{ name, shape, values } = assert.fail()] = tensorsOf(first)
    const layout = [{ name, shape, start: 0, end: values.length }]
    const script = { layout, dimension: values.length } as unknown as Trainer
    await writeFile(scriptModelPath(state), bytesOf(values))
    const firstModel = await digestOfScriptModel(script, bytesOf(values))
    return checkSourceRun(state, { ...settings, firstModel, ...changes }, script)
  }
  const source = { swarm: (await readStoredRecord(stateOf(sites, 'Geneva')))?.id.swarm, step }
  assert.deepEqual(await check(1), source, 'two members have saved it')
  assert.deepEqual(await check(2), source, 'this site has saved it')
  await assert.rejects(check(3), /DAEMON_OTHER_SOURCE_MODEL.* run 1: .*at most f = 1 members/)
  await assert.rejects(check(1, { firstModel: 'any' }), /signed no first model/)
  const modelFile = { ...settings.modelFile, facts: 'a'.repeat(64) }
  await assert.rejects(check(1, { modelFile }), /other common statistics/)
})

test('the record adds up the epsilons of all runs behind a model, if its signers have checked them', {
  timeout,
}, async (t) => {
  const sites = await mockSites(t, 'agreement.rule=arc>caf>clamp', 'privacy.epsilon=1')
  await sites.start(everybody, roomy)
  const privacy = { epsilon: 1, delta: 1e-5, isDeclared: true }
  const epsilonsAfter = async (number: number, isChecked = true) => {
    await addRuns(sites.data('Bern'), { grid: {}, from: number > 1 ? number - 1 : undefined })
    await sites.admit(number)
    const state = stateOf(sites, 'Geneva', number)
    const before = isChecked ? await readStoredRecord(stateOf(sites, 'Geneva', number - 1)) : undefined
    const source = before && { swarm: before.id.swarm, step }
    const predicate = { privacy, source, earlier: await readEarlierRuns(state, source) }
    await finishWithResults(sites, number, everybody, { predicate })
    const { lineage } = await checkRecord(JSON.parse(await readFile(join(state, 'record.json'), 'utf8')), '')
    return [
      ...new Set(
        lineage.members.map(({ privacy }) => (typeof privacy === 'string' ? privacy : privacy.epsilon)),
      ),
    ]
  }
  assert.deepEqual(await epsilonsAfter(1), [1])
  assert.deepEqual(await epsilonsAfter(2), [2])
  assert.deepEqual(await epsilonsAfter(3), [3])
  assert.deepEqual(await epsilonsAfter(4, false), ['unknown'])
  assert.deepEqual(await epsilonsAfter(5), ['unknown'])
})

test("a site's vote on the limit also holds in the study's next run", { timeout }, async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody, roomy)
  for (const _ of [1, 2]) await addRuns(sites.data('Bern'), { grid: {} })
  await sites.admit(1)
  const vote = { voteMs: null, limitVoteMs: 60_000 }
  await writePatience(stateOf(sites, 'Geneva'), { run: 'first', ...vote })
  await finishWithResults(sites, 1, everybody)
  await sites.admit(2)
  await sites.stop(...everybody)
  assert.deepEqual(await readPatience(stateOf(sites, 'Geneva', 2)), vote)
  assert.deepEqual(await readPatience(stateOf(sites, 'Bern', 2)), { voteMs: null })
})
