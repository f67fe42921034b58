/** How the members' sizes reach a rule that weighs them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memberName } from '../../../../src/lab/simulator/world.ts'
import { type Learner, wrapLearner } from '../../../../src/model/learner.ts'
import { updateTags } from '../../../../src/protocols/local-steps/updates/positions.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { checkPrivateSettings } from '../../../../src/settings/swarm-file/private-swarm.ts'
import { type ProtocolSwarm, runProtocol } from '../protocol-swarm.ts'

/** Member k trains by adding 1 to coordinate k, and claims `sizes[k]`. */
function run(sizes: readonly number[], changes: Partial<ProtocolSwarm> = {}) {
  let members = 0
  const honestLearner = (learner: Learner) => {
    const k = members++
    return wrapLearner(learner, {
      size: () => Number(sizes[k]),
      gradient: async () => Float32Array.from(sizes, (_, i) => -Number(i === k)),
    })
  }
  const swarm = { n: 4, f: 0, steps: 1, dimension: 4, rate: 1, rule: 'lenient', honestLearner }
  return runProtocol({ ...swarm, protocol: 'local-steps:local=1,bits=8', ...changes })
}

async function movesOf(sizes: readonly number[], changes: Partial<ProtocolSwarm> = {}) {
  const { reports } = await run(sizes, changes)
  const moves = reports.map(([report]) =>
    Array.from(report?.gradient?.aggregate ?? [], (x) => Math.round(-100 * x)),
  )
  for (const move of moves) assert.deepEqual(move, moves[0])
  return { percent: moves[0], sizes: reports.map(([report]) => report?.gradient?.sizes) }
}

test('every member weighs each update by the size that it claims', async () => {
  const sizes = [600, 200, 100, 100]
  assert.deepEqual(await movesOf(sizes), { percent: [60, 20, 10, 10], sizes: new Array(4).fill(sizes) })
})

test('a member that names no size counts as a typical one, and a size beyond 32 bits as the largest', async () => {
  assert.deepEqual((await movesOf([0, 200, 100, 500])).percent, [20, 20, 10, 50])
  assert.deepEqual((await movesOf([1e30, -5, Number.NaN, 2.6])).sizes[1], [2 ** 32 - 1, 0, 0, 3])
})

test('the settings can fix the sizes, or make them equal, and then nobody tells its own', async () => {
  const claims = [600, 200, 100, 100]
  const options = { sizes: new Map([1, 1, 7].map((size, k) => [memberName(k), size])) }
  assert.deepEqual((await movesOf(claims, { options })).percent, [10, 10, 70, 10])
  assert.deepEqual((await movesOf(claims, { rule: 'lenient:sizes=equal' })).percent, [25, 25, 25, 25])
  const lengthOf = (plan: object) => {
    const swarm = newSwarm(['agreement.rule=lenient'])
    return swarm.protocol.describe({ ...swarm.plan, ...plan }, [])({ ...updateTags, step: 1 })?.maxBytes ?? 0
  }
  assert.equal(lengthOf({}) - lengthOf(options), 4)
})

test('a private swarm refuses claimed sizes, and sizes that no rule reads are an error', () => {
  const fixed = 'membership.sizes={12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN: 100}'
  const check = (...set: string[]) => checkPrivateSettings(newSwarm(['privacy.epsilon=3', ...set]))
  assert.throws(() => check('agreement.rule=lenient>clamp'), { code: 'PRIVACY_UNSUPPORTED' })
  check('agreement.rule=lenient>clamp', fixed)
  assert.throws(() => check(fixed), { code: 'SWARM_BAD_VALUE' })
})
