/** The canary test of `medoid audit`, through the real client. With FULL=1, it has the steps of `medoid init --private`. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { canaries, judgeCanaries } from '../../../src/lab/audit/canaries.ts'
import { calibrateNoise } from '../../../src/privacy/accountant.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { quoted, startScript } from './scripts.ts'

// The test's power depends on epsilon, and its cost on the sampled records.
const schedule = process.env.FULL ? { sampling: 0.1, steps: 280 } : { sampling: 0.5, steps: 6 }
const target = { epsilon: 3, delta: 1e-5, ...schedule }
const { noise } = calibrateNoise(target)

async function auditWith(t: TestContext, noiseFactor: number) {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const result = await judgeCanaries(target, noise, async (inside) => {
    const file = join(folder.path, 'canaries.json')
    await writeFile(file, JSON.stringify({ canaries, inside: [...inside] }))
    const words = [process.execPath, join(import.meta.dirname, 'canaries.mjs'), file]
    const { train } = await startScript(t, words.map(quoted).join(' '))
    const { sampling, steps } = target
    const privacy = { sampling, noise: noiseFactor * noise, clip: 1, records: canaries / 2, steps: 1 }
    const scores = new Float64Array(canaries)
    for (let step = 1; step <= steps; step++) {
      const { model } = await train(new Float32Array(canaries), step, { privacy })
      for (const [j, value] of model.entries()) scores[j] = Number(scores[j]) - value
    }
    return scores
  })
  t.diagnostic(result.finding)
  return result
}

test('the canaries stand out no more than the noise allows', async (t) => {
  const { passed, mu, limit } = await auditWith(t, 1)
  // A client that did not train would pass too.
  assert.ok(passed && mu > 0.7 * limit, `${mu} of ${limit}`)
})

test('the canaries show that a fifth of the noise is missing', async (t) => {
  assert.equal((await auditWith(t, 0.8)).passed, false)
})
