/** A member learns that the real rules keep shortening its updates. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type FindingsRun, findingsState } from '../../../../src/daemon/status/findings.ts'
import { InfluenceObserver } from '../../../../src/daemon/status/influence.ts'
import { StatusTracker } from '../../../../src/daemon/status/status-tracker.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { runPlan } from '../../../../src/gar/run.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { threeMemberTracker } from '../three-member-tracker.ts'

const peers = ['p1', 'p2', 'p3', 'p4', 'p5']
const dimension = 200

/** The tracker of p1. All updates share a direction, so that no rule drops p1 for pointing elsewhere. */
function swarmWith(rule: string, f: number, sizes?: number[], run: Partial<FindingsRun> = {}) {
  const { swarm, standing } = threeMemberTracker().status()
  const tracker = new StatusTracker(
    { peer: 'p1', swarm: { ...swarm, n: 5, f, rule, steps: 100 }, standing, outsideProof: false },
    {
      addresses: () => [],
      bytes: () => ({ bytesIn: 0, bytesOut: 0 }),
      faults: () => [],
      judgesGradients: true,
    },
  )
  tracker.setMembers(peers.map((peer) => ({ peer, role: 'peer' })))
  tracker.findings.begin({ judgesUpdates: true, ...run })
  const observer = new InfluenceObserver()
  tracker.setInfluenceSource((aggregate) => observer.of(aggregate))
  const pipeline = parseRule(rule)
  const random = seededRandom(1, rule)
  let step = 0

  /** Takes rounds in which `member` sends `factor` times the usual norm, and returns what p1 is told. */
  const train = async (rounds: number, factor: number, member = 'p1') => {
    for (let round = 0; round < rounds; round++) {
      const vectors = peers.map((peer) =>
        Float32Array.from(
          { length: dimension },
          () => (peer === member ? factor : 1) * (2 * random.uniform() - 0.5),
        ),
      )
      const after = await observer.observe(pipeline.prepare, vectors, async (prepare) => {
        const { plan, inputs } = prepare(vectors, f, sizes && { sizes })
        return runPlan(plan, inputs)
      })
      const gradient = {
        ...{ rounds: 1, received: peers, missing: [], before: after, after, ...(sizes && { sizes }) },
        ...{ spreadBefore: 1, spreadAfter: undefined, hasShrunk: undefined, exchanges: [] },
        ...{ unprovenRounds: 0, fallbackRounds: 0 },
      }
      tracker.recordStep(
        { step: ++step, gradient, model: undefined, times: { computeMs: 1, exchangeMs: 1, ruleMs: 1 } },
        0,
      )
    }
    return tracker.findings.all.flatMap(({ code, message }) =>
      code === 'DAEMON_MOSTLY_IGNORED' ? message : [],
    )
  }
  return Object.assign(train, { findings: tracker.findings })
}

const equalSizes = [100, 100, 100, 100, 100]

for (const [rule, sizes] of [
  ['normalise>nnm>mda>clamp', undefined],
  ['lenient>clamp', equalSizes],
  ['median', undefined],
] as const)
  test(`under ${rule}, a member with long updates is told, until they are usual again`, async () => {
    const train = swarmWith(rule, 1, sizes && [...sizes])
    assert.deepEqual(await train(4, 2.5), [])
    const [told, ...others] = await train(1, 2.5)
    assert.match(
      told ?? '',
      /^DAEMON_MOSTLY_IGNORED: The rule shortened .* in 5 of the last 5 rounds.*validate.*Local/,
    )
    assert.deepEqual(others, [])
    assert.equal((await train(10, 1)).length, 1)
    assert.deepEqual(await train(10, 1), [])
  })

test('a member is not told if its updates are only somewhat long, or if no rule shortens them', async () => {
  assert.deepEqual(await swarmWith('normalise>nnm>mda>clamp', 1)(20, 1.7), [])
  assert.deepEqual(await swarmWith('normalise>nnm>mda>clamp', 1)(20, 4, 'p2'), [])
  assert.deepEqual(await swarmWith('average', 0)(20, 4), [])
  assert.deepEqual(await swarmWith('lenient>clamp', 0, equalSizes)(20, 4), [])
})

test('an attacker that sends tiny updates gets no honest member told', async () => {
  assert.deepEqual(await swarmWith('normalise>nnm>mda>clamp', 1)(20, 1e-3, 'p5'), [])
})

test('long usual rounds do not hide a later change', async () => {
  const train = swarmWith('normalise>nnm>mda>clamp', 1)
  await train(60, 1)
  assert.equal((await train(16, 3)).length, 1)
})

test('a restart forgets no evidence, but corrected data withdraw a standing finding soon', async () => {
  let stored: FindingsRun['stored']
  const start = () => {
    const train = swarmWith('normalise>nnm>mda>clamp', 1, undefined, {
      stored,
      onChange: () => {
        stored = findingsState.parse(structuredClone(train.findings.state))
      },
    })
    return train
  }
  assert.deepEqual(await start()(3, 3), [])
  assert.equal((await start()(2, 3)).length, 1)
  assert.deepEqual(await start()(3, 1), [])
})
