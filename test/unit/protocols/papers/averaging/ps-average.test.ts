/** Averaging at a parameter server is plain gradient descent, and tolerates no attacker. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import {
  farthestFrom,
  type ProtocolSwarm,
  planOf,
  runProtocol,
  silent,
} from '../../../protocols/protocol-swarm.ts'
import { descended, pulling } from './descent.ts'

const [n, steps, rate] = [5, 20, 0.2]
const base = { protocol: 'ps-average', n, f: 0, steps, rate } satisfies ProtocolSwarm

seeded(
  'without attackers it is gradient descent on the mean loss, up to rounding',
  async ({ seed }) => {
    const run = await runProtocol({ ...base, seed })
    assert.ok(farthestFrom(descended(run, rate, steps), run.models.values()) < 1e-5)
    const [server = [], ...workers] = run.reports
    assert.deepEqual(
      server.map(({ step }) => step),
      Array.from({ length: steps }, (_, i) => i + 1),
    )
    assert.ok(
      server.every(({ gradient }) => gradient?.received.length === n && gradient.missing.length === 0),
    )
    assert.ok(workers.every((reports) => reports.length === steps))
  },
  { seeds: seedsUpTo(5) },
)

seeded(
  'one attacker moves the model anywhere',
  async ({ seed }) => {
    const run = await runProtocol({ ...base, seed, attackers: new Map([[1, pulling(100)]]) })
    assert.ok(farthestFrom(run.best, run.models.values()) > 10)
  },
  { seeds: seedsUpTo(5) },
)

seeded(
  'at the deadline the server averages without a silent worker',
  async ({ seed }) => {
    const run = await runProtocol({ ...base, seed, attackers: new Map([[3, silent]]) })
    assert.ok(farthestFrom(descended(run, rate, steps), run.models.values()) < 1e-5)
    assert.deepEqual(run.reports[0]?.[0]?.gradient?.missing, ['p003'])
  },
  { seeds: seedsUpTo(3) },
)

test('under `quorum` f silent workers stop nothing', async () => {
  const run = await runProtocol({ ...base, policy: 'quorum', f: 1, attackers: new Map([[3, silent]]) })
  assert.ok(farthestFrom(descended(run, rate, steps), run.models.values()) < 1e-5)
  await assert.rejects(
    runProtocol({ ...base, policy: 'quorum', f: 0, attackers: new Map([[3, silent]]) }),
    /SIM_STALLED/,
  )
})

test('a slow worker skips models and ends with the others', async () => {
  const workMs = (member: number) => constant(member === 2 ? 350 : 0)
  const { reports } = await runProtocol({ ...base, workMs })
  assert.equal(reports[0]?.length, steps)
  assert.ok((reports[2]?.length ?? 0) < steps)
  assert.ok((reports[2]?.length ?? 0) > 0)
})

test('f = 0 is proven, f > 0 is outside the proof, and `reliable` is refused', () => {
  const { assess } = parseProtocol('ps-average')
  assert.equal(assess(planOf(base)).standing, 'proven')
  const { standing, sentence } = assess(planOf({ ...base, f: 1 }))
  assert.equal(standing, 'outside-proof')
  assert.match(sentence, /AGREEMENT_NOTHING_PROVEN.*one attacker/)
  assert.match(assess({ ...planOf(base), policy: 'reliable' }).sentence, /AGREEMENT_WRONG_POLICY/)
})
