/** What src/agreement/README.md says about a script's late update under LEARN. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tolerateSlowTrainer } from '../../../../src/daemon/learner/slow-trainer.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { synchronousWait } from '../../../../src/messaging/exchange.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { wrapLearner } from '../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { timedLearn } from '../../../../src/protocols/timed-learn.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { swarm } from '../../lab/simulator/small-swarm.ts'

const rule = parseRule('median')
const settings = { deadlineMs: 400, roundLimitMs: 10_000, missLimit: 2 }

/**
 * Three sites have the gradients 1, 2 and 3. The fourth has 100, and needs 15 s, so it ends in the second round. Returns
 * the first site's median of each round.
 */
async function medians(isScript: boolean): Promise<number[]> {
  const { clock, meshes } = swarm({ n: 4, seed: 1 })
  const { signal } = new AbortController()

  const run = async (network: Mesh, i: number) => {
    // Virtual time must pass while a site trains.
    const mesh: Mesh = { ...wrapMesh(network, {}), clock: { ...network.clock, hold: (work) => work } }
    const quadratic = quadraticLearner({
      center: Float32Array.of(0),
      schedule: { kind: 'constant', rate: 1 },
    })
    const site = wrapLearner(quadratic, {
      async gradient() {
        await mesh.clock.sleep(Number([1, 1, 9_000, 15_000][i]))
        return Float32Array.of(i === 3 ? 100 : i + 1)
      },
    })
    const learner = isScript
      ? tolerateSlowTrainer(site, { mesh, maxAttackers: 1, log: silentLog, signal })
      : site

    const wait = synchronousWait(settings, { f: 1, canAdapt: true })
    const options = {
      steps: 2,
      f: 1,
      late: 0,
      profile: 'practical',
      rule,
      modelRule: rule,
      wait,
      signal,
    } as const
    const agreed: number[] = []
    for await (const { gradient } of timedLearn(mesh, learner, options))
      agreed.push(Number(gradient?.after[0]))
    return agreed
  }

  const [first = []] = await clock.until(Promise.all(meshes.map(run)))
  return first
}

test("a script's late gradient counts in a later round if another site still trains", async () => {
  assert.deepEqual(await medians(true), [2, 2.5])
})

test("a built-in model's late gradient is dropped", async () => {
  assert.deepEqual(await medians(false), [2, 2])
})
