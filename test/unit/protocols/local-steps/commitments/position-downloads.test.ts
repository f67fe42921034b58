/** Members resume together, but one of them from another model. So the others must download its position. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maxExactParameters } from '../../../../../src/gar/kernels/quantisation.ts'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import { synchronousWait } from '../../../../../src/messaging/exchange.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { runCommitted } from './committed-swarm.ts'

const dimension = maxExactParameters + 1
const transferMs = 5000

/** Returns the first member's report on the first round. */
async function resume(downloadMs: number, convicted?: string) {
  const starts = [10, 10, 10, 20]
  const { reports } = await runCommitted(
    {
      ...{ n: 4, f: 1, steps: 12, dimension },
      options: { firstStep: 11, isBehind: false, firstModel: new Float32Array(dimension) },
      honestOptions: {
        wait: {
          ...synchronousWait({ deadlineMs: transferMs, missLimit: 2 }, { f: 1, canAdapt: true }),
          rounds: {
            settings: { deadlineMs: transferMs },
            statementOf: (peer) => (peer === convicted ? 'skips' : 'working'),
          },
        },
      },
      // The last member is the fastest, so its update holds even if nobody waits for it.
      link: (from, to) => ({ latency: from === 3 || to === 3 ? uniform(1, 2) : uniform(20, 21) }),
      honestLearner() {
        const start = new Float32Array(dimension).fill(starts.shift() ?? assert.fail())
        return quadraticLearner({ start, center: start, schedule: { kind: 'constant', rate: 1 } })
      },
      honestMesh: (mesh) =>
        wrapMesh(mesh, {
          async ask(peer, tag, options) {
            if (tag.kind === 'position') await mesh.clock.sleep(downloadMs)
            return mesh.ask(peer, tag, options)
          },
        }),
    },
    transferMs,
  )
  const { gradient, times } = reports[0]?.[0] ?? assert.fail()
  return { missing: gradient?.missing, seconds: Math.round(times.exchangeMs / 1000) }
}

test('a round waits for the position of a member whose update holds', async () => {
  assert.deepEqual(await resume(2000), { missing: [], seconds: 2 })
})

test('but only for the time of a transfer', async () => {
  assert.deepEqual(await resume(8000), { missing: [memberName(3, 4)], seconds: 5 })
})

test('and not for a member that is not awaited, such as a proven equivocator', async () => {
  assert.deepEqual(await resume(8000, memberName(3, 4)), { missing: [memberName(3, 4)], seconds: 0 })
})
