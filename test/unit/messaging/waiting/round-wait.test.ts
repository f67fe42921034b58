/**
 * The rules of src/messaging/waiting/README.md. The members a to g train, and z evaluates. With f = 2, f + 1 is three,
 * and n - f is five.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Quorums } from '../../../../src/messaging/quorums.ts'
import { MemberTable } from '../../../../src/messaging/waiting/member-table.ts'
import { type Action, RoundWait, type Wait } from '../../../../src/messaging/waiting/round-wait.ts'
import { delta, grace, L, never, times, X, Y } from './example-times.ts'

const step = 5
const silence = 20_000
/** The time at which the tested wait begins. */
const t0 = 1_000
/** The previous reveal was at 0. */
const closingDue = X + L
const quorums = new Quorums([...'abcdefgz'], { f: 2, evaluators: new Set('z') })

class Round {
  limitMs = L
  /** The first step in which a restarted member may sign. */
  readonly firstSteps = new Map<string, number>()
  readonly members = new MemberTable({
    quorums,
    statementOf: (peer, step) => (step < (this.firstSteps.get(peer) ?? 0) ? 'skips' : 'working'),
    graceMs: grace,
    silenceMs: () => silence,
  })
  readonly wait = new RoundWait(step, {
    self: 'a',
    quorums,
    members: this.members,
    times,
    updateQuorum: 5,
    modelQuorum: 5,
    limitMs: () => this.limitMs,
  })

  constructor() {
    this.connectAllBut('')
  }

  connectAllBut(peers: string, now = t0): void {
    this.members.setConnected(new Set(quorums.members.filter((peer) => !peers.includes(peer))), now)
  }

  skip(peers: string): void {
    for (const peer of peers) this.firstSteps.set(peer, never)
  }

  commit(peers: string, inStep = step): void {
    for (const peer of peers) {
      this.members.addTrained(peer, inStep)
      if (inStep === step) this.wait.addTrained(peer)
    }
  }

  close(peers: string, now = t0): void {
    for (const peer of peers) this.wait.addClosed(peer, now)
  }

  reveal(peers: string): void {
    for (const peer of peers) this.wait.addUpdate(peer)
  }

  accept(peers: string): void {
    for (const peer of peers) this.wait.accept(peer)
  }

  refuse(peers: string): void {
    for (const peer of peers) this.wait.refuse(peer)
  }

  assertGoes(to: Action, now = t0): void {
    assert.deepEqual(this.wait.decide(now), { is: 'go', to })
  }

  /** Asserts that the action is announced for `time`, and comes no earlier. */
  assertGoesOnlyAt(to: Action, time: number): void {
    assert.partialDeepStrictEqual(this.wait.decide(time - 1), { until: time })
    this.assertGoes(to, time)
  }

  assertWaits(expected: Partial<Omit<Wait, 'peers'> & { peers: string }>, now = t0): void {
    const decision = this.wait.decide(now)
    assert.equal(decision.is, 'wait')
    assert.partialDeepStrictEqual({ ...decision, peers: decision.peers.join('') }, expected)
  }

  assertIdle(now = t0): void {
    assert.deepEqual(this.wait.decide(now), { is: 'idle', until: never })
  }
}

function awaitingCommitments(committed: string): Round {
  const round = new Round()
  round.commit(committed)
  round.wait.awaitTraining(X, t0)
  return round
}

function awaitingClosings(): Round {
  const round = awaitingCommitments('abcdefgz')
  round.assertGoes('close')
  return round
}

function awaitingUpdates(holding: string): Round {
  const round = awaitingClosings()
  round.close('abcde')
  round.assertGoes('start-timetable')
  round.reveal(holding)
  round.accept(holding)
  return round
}

function aggregated(): Round {
  const round = awaitingUpdates('abcdefg')
  round.assertGoes('aggregate')
  return round
}

function awaitingPositions(usable: string): Round {
  const round = aggregated()
  round.wait.awaitPositions(() => new Set(usable), t0)
  return round
}

