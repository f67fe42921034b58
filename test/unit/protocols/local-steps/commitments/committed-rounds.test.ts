/** A member carries out the rules of src/messaging/waiting/README.md on a mesh. Four members train, and f is 1. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import type { Tag } from '../../../../../src/messaging/mesh.ts'
import { WorkTimer } from '../../../../../src/messaging/waiting/work-timer.ts'
import { encodeList } from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { updateWindow } from '../../../../../src/protocols/local-steps/updates/positions.ts'
import { delta, L } from '../../../messaging/waiting/example-times.ts'
import { model, modelCodec, outcomeOf, scriptedRounds, X, Y } from './scripted-rounds.ts'
import { a, b, c, commitmentOf, d, evaluator, trainers } from './scripted-swarm.ts'

const others = [b, c, d, evaluator]
const modelBytes = modelCodec.encode(model)

test('if all members answer, a round takes no time, three messages and no request', async () => {
  const { swarm, complete, sent, asked, latest } = await scriptedRounds()
  await complete()
  await swarm.passUntil(L)
  assert.deepEqual([sent, asked, latest.wait], [['commit', 'close', 'update'], [], undefined])
})

test('an evaluator sends no closing', async () => {
  const { complete, sent } = await scriptedRounds({ self: evaluator })
  await complete()
  assert.deepEqual(sent, ['commit', 'update'])
})

test("an evaluator's closing does not count towards a reveal", async () => {
  const { begin, commit, close, sent } = await scriptedRounds()
  await begin()
  await commit(others)
  await close([b, evaluator])
  assert.deepEqual(sent, ['commit', 'close'])
})

test('closing is due X + L after the previous reveal, however early the member has aggregated', async () => {
  const { swarm, complete, begin, commit, sent } = await scriptedRounds()
  await complete(1, 1_000)
  await swarm.passUntil(5_000)
  await begin(2)
  await commit([b, c], 2)
  await swarm.passUntil(1_000 + X + L - 1)
  assert.equal(sent.at(-1), 'commit')
  await swarm.passUntil(1_000 + X + L)
  assert.equal(sent.at(-1), 'close')
})

test('in its first round, a member counts from its own start', async () => {
  const { swarm, begin, latest } = await scriptedRounds()
  await swarm.passUntil(1_000)
  await begin()
  assert.equal(latest.wait?.dueAt, 1_000 + X + L)
})

test('so does a member that has rejoined, and a daemon adds the time by which others may start later', async () => {
  const { swarm, complete, begin, latest } = await scriptedRounds({ waiting: { startSpreadMs: 300 } })
  await complete()
  await swarm.passUntil(1_000)
  await begin(4, 3)
  assert.equal(latest.wait?.dueAt, 1_000 + X + L + 300)
})

test("a member's training time is all its work between two waits", async () => {
  const work = new WorkTimer()
  const { swarm, complete } = await scriptedRounds({ waiting: { work } })
  await complete(1, 5_000)
  await swarm.passUntil(5_700)
  await complete(2, 9_000)
  assert.equal(work.longestMs, 700)
})

test("a member that has lost its connection is awaited for two rounds' time", async () => {
  const { swarm, complete, begin, commit, latest } = await scriptedRounds()
  await swarm.passUntil(1_000)
  await complete(1, 11_000)
  swarm.world.crash(trainers.indexOf(d))
  await begin(2)
  await commit([b, c, evaluator], 2)
  assert.equal(latest.wait?.endsBy, 11_000 + 2 * 10_000)
})

test('statements count only for the other members', async () => {
  const statementOf = (peer: string): 'skips' =>
    peer === a ? assert.fail('it has read its own statement') : 'skips'
  const { begin, latest } = await scriptedRounds({ waiting: { statementOf } })
  await begin()
  assert.deepEqual(latest.wait?.peers, [])
})

test('a member trains in a round unless f + 1 have closed it', async () => {
  const { rounds, close } = await scriptedRounds()
  await close([b])
  assert.equal(rounds.beginTraining(1, undefined), true)
  await close([c])
  assert.equal(rounds.beginTraining(1, undefined), false)
})

test('a member follows the closings of all rounds from its first one on', async () => {
  for (const [options, first] of [
    [{}, 1],
    [{ firstStep: 5 }, 5],
  ] as const) {
    const { swarm, rounds, close, sent } = await scriptedRounds({ options })
    rounds.beginTraining(first, undefined)
    for (const step of [first - 1, first, first + 1]) await close([b, c], step)
    await swarm.passUntil(delta)
    assert.deepEqual(sent, ['close', 'close'])
  }
})

test('a member forgets a round when the mesh drops its updates', async () => {
  for (const [age, expected] of [
    [updateWindow, ['close']],
    [updateWindow + 1, []],
  ] as const) {
    const { swarm, rounds, close, sent } = await scriptedRounds()
    await close([b, c])
    rounds.beginTraining(1 + age, age)
    await close([d])
    await swarm.passUntil(delta)
    assert.deepEqual(sent, expected)
  }
})

test('a wait for a round ends when f + 1 trainers have committed in it', async () => {
  const { rounds, commit } = await scriptedRounds()
  const outcome = outcomeOf(rounds.waitForStep(1, new AbortController().signal))
  await commit([b, evaluator])
  assert.deepEqual(outcome, {})
  await commit([c])
  assert.deepEqual(outcome, { value: undefined })
})

test('a member that is left behind rejoins without revealing its update', async () => {
  const { begin, commit, sent } = await scriptedRounds()
  const outcome = await begin()
  await commit([b, c], 3)
  assert.deepEqual([outcome, sent], [{ value: false }, ['commit']])
})

test('a member that cannot aggregate rejoins X after the others have moved on', async () => {
  const { swarm, begin, commit } = await scriptedRounds()
  const outcome = await begin()
  await commit([b, c], 2)
  await swarm.passUntil(X)
  assert.deepEqual(outcome, { value: false })
})

test('a round needs n - f updates, or more if its rule does', async () => {
  const rule = { ...parseAgreementRule('trmean'), minimum: (f: number) => 3 * f + 1 }
  assert.equal((await scriptedRounds()).rounds.neededPositions, 3)
  assert.equal((await scriptedRounds({ options: { rule } })).rounds.neededPositions, 4)
})

test('with f = 2, an exchange of models needs all four trainers, because its rule would need five', async () => {
  const { exchangeModels, latest } = await scriptedRounds({ options: { f: 2 } })
  await exchangeModels()
  assert.equal(latest.wait?.quorum, 4)
})

test('a member asks for the lists of closings that have a commitment which it lacks', async () => {
  const { begin, commit, close, reveal, positions } = await scriptedRounds()
  const outcome = await begin()
  await commit([b, c])
  await close([b, c, d])
  await reveal([b, c, d])
  assert.deepEqual(outcome, { value: true })
  assert.ok(positions.isSettled(d))
})

test('if a committed update cannot be applied, a late one takes its place, but only after X', async () => {
  const { swarm, update, begin, commit, reveal, latest } = await scriptedRounds()
  const fromUnknownPosition = update.slice().fill(7, 0, 32)
  const listed = new Map([a, b].map((peer) => [peer, commitmentOf(update, peer)]))
  listed.set(c, commitmentOf(fromUnknownPosition, c))
  const outcome = await begin()
  await commit([b])
  await swarm.sendClosings([b, c, d], encodeList(trainers, listed))
  await swarm.send([c], 'update', fromUnknownPosition)
  await reveal([b, d])
  await swarm.passUntil(X - 1)
  assert.deepEqual([latest.wait?.why, latest.wait?.peers], ['positions', [c]])
  await swarm.passUntil(X)
  assert.deepEqual(outcome, { value: true })
})

test('the progress names the quorum only in a stall', async () => {
  const { swarm, begin, latest } = await scriptedRounds()
  const exchange = { step: 1, phase: 'gradient', doing: 'exchange' }
  await begin()
  assert.deepEqual(latest.progress, { ...exchange, waitingFor: others, stalled: false })
  await swarm.passUntil(X + L)
  assert.deepEqual(latest.progress, { ...exchange, waitingFor: [b, c, d], stalled: true, quorum: 3 })
})

test('each wait asks once for the messages that it still lacks after delta', async () => {
  const { swarm, begin, commit, close, reveal, exchangeModels, asked } = await scriptedRounds()
  const assertAsksAt = async (time: number, requests: readonly string[]) => {
    await swarm.passUntil(time - 1)
    assert.equal(asked.length, 0)
    await swarm.passUntil(time)
    assert.deepEqual(asked.splice(0), requests)
  }
  await begin()
  await commit([b, c, evaluator])
  await assertAsksAt(delta, [`commit ${d}`])
  await commit([d])
  await close([b])
  await assertAsksAt(2 * delta, [`close ${c}`, `close ${d}`])
  await close([c])
  await reveal([b, d])
  await assertAsksAt(3 * delta, [`update ${c}`, `close ${d}`])
  await reveal([c])
  await exchangeModels()
  await swarm.send([c, d, evaluator], 'model', modelBytes)
  await assertAsksAt(4 * delta, [`model ${b}`])
})

test('with a short fixed deadline, the current wait asks after half of it', async () => {
  const { swarm, begin, commit, close, asked } = await scriptedRounds({
    waiting: { settings: { deadlineMs: 1_000 } },
  })
  await begin()
  await commit(others)
  await close([b])
  await swarm.passUntil(500)
  assert.deepEqual(asked, [`close ${c}`, `close ${d}`])
})

test('an exchange of models returns the valid ones of the trainers, and moves the next closing by Y', async () => {
  const { swarm, complete, exchangeModels, begin, latest } = await scriptedRounds()
  await complete()
  const outcome = await exchangeModels()
  await swarm.send([b, c, evaluator], 'model', modelBytes)
  await swarm.send([d], 'model', Uint8Array.of(1))
  const received = [a, b, c].map((peer) => ({ peer, value: model }))
  assert.deepEqual(outcome, { value: { received, missing: [d], invalid: [d] } })
  assert.partialDeepStrictEqual(swarm.world.blames, [{ peer: d, kind: 'CODEC_WRONG_LENGTH' }])
  await begin(2)
  assert.equal(latest.wait?.dueAt, X + Y + L)
})

test('a member that is left behind gives up an exchange of models, but not the closing agreement', async () => {
  for (const [steps, expected] of [
    [3, { value: undefined }],
    [1, {}],
  ] as const) {
    const { exchangeModels, commit } = await scriptedRounds({ options: { steps } })
    const outcome = await exchangeModels()
    await commit([b, c], 3)
    assert.deepEqual(outcome, expected)
  }
})

test('an error in an agreement is not taken for being left behind', async () => {
  const { rounds } = await scriptedRounds()
  await assert.rejects(
    rounds.agreeAfter(1, () => Promise.reject(new Error('broken'))),
    /broken/,
  )
})

test('notes that arrive just as a wait ends disturb nothing, and the daemon is told only of waits', async () => {
  const reported = new Set<string | undefined>()
  let onNote = () => {}
  const sendNotes = async () => {
    for (let i = 0; i < 200; i++) await Promise.resolve().then(onNote)
  }
  const { complete } = await scriptedRounds({
    waiting: {
      watch(onChange) {
        onNote = onChange
      },
      onWait(wait) {
        if (wait === undefined || reported.has(wait.why)) return
        reported.add(wait.why)
        void sendNotes()
      },
    },
  })
  await complete(1)
  await complete(2)
  assert.deepEqual([...reported], ['commitments', 'closings', 'updates', 'positions'])
})

test('a commitment refutes a skip only if it must be younger than the hello', async () => {
  const refuted: number[] = []
  const refutedAfterHelloIn = async (helloStep: number) => {
    let skipping: string[] = []
    const skips = { of: () => skipping, refute: (_: string, { step }: Tag) => refuted.push(step) }
    const { complete } = await scriptedRounds({ waiting: { skips } })
    for (const step of [1, 2, 3, 4, 5]) {
      if (step === helloStep) skipping = [d]
      await complete(step)
    }
    return refuted.splice(0)
  }
  assert.deepEqual(await refutedAfterHelloIn(4), [5])
  // This member's own first commitments may be those of an earlier process.
  assert.deepEqual(await refutedAfterHelloIn(1), [4, 5])
})

/** Member a lacks only the update of d at the deadline. It has no contact with the others until `contactAt`. */
async function cutOffAtDeadline(contactAt: number) {
  const wasCutOff = [true, false]
  const contact = Promise.withResolvers<void>()
  const round = await scriptedRounds({
    waitIfCutOff: () => contact.promise.then(() => wasCutOff.shift() ?? assert.fail()),
  })
  const outcome = await round.begin()
  for (const send of [round.commit, round.close]) await send(others)
  await round.reveal([b, c])
  const regainContact = async () => {
    await round.swarm.passUntil(contactAt)
    contact.resolve()
    await round.swarm.passUntil()
  }
  return { ...round, outcome, regainContact }
}

