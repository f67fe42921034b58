/**
 * Every setting has its effect, or says that it has none. Each trial changes one value in a tiny scenario. CI runs a
 * seeded sample of the trials, and `npm run test:settings` all of them.
 */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { permutation, seededRandom } from '../../../src/util/prng.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { shortOrFull } from '../../recovery/length.ts'
import { writeData } from './oracle/bases.ts'
import { exceptions } from './oracle/exceptions.ts'
import { judge } from './oracle/judge.ts'
import { allTrials, settingRows } from './oracle/trials.ts'

const folder = await makeTemporaryDirectory('medoid-test-')
after(() => folder.remove())
await writeData(folder.path)
const trials = allTrials(folder.path)

/** These name files, the protocol of a base, or only the arm. */
const withoutTrials = ['label', 'task.datasets', 'trainer', 'evaluation.sites']

test('every setting of a scenario has a trial', () => {
  const tried = new Set(trials.map(({ subject }) => subject.split(' ')[0]))
  const untried = settingRows.map(({ path }) => path).filter((path) => !tried.has(path))
  assert.deepEqual(untried, withoutTrials, 'give each of the others an example in oracle/values.ts')
})

test('every exception concerns a trial', () => {
  assert.deepEqual(
    exceptions.filter((exception) => !trials.some(({ name }) => exception.trials.test(name))),
    [],
  )
})

test('a changed value changes the run, or the output says that it has no effect', async (t) => {
  const order = permutation(trials.length, seededRandom(Number(process.env.SEED ?? 1), 'trials'))
  const chosen = new Set(order.subarray(0, shortOrFull(120, trials.length)))
  const counts = new Map<string, number>()
  const failures: string[] = []
  for (const trial of trials.filter((_, i) => chosen.has(i))) {
    const isExcepted = exceptions.some((exception) => exception.trials.test(trial.name))
    const found = await judge(trial, !isExcepted)
    const verdict = found === 'silent' && isExcepted ? 'exception' : found
    counts.set(verdict, (counts.get(verdict) ?? 0) + 1)
    if (verdict === 'silent' || verdict === 'false warning') failures.push(`${verdict}: ${trial.name}`)
  }
  t.diagnostic(JSON.stringify(Object.fromEntries(counts)))
  assert.deepEqual(failures, [])
  assert.ok(Number(counts.get('refused')) < chosen.size / 5, 'a refused base tests nothing')
})