function awaitingModels(valid: string, { isLast = false } = {}): Round {
  const round = aggregated()
  round.wait.awaitExchange(isLast, t0)
  round.accept(valid)
  return round
}

test('if all members answer, nobody waits for any of the times', () => {
  const round = awaitingModels('abcdefgz')
  round.assertGoes('aggregate')
  round.assertIdle()
})

test('rule 1: with n - f commitments, a member waits for the others until X + L after the previous reveal', () => {
  const round = awaitingCommitments('abcde')
  round.assertWaits({ why: 'commitments', peers: 'fgz', hasQuorum: true, lateSince: X, endsBy: closingDue })
  round.assertGoesOnlyAt('close', closingDue)
})

test('rule 1: an evaluator is awaited, but completes no quorum', () => {
  awaitingCommitments('abcdefg').assertWaits({ peers: 'z' })
  awaitingCommitments('abcdz').assertWaits({ hasQuorum: false, quorum: 5, until: never }, closingDue)
})

test('rule 1: members that skip the round cost no time', () => {
  const round = awaitingCommitments('abcde')
  round.skip('fgz')
  round.assertGoes('close')
})

test('rule 1: a disconnected member is awaited for a while, whether it has committed or not', () => {
  for (const committed of ['abcdefz', 'abcdefgz']) {
    const round = awaitingCommitments(committed)
    round.connectAllBut('g')
    round.assertWaits({ peers: 'g', dueAt: closingDue, endsBy: t0 + silence })
    round.assertGoesOnlyAt('close', t0 + silence)
  }
})

test('rule 1: a new limit applies to the current round', () => {
  const round = awaitingCommitments('abcde')
  round.assertWaits({ dueAt: closingDue })
  round.limitMs = 2 * L
  round.assertGoesOnlyAt('close', X + 2 * L)
})

test('rule 2: f closings make nobody close', () => {
  const round = new Round()
  round.close('fg')
  round.assertIdle(closingDue)
  assert.equal(round.wait.isClosing, false)
})

test('rule 2: a member closes delta after f + 1 others, whether it trains or waits', () => {
  for (const round of [new Round(), awaitingCommitments('a')]) {
    round.close('efg')
    assert.equal(round.wait.isClosing, true)
    round.close('d', t0 + 100)
    round.assertGoesOnlyAt('close', t0 + delta)
  }
})

test('rule 2: a member that has closed during its training does not close again', () => {
  const round = new Round()
  const now = t0 + delta
  round.close('efg')
  round.assertGoes('close', now)
  round.assertIdle(now)
  round.commit('abcdefgz')
  round.wait.awaitTraining(X, now)
  round.assertWaits({ why: 'closings' }, now)
})

test('rule 3: a member reveals when n - f have closed, and no deadline replaces that', () => {
  const round = awaitingClosings()
  round.close('abcd')
  round.assertWaits({ why: 'closings', peers: 'efg', quorum: 5, lateSince: never })
  round.assertWaits({ why: 'closings', until: never }, 2 * L)
  round.close('e', 2 * L)
  round.assertGoes('start-timetable', 2 * L)
})

test('rule 3: f + 1 revealed updates allow a reveal, and f do not', () => {
  for (const round of [awaitingCommitments('a'), awaitingClosings()]) {
    round.reveal('fg')
    round.assertWaits({ hasQuorum: false })
    round.reveal('e')
    round.assertGoes('start-timetable')
  }
})

test('rule 3: a member that reveals before it has closed still follows', () => {
  const round = awaitingCommitments('a')
  round.close('cdefg')
  round.assertGoes('start-timetable')
  round.assertGoesOnlyAt('close', t0 + delta)
  round.assertWaits({ why: 'updates' }, t0 + delta)
})

test('rule 4: with n - f updates, a member waits for the other trainers until X after the reveal', () => {
  const round = awaitingUpdates('abcde')
  round.assertWaits({ why: 'updates', peers: 'fg', lateSince: t0 })
  round.assertGoesOnlyAt('aggregate', t0 + X)
})

test('rule 4: a member aggregates as soon as the updates of all awaited members are decided', () => {
  const round = awaitingUpdates('abcde')
  round.refuse('f')
  round.skip('g')
  round.assertGoes('aggregate')
})

