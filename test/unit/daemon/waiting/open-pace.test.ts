/** The notes and votes of member a, whose script has 100 samples. */
import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openPace, readVotes } from '../../../../src/daemon/run/open-pace.ts'
import { MemberHistories } from '../../../../src/daemon/status/member-history.ts'
import { resolveSwarm } from '../../../../src/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { members } from './example-swarm.ts'

const usual = resolveSwarm({
  n: 4,
  f: 1,
  model: 8,
  agreement: { protocol: 'learn', rule: 'trmean' },
  synchrony: { deadlineMs: 'auto' },
})

interface Changes {
  readonly settings?: object
  readonly plan?: object
}

/** Opens a pace among stand-ins, which have only the fields that it reads. */
async function open(t: TestContext, { settings, plan }: Changes = {}) {
  const data = await mkdtemp(join(tmpdir(), 'medoid-pace-'))
  t.after(() => rm(data, { recursive: true }))

  const learner = { firstModel: '', size: () => 100 }
  const peer = { data, identity: { peer: 'a' }, options: { learner }, log: silentLog, cleanup: new Set() }
  const swarm = { ...usual, settings: { ...usual.settings, ...settings }, plan: { ...usual.plan, ...plan } }
  const gathered = {
    membership: { signed: { roster: { run: 'run' } } },
    history: { current: { members: members.map((peer) => ({ peer })), f: 1 } },
  }
  const histories = new MemberHistories('a', () => 1)
  const tracker = { step: 2, isTakingPart: true, histories, isConnected: () => true, setWaitStatus() {} }
  const changed = t.mock.fn()

  const parts = [peer, swarm, gathered, tracker, { changed }] as unknown as Parameters<typeof openPace>
  return { data, pace: await openPace(...parts), countNotes: () => changed.mock.callCount() }
}

const privately: Changes = { settings: { privacy: {} } }

test("a member tells its script's size once it is known, if that may explain a delay", async (t) => {
  const sizes = async (changes?: Changes) => {
    const { pace } = await open(t, changes)
    const before = pace.noteFor('b').size
    pace.onScriptStep(1, 'answered')
    return [before, pace.noteFor('b').size]
  }

  assert.deepEqual(await sizes(), [null, 100])
  assert.deepEqual(await sizes(privately), [0, 0])
  assert.deepEqual(await sizes({ settings: { synchrony: { deadlineMs: 1_000 } } }), [0, 0])
  assert.deepEqual(await sizes({ plan: { sizes: new Map([['a', 5]]) } }), [0, 0])
  assert.deepEqual(await sizes({ plan: { evaluators: new Set('a') } }), [0, 0])
})

test('the last note has all steps that the script has missed, and a private one hides why', async (t) => {
  for (const changes of [{}, privately]) {
    const { pace, countNotes } = await open(t, changes)
    pace.onScriptStep(1, 'overtaken')
    assert.deepEqual([countNotes(), pace.rounds.work.isOvertaken], [1, true])

    pace.onEnd()
    const missed = [1, 2].map((step) => [step, changes === privately ? 'late' : 'slow'])
    assert.deepEqual([countNotes(), pace.noteFor('b').untrained], [2, missed])
  }
})

test('a vote is announced only once it is stored', async (t) => {
  const { data, pace, countNotes } = await open(t)
  const voting = pace.vote({ voteMs: 5 })
  assert.equal(pace.noteFor('b').voteMs, null)

  await voting
  assert.deepEqual([countNotes(), pace.noteFor('b').voteMs], [1, 5])
  assert.equal((await readVotes(data, usual.settings, 'run')).voteMs, 5)
  await assert.rejects(pace.vote({ limitVoteMs: 5 }), { code: 'DAEMON_NO_ROUND_LIMIT' })
})

test('the end of a measurement needs a note only if one has told of it, and leaving always does', async (t) => {
  const { pace, countNotes } = await open(t)
  await pace.rounds.whileMeasuring(async () => {})
  assert.equal(countNotes(), 0)

  await pace.rounds.whileMeasuring(async () => pace.noteFor('b'))
  assert.equal(countNotes(), 1)

  pace.leave()
  assert.deepEqual([countNotes(), pace.noteFor('b').isWorking], [2, false])
})

test('the site that a fold leaves out has neither a size nor a vote', async (t) => {
  const membership = { ...usual.settings.membership, evaluators: ['b'] }
  const { pace } = await open(t, { settings: { studyRun: {}, membership } })
  const note = { ...pace.noteFor('b'), size: 100, voteMs: 5, limitVoteMs: 7 }

  const heard = ['b', 'c'].map((member) => {
    pace.hear(member, note)
    const { size, voteMs, limitVoteMs } = pace.patience.claimOf(member) ?? assert.fail()
    return { size, voteMs, limitVoteMs }
  })
  assert.deepEqual(heard, [
    { size: 0, voteMs: null, limitVoteMs: undefined },
    { size: 100, voteMs: 5, limitVoteMs: 7 },
  ])
})
