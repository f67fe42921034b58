/** The notes and votes of member a, whose script has 100 samples. */
import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openWaiting, readVotes } from '../../../../src/daemon/run/open-waiting.ts'
import { MemberHistories } from '../../../../src/daemon/status/member-history.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { members } from './example-swarm.ts'

const usual = resolveSwarm({
  defaults: 'plain',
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

/** Opens the waiting among stand-ins, which have only the fields that it reads. */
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

  const parts = [peer, swarm, gathered, tracker, { changed }] as unknown as Parameters<typeof openWaiting>
  return { data, waiting: await openWaiting(...parts), countNotes: () => changed.mock.callCount() }
}

const privately: Changes = { settings: { privacy: {} } }

test("a member tells its script's size once it is known, if that may explain a delay", async (t) => {
  const sizes = async (changes?: Changes) => {
    const { waiting } = await open(t, changes)
    const before = waiting.noteFor('b').size
    waiting.onScriptStep(1, 'answered')
    return [before, waiting.noteFor('b').size]
  }

  assert.deepEqual(await sizes(), [null, 100])
  assert.deepEqual(await sizes(privately), [0, 0])
  assert.deepEqual(await sizes({ settings: { synchrony: { deadlineMs: 1_000 } } }), [0, 0])
  assert.deepEqual(await sizes({ plan: { sizes: new Map([['a', 5]]) } }), [0, 0])
  assert.deepEqual(await sizes({ plan: { evaluators: new Set('a') } }), [0, 0])
})

test('the last note has all steps that the script has missed, and a private one hides why', async (t) => {
  for (const changes of [{}, privately]) {
    const { waiting, countNotes } = await open(t, changes)
    waiting.onScriptStep(1, 'overtaken')
    assert.deepEqual([countNotes(), waiting.rounds.work.isOvertaken], [1, true])

    waiting.onEnd()
    const missed = [1, 2].map((step) => [step, changes === privately ? 'late' : 'slow'])
    assert.deepEqual([countNotes(), waiting.noteFor('b').untrained], [2, missed])
  }
})

test('a vote is announced only once it is stored', async (t) => {
  const { data, waiting, countNotes } = await open(t)
  const voting = waiting.vote({ voteMs: 5 })
  assert.equal(waiting.noteFor('b').voteMs, null)

  await voting
  assert.deepEqual([countNotes(), waiting.noteFor('b').voteMs], [1, 5])
  assert.equal((await readVotes(data, usual.settings, 'run')).voteMs, 5)
  await assert.rejects(waiting.vote({ limitVoteMs: 5 }), { code: 'DAEMON_NO_ROUND_LIMIT' })
})

test('the end of a measurement needs a note only if one has told of it, and leaving always does', async (t) => {
  const { waiting, countNotes } = await open(t)
  await waiting.rounds.whileOutsideRounds(async () => {})
  assert.equal(countNotes(), 0)

  await waiting.rounds.whileOutsideRounds(async () => waiting.noteFor('b'))
  assert.equal(countNotes(), 1)

  waiting.leave()
  assert.deepEqual([countNotes(), waiting.noteFor('b').isWorking], [2, false])
})

test('the site that a fold leaves out has neither a size nor a vote', async (t) => {
  const membership = { ...usual.settings.membership, evaluators: ['b'] }
  const { waiting } = await open(t, { settings: { studyRun: {}, membership } })
  const note = { ...waiting.noteFor('b'), size: 100, voteMs: 5, limitVoteMs: 7 }

  const heard = ['b', 'c'].map((member) => {
    waiting.hear(member, note)
    const { size, voteMs, limitVoteMs } = waiting.patience.claimOf(member) ?? assert.fail()
    return { size, voteMs, limitVoteMs }
  })
  assert.deepEqual(heard, [
    { size: 0, voteMs: null, limitVoteMs: undefined },
    { size: 100, voteMs: 5, limitVoteMs: 7 },
  ])
})