test('rule 4: while n - f updates can still hold, late ones are taken only after X', () => {
  const round = awaitingUpdates('abcd')
  round.reveal('fg')
  round.refuse('fg')
  round.assertWaits({ hasQuorum: false })
  round.assertGoesOnlyAt('admit-late', t0 + X)
  round.assertGoes('aggregate', t0 + X)
})

test('rule 4: if too few updates can hold at all, late ones are taken at once', () => {
  const round = awaitingUpdates('abcd')
  round.refuse('efg')
  round.assertGoes('admit-late')
  round.assertWaits({ hasQuorum: false })
  round.reveal('e')
  round.assertGoes('aggregate')
})

test('rule 4: a member that lacks positions takes late updates after X, and stalls Y later', () => {
  const round = awaitingPositions('abcd')
  round.assertWaits({ why: 'positions', peers: 'efg', quorum: 5, lateSince: never, endsBy: never })
  round.assertGoesOnlyAt('admit-late', t0 + X)
  round.assertWaits({ isStalled: false, until: t0 + X + Y }, t0 + X + Y - 1)
  round.assertWaits({ isStalled: true, until: never }, t0 + X + Y)
})

test('rule 5: f members that are ahead make nobody rejoin', () => {
  const round = awaitingClosings()
  round.commit('fg', step + 2)
  round.assertWaits({ until: never }, 2 * L)
})

test('rule 5: a member that cannot aggregate rejoins X after f + 1 have committed in the next round', () => {
  for (const round of [awaitingCommitments('a'), awaitingClosings()]) {
    round.commit('efg', step + 1)
    round.assertWaits({ hasQuorum: false }, t0 + 100)
    round.assertGoesOnlyAt('rejoin', t0 + 100 + X)
    round.assertIdle(t0 + 100 + X)
  }
})

test('rule 5: a member that lacks whole models gets Y instead', () => {
  const lackingPositions = awaitingPositions('abcd')
  const now = t0 + X
  lackingPositions.assertGoes('admit-late', now)
  for (const round of [lackingPositions, awaitingModels('abcd')]) {
    round.commit('efg', step + 1)
    round.assertWaits({ hasQuorum: false }, now)
    round.assertGoesOnlyAt('rejoin', now + Y)
  }
})

test('rule 5: members in the next round do not shorten a wait that has its quorum', () => {
  const round = awaitingModels('abcde')
  round.commit('cde', step + 1)
  round.assertWaits({ hasQuorum: true })
  round.assertGoesOnlyAt('aggregate', t0 + X + Y)
})

test('rule 5: a member rejoins at once if f + 1 are two rounds ahead, but only from a wait', () => {
  const [waiting, training] = [awaitingUpdates('a'), new Round()]
  for (const round of [waiting, training]) round.commit('efg', step + 2)
  waiting.assertGoes('rejoin')
  training.assertIdle()
})

test('rule 5: a member never gives up the closing agreement', () => {
  const round = awaitingModels('a', { isLast: true })
  round.commit('efg', step + 2)
  round.assertWaits({ until: never }, 2 * L)
})

test('the k-th exchange of models is due X + k Y after the reveal, however early the previous one ends', () => {
  const round = aggregated()
  for (const k of [1, 2, 3]) {
    const previousDue = t0 + X + (k - 1) * Y
    assert.equal(round.wait.end(t0), previousDue)
    round.wait.awaitExchange(false, t0)
    round.accept('abcde')
    round.assertWaits({ why: 'models', peers: 'fgz', lateSince: previousDue, dueAt: t0 + X + k * Y })
    round.refuse('fgz')
    round.assertGoes('aggregate')
  }
})

test('the models after a round do not await a restarted member, which needs their result to enter', () => {
  const round = awaitingModels('abcdez')
  round.firstSteps.set('f', step + 1).set('g', step + 2)
  round.assertGoes('aggregate')
})