test('after an outage beyond the deadline, a member with a quorum of updates still waits for the rest', async () => {
  const { swarm, positions, reveal, sent, latest, outcome, regainContact } = await cutOffAtDeadline(5 * X)
  const mend = swarm.world.network.partition([[0], [1, 2, 3, 4]])
  await swarm.passUntil(5 * X)
  assert.deepEqual([outcome, latest.wait], [{}, undefined])
  mend()
  await regainContact()
  assert.deepEqual([latest.wait?.peers, latest.wait?.dueAt], [[d], 6 * X])
  await reveal([d])
  assert.deepEqual([outcome, sent], [{ value: true }, ['commit', 'close', 'update']])
  assert.ok(trainers.every((peer) => positions.isSettled(peer)))
})

test('slow answers without a lost connection give a withheld update no further time', async () => {
  const { positions, outcome, regainContact } = await cutOffAtDeadline(X + delta)
  await regainContact()
  assert.deepEqual([outcome, positions.isSettled(d)], [{ value: true }, false])
})

test('a member that begins an exchange after its deadline takes all models in its inbox, and reports no stall', async () => {
  const stalls: unknown[] = []
  const { swarm, complete, exchangeModels } = await scriptedRounds({
    waiting: { onWait: (wait) => wait?.isStalled && stalls.push(wait.peers) },
  })
  await complete()
  await swarm.send(others, 'model', modelBytes)
  await swarm.passUntil(2 * (X + Y))

  const { value } = await exchangeModels()
  assert.deepEqual([stalls, value?.missing], [[], []])
})
