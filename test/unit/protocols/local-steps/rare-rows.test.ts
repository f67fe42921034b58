/** Each of four members alone uses a quarter of the tensor `rows`. All use `dense`, and want unlike values there. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Learner, wrapLearner } from '../../../../src/model/learner.ts'
import { createAttackers } from '../attackers.ts'
import { type ProtocolSwarm, runProtocol } from '../protocol-swarm.ts'

const rows = { name: 'rows', start: 0, end: 256 }
const layout = [rows, { name: 'dense', start: 256, end: 512 }]
const protocol = 'local-steps:local=1'
const ownRows = (member: number, k: number) => Number(k >= rows.end || k % 4 === member)

async function run(tables: typeof layout, factor = ownRows, more: Partial<ProtocolSwarm> = {}) {
  const held: string[] = []
  let members = 0
  const honestLearner = (learner: Learner) => {
    const member = members++
    return wrapLearner(learner, {
      gradient: async (options) => (await learner.gradient(options)).map((x, k) => x * factor(member, k)),
    })
  }
  const { models } = await runProtocol({
    ...{ protocol, n: 4, f: 1, steps: 20, dimension: 512, rate: 0.5, rule: 'lenient>clamp', honestLearner },
    options: { tables, heldTensors: { layout, onHeld: (names) => held.push(names.join()) } },
    ...more,
  })
  const values = (models.get(0) ?? assert.fail()).subarray(0, rows.end)
  return { held, mean: values.reduce((sum, x) => sum + x) / values.length }
}

test('rows that one member uses are learned in a table', async () => {
  const { held, mean } = await run([rows])
  assert.deepEqual(held, [])
  assert.ok(mean > 0.8, `${mean}`)
})

test('in any other tensor they stay, and each member is told once', async () => {
  assert.deepEqual(await run([]), { held: ['rows', 'rows', 'rows', 'rows'], mean: 0 })
})

test('a table that only one member uses has no room, and that member is told', async () => {
  const alone = (member: number, k: number) => Number(k >= rows.end || member === 0)
  assert.deepEqual(await run([rows], alone), { held: ['rows'], mean: 0 })
})

test('members of a dense model are told nothing, however unlike their data and their steps', async () => {
  for (const small of [1, 0.1, 0.01])
    for (const apart of [0.3, 10]) {
      const { held } = await run([], (member) => (member === 0 ? 1 : small), { apart, steps: 4 })
      assert.deepEqual(held, [], `${small} ${apart}`)
    }
})

test('a member that alone activates two thirds of a layer is told nothing', async () => {
  const unusual = (member: number, k: number) => Number(k >= rows.end || member === 0 || k % 3 === 0)
  assert.deepEqual((await run([], unusual, { rate: 0.01, steps: 4 })).held, [])
})

test('an attacker that tells each member something else does not keep the honest rows from learning', async () => {
  const attackers = createAttackers('equivocate', [3], { protocol })
  const { mean } = await run([rows], ownRows, { attackers })
  assert.ok(mean > 0.4 && mean < 1.2, `${mean}`)
})
