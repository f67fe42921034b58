import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QuorumMonitor } from '../../../../src/daemon/status/quorum.ts'
import { createLog } from '../../../../src/util/log.ts'
import { swarm } from '../../lab/simulator/small-swarm.ts'
import { threeMemberTracker } from '../three-member-tracker.ts'

const standing = 'n = 4, f = 1, u = 0: practical'

/** A log, and the lines of it without their time. */
function lines() {
  const written: string[] = []
  const log = createLog({ level: 'info', format: 'text', write: (line) => written.push(line.slice(9)) })
  return { log, written }
}

test('the log says when too many members are disconnected, and when enough have returned', async () => {
  // The third is away twice, and the fourth with it from 200 to 400 ms: f = 1.
  const partitions = [
    { sides: [[0, 1, 3], [2]], fromMs: 50, untilMs: 100 },
    { sides: [[0, 1], [2]], fromMs: 150, untilMs: 400 },
    { sides: [[0, 1], [3]], fromMs: 200, untilMs: 500 },
  ]
  const { clock, meshes } = swarm({ n: 4, seed: 1, partitions })
  const [mesh] = meshes
  assert.ok(mesh)
  const { log, written } = lines()
  const made = threeMemberTracker()
  made.setQuorumMonitor(new QuorumMonitor({ members: mesh.members, maxAbsent: () => 1, standing, log }))
  made.enterPhase('learning', 'starting')
  const over = new AbortController()
  clock.after(600, () => over.abort())
  const met: (readonly [atMs: number, met: boolean | undefined])[] = []
  const watch = async () => {
    for await (const peers of mesh.presence({ signal: over.signal })) {
      made.setPresent(peers)
      met.push([Math.round(mesh.clock.now()), made.status().quorum?.met])
    }
  }
  await clock.until(watch())
  assert.deepEqual(written, [
    `warn  DAEMON_TOO_FEW_PRESENT 2 of 4 members are disconnected, and at most 1 may be. Ask their operators to check their daemons and their networks. The proof does not hold until 1 of them is back.`,
    'info  enough members are connected again for the guarantee',
  ])
  assert.deepEqual(met, [
    [0, true],
    [50, true],
    [100, true],
    [150, true],
    [200, false],
    [400, true],
    [500, true],
  ])
  assert.deepEqual(made.status().quorum, { met: true, lapses: 1 })
})

test('each role has its own limit, and only disconnections during training count', () => {
  const members = ['s1', 's2', 's3', 'w1', 'w2', 'w3'].map((peer) => ({
    peer,
    role: peer.startsWith('s') ? 'server' : 'worker',
  }))
  const { log, written } = lines()
  const made = threeMemberTracker()
  made.setQuorumMonitor(
    new QuorumMonitor({ members, maxAbsent: (role) => (role === 'server' ? 0 : 2), standing, log }),
  )
  made.setPresent(new Set(['s1']))
  assert.deepEqual([written.length, made.status().quorum], [0, { met: true, lapses: 0 }])
  // Who is away as learning begins is so from then on.
  made.setPresent(new Set(['s1', 's2', 'w1']))
  made.enterPhase('learning', 'starting')
  assert.match(
    written[0] ?? '',
    /DAEMON_TOO_FEW_PRESENT 1 of 3 servers are disconnected, and at most 0 may be/,
  )
  made.setPresent(new Set(['s1', 's2', 's3', 'w3']))
  assert.equal(written.length, 2)
  made.setPresent(new Set(['s1', 's2', 's3']))
  assert.match(written[2] ?? '', /3 of 3 workers are disconnected, and at most 2 may be/)
  made.setPresent(new Set(members.map(({ peer }) => peer)))
  made.enterPhase('done', 'staying')
  made.setPresent(new Set(['s1']))
  assert.deepEqual([written.length, made.status().quorum], [4, { met: true, lapses: 2 }])
})