test('the models after the last or a skipped round await a restarted member that may sign in the next one', () => {
  const skipped = new Round()
  skipped.wait.awaitExchange(false, t0)
  skipped.accept('abcdez')
  for (const round of [skipped, awaitingModels('abcdez', { isLast: true })]) {
    round.firstSteps.set('f', step + 1).set('g', step + 2)
    round.assertWaits({ peers: 'f' })
  }
})

test('a pause moves the timetable', () => {
  assert.equal(aggregated().wait.end(2 * L), 2 * L)
})

test('a member that has not seen the reveal counts the timetable from its own start', () => {
  const round = new Round()
  round.wait.awaitExchange(false, t0)
  round.assertWaits({ dueAt: t0 + X + Y })
})

test('a wait is stalled if it lacks a quorum at its deadline', () => {
  const round = awaitingCommitments('abcd')
  round.skip('fg')
  round.assertWaits({ isStalled: false, peers: 'ez' }, closingDue - 1)
  round.assertWaits({ isStalled: true, peers: 'efg' }, closingDue)
})

test('a wait that needs a member that is disconnected or not awaited is stalled after 8 s, and names those', () => {
  const round = awaitingCommitments('abc')
  round.connectAllBut('e')
  round.skip('fg')
  round.assertWaits({ isStalled: false, until: t0 + grace }, t0 + grace - 1)
  round.assertWaits({ isStalled: true, peers: 'efg' }, t0 + grace)
})

test('a wait that begins at its deadline without a quorum is stalled once the inbox is read', () => {
  const round = new Round()
  round.commit('a')
  round.wait.awaitTraining(X, closingDue)
  round.assertWaits({ isStalled: true }, closingDue)
})

test('a wait without any awaited member has no time left', () => {
  const round = awaitingCommitments('abcd')
  round.skip('efgz')
  round.assertWaits({ endsBy: t0 })
})

test('closings are overdue only X after f + 1 members have closed, because the others may have a longer limit', () => {
  const round = awaitingClosings()
  round.close('ab')
  round.assertWaits({ isStalled: false }, 2 * L)
  round.close('c', 2 * L)
  round.assertWaits({ isStalled: false }, 2 * L + X - 1)
  round.assertWaits({ isStalled: true }, 2 * L + X)
})

test('with a quorum of positions, the download of a further one gets the rest of X', () => {
  const { wait } = awaitingPositions('abcde')
  wait.addQuorumOfPositions()
  assert.equal(wait.decide(t0 + X - 1).is, 'wait')
  assert.deepEqual(wait.decide(t0 + X), { is: 'go', to: 'aggregate' })
})

test('after a shared outage beyond the deadline, the first quorum waits for the members that reconnect later', () => {
  const round = new Round()
  const waitAfterOutage = (until: number) => {
    round.connectAllBut('bcdefg', until - 2 * closingDue)
    round.connectAllBut('g', until)
    const { why, peers, lateSince, dueAt } = round.wait.decide(until) as Wait
    return [why, peers, lateSince - until, dueAt - until]
  }
  round.wait.awaitTraining(X, t0)
  round.commit('abcdefz')
  const healedAt = 3 * closingDue
  assert.deepEqual(waitAfterOutage(healedAt), ['commitments', ['g'], 0, L])
  round.close('bcdef', healedAt)
  round.assertGoes('start-timetable', healedAt)
  round.assertGoes('close', healedAt + delta)
  round.assertGoes('admit-late', healedAt + X)
  round.reveal('abcdef')
  round.accept('abcdef')
  assert.deepEqual(waitAfterOutage(2 * healedAt), ['updates', ['g'], 0, X])
})

test('nobody is late until a member has read its own message, or delta has passed', () => {
  const lateAt = 2 * closingDue
  const beginLate = () => {
    const round = new Round()
    round.wait.awaitTraining(X, lateAt)
    round.assertWaits({ isStalled: false }, lateAt)
    round.commit('bcdef')
    round.assertWaits({ hasQuorum: true, lateSince: never }, lateAt)
    return round
  }

  beginLate().assertGoesOnlyAt('close', lateAt + delta)

  const round = beginLate()
  round.commit('a')
  round.assertGoes('close', lateAt)
})
