import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type RecoveryAction,
  RecoveryRules,
  type SavedState,
} from '../../../../src/daemon/recovery/recovery-rules.ts'
import { fixedDeadlineMs } from '../../../../src/messaging/deadlines/adaptive-deadline.ts'

const members = ['a', 'b', 'c', 'd']

function rulesOf(saved: SavedState = { floor: 0, modelStep: 0 }, hasClosingStep = false): RecoveryRules {
  return new RecoveryRules(
    {
      ...{ self: 'a', members, f: 1, quorum: 3, window: 4, steps: 100 },
      ...{ deadlineMs: 100, readyTimeoutMs: 1000, hasClosingStep },
    },
    saved,
  )
}

/** The decisions until the first pause. */
function decisions(
  rules: RecoveryRules,
  now: number,
  modelsOf = 0,
): Exclude<RecoveryAction, { is: 'pause' }>[] {
  const all = []
  for (;;) {
    const decision = rules.decide(now, modelsOf)
    if (decision.is === 'pause') return all
    all.push(decision)
    if (decision.is === 'adopt') rules.completed(decision.step)
  }
}

test('members begin when all are ready, or when enough are ready after the timeout', () => {
  const rules = rulesOf()
  assert.deepEqual(rules.start(), { is: 'wait', from: 1, why: 'start' })
  for (const peer of ['b', 'c']) rules.heardHello(peer, 1, 0)
  assert.deepEqual(decisions(rules, 0), [])
  assert.deepEqual(rules.decide(0, 0), { is: 'pause', until: 1000 })
  const late = rulesOf()
  late.start()
  for (const peer of ['b', 'c']) late.heardHello(peer, 1, 0)
  assert.deepEqual(decisions(late, 0), [])
  assert.deepEqual(decisions(late, 1000), [{ is: 'learn', step: 1 }])
  rules.heardHello('d', 1, 0)
  assert.deepEqual(decisions(rules, 1), [{ is: 'learn', step: 1 }])
})

test('a member takes the first step although the vectors of the others overtake their hellos', () => {
  const rules = rulesOf()
  rules.start()
  for (const peer of ['b', 'c', 'd']) rules.heardStep(peer, 1)
  assert.deepEqual(decisions(rules, 0, 1), [])
  for (const peer of ['b', 'c']) rules.heardHello(peer, 1, 0)
  assert.deepEqual(decisions(rules, 1, 1), [{ is: 'learn', step: 1 }])
})

test('a restarted member publishes nothing of a block that it had reserved, and returns with the model of the others', () => {
  const rules = rulesOf({ floor: 16, modelStep: 10 })
  assert.deepEqual(rules.start(), { is: 'wait', from: 17, why: 'start' })
  for (const peer of ['b', 'c', 'd']) {
    rules.heardHello(peer, 1, 12)
    rules.heardStep(peer, 14)
  }
  assert.deepEqual(decisions(rules, 0, 14), [{ is: 'adopt', step: 14 }])
  assert.ok(!rules.mayPublish(15))
  assert.deepEqual(decisions(rules, 50, 16), [
    { is: 'adopt', step: 16 },
    { is: 'learn', step: 17 },
  ])
  assert.ok(rules.mayPublish(17) && !rules.mayPublish(16))
  assert.equal(rules.reserve(17), 24)
  assert.equal(rules.reserve(24), undefined)
})

test('f attackers can neither lure a member to a later step nor keep it from the current one', () => {
  const rules = rulesOf()
  rules.start()
  for (const peer of ['b', 'c']) rules.heardHello(peer, 1, 0)
  rules.heardHello('d', 1_000_001, 0)
  rules.heardStep('d', 1_000_000)
  assert.deepEqual(decisions(rules, 0), [{ is: 'learn', step: 1 }])
})

test('if more than f members publish only later, all go to that block', () => {
  const rules = rulesOf()
  rules.start()
  for (const peer of ['b', 'c', 'd']) rules.heardHello(peer, 1, 0)
  decisions(rules, 0)
  rules.heardHello('b', 9, 0)
  assert.deepEqual(decisions(rules, 1), [])
  rules.heardHello('c', 9, 0)
  assert.deepEqual(decisions(rules, 2), [
    { is: 'wait', from: 9, why: 'joined' },
    { is: 'learn', step: 9 },
  ])
})

test('a member gives up no step if it has not trained yet, or if the others have gone on from its step', () => {
  const reasonAfter = (prepare: (rules: RecoveryRules) => void) => {
    const rules = rulesOf()
    rules.start()
    prepare(rules)
    for (const peer of ['b', 'c']) rules.heardHello(peer, 17, 0)
    return rules.decide(1, 0)
  }
  const trainUntilOthersReach = (step: number) => (rules: RecoveryRules) => {
    for (const peer of ['b', 'c', 'd']) rules.heardHello(peer, 1, 0)
    decisions(rules, 0)
    for (const peer of ['b', 'c']) rules.heardStep(peer, step)
  }
  assert.deepEqual(
    [() => {}, trainUntilOthersReach(16), trainUntilOthersReach(1)].map(reasonAfter),
    ['start', 'behind', 'joined'].map((why) => ({ is: 'wait', from: 17, why })),
  )
})

test('a member that has trained gives up a step that stalls', () => {
  const rules = rulesOf()
  rules.start()
  for (const peer of ['b', 'c', 'd']) rules.heardHello(peer, 1, 0)
  decisions(rules, 0)
  rules.setAwaitingVectors(true)
  rules.heardHello('b', 9, 0)
  assert.deepEqual(decisions(rules, 0), [])
  assert.deepEqual(decisions(rules, 200), [{ is: 'wait', from: 9, why: 'stalled' }])
})

test('a member whose directory is older than its messages skips what it may have published', () => {
  const rules = rulesOf({ floor: 16, modelStep: 10 })
  rules.start()
  rules.heardHello('b', 1, 40)
  assert.deepEqual(decisions(rules, 0), [{ is: 'wait', from: 49, why: 'old-state' }])
})

test('if an attacker is silent and the floors of the others are in two blocks, all meet in the later block', () => {
  const rules = rulesOf({ floor: 16, modelStep: 10 })
  rules.start()
  rules.heardHello('b', 17, 0)
  rules.heardHello('c', 25, 0)
  assert.deepEqual(rules.decide(0, 0), { is: 'pause', until: 200 })
  assert.deepEqual(decisions(rules, 200), [{ is: 'wait', from: 25, why: 'start' }])
  rules.heardHello('b', 25, 0)
  assert.deepEqual(decisions(rules, 201), [{ is: 'learn', step: 25 }])
})

test('a member that has begun the step for which the others wait counts as ready', () => {
  const rules = rulesOf({ floor: 16, modelStep: 15 })
  rules.start()
  rules.heardHello('b', 17, 0)
  rules.heardHello('c', 1, 0)
  rules.heardStep('c', 16)
  assert.deepEqual(decisions(rules, 0), [])
  rules.heardStep('c', 17)
  assert.deepEqual([...decisions(rules, 0), ...decisions(rules, 100)], [{ is: 'learn', step: 17 }])
})

test('no step is skipped while fewer than n - f members are back', () => {
  const rules = rulesOf({ floor: 16, modelStep: 10 })
  rules.start()
  rules.heardHello('b', 25, 0)
  for (const now of [0, 300_000]) assert.deepEqual(decisions(rules, now), [])
})

test('in rounds of hours, a returning member does not make the others leave a step after two deadlines', () => {
  const rules = rulesOf()
  rules.start()
  for (const peer of ['b', 'c', 'd']) rules.heardHello(peer, 1, 0)
  decisions(rules, 0)
  rules.heardHello('d', 9, 0)
  rules.setAwaitingVectors(true)
  assert.deepEqual(rules.decide(0, 0), { is: 'pause', until: 200 })
  rules.setRoundMs(7_200_000)
  assert.deepEqual(rules.decide(200, 0), { is: 'pause', until: 7_200_000 })
})

test('late final models end a repetition of the last step, and only a signed one ends the closing agreement', () => {
  const learningFrom = (step: number) => {
    const rules = rulesOf({ floor: step - 1, modelStep: 99 }, true)
    rules.start()
    rules.setPresent(new Set(members))
    for (const peer of members.slice(1)) rules.heardHello(peer, step, 0)
    assert.deepEqual(decisions(rules, 0), [{ is: 'learn', step }])
    rules.reserve(step + 1)
    return rules
  }
  assert.deepEqual(decisions(learningFrom(100), 1, 100), [])
  const [leaving, adopting] = decisions(learningFrom(105), 1, 100)
  assert.deepEqual([leaving?.is, adopting], ['wait', { is: 'adopt', step: 100 }])

  const alone = learningFrom(100)
  alone.setPresent(new Set(['a', 'b']))
  assert.deepEqual(decisions(alone, 1, 100), [])
  assert.equal(alone.decide(2, 100, true).is, 'wait')
  assert.deepEqual(decisions(alone, 2, 100), [{ is: 'adopt', step: 100 }])
})

test('a member does not leave a step for which a quorum is ready, whatever the other hellos say', () => {
  const seven = { members: [...'abcdefg'], f: 2, quorum: 5, window: 4, steps: 100 }
  const rules = new RecoveryRules(
    { ...seven, self: 'a', deadlineMs: 100, readyTimeoutMs: 1000 },
    { floor: 0, modelStep: 0 },
  )
  rules.start()
  for (const peer of 'bcde') rules.heardHello(peer, 1, 0)
  rules.heardHello('f', 1_000_000, 0)
  assert.deepEqual(decisions(rules, 0), [])
  assert.deepEqual(decisions(rules, 1000), [{ is: 'learn', step: 1 }])
})

test('a server that has not ended a round skips two blocks after 40 s each, and then doubles its timeout', () => {
  const rules = new RecoveryRules(
    {
      ...{ self: 's', members: ['s', ...members], servers: { members: ['s'], f: 0 }, f: 1, quorum: 3 },
      ...{ window: 4, steps: 100, deadlineMs: fixedDeadlineMs('auto'), readyTimeoutMs: 1000 },
    },
    { floor: 0, modelStep: 0 },
  )
  rules.start()
  rules.heardHello('d', 1_000_001, 0)
  let now = 0
  for (const timeoutMs of [40_000, 40_000, 80_000, 160_000]) {
    const step = rules.at
    for (const peer of ['a', 'b', 'c']) rules.heardHello(peer, step, 0)
    assert.deepEqual(decisions(rules, now), [{ is: 'learn', step }])
    rules.setAwaitingVectors(true)
    assert.deepEqual(rules.decide(now, 0), { is: 'pause', until: now + timeoutMs })
    now += timeoutMs
    assert.deepEqual(rules.decide(now, 0), { is: 'wait', from: step + 8, why: 'stalled' })
  }
})

/** The member has signed in step 5, and has stored its messages from step 4 on. */
function resumingRules(): RecoveryRules {
  const rules = new RecoveryRules(
    {
      ...{ self: 'a', members, f: 1, quorum: 3, window: 4, steps: 100 },
      ...{ deadlineMs: 100, readyTimeoutMs: 1000, entersInAnyStep: true },
    },
    { floor: 5, modelStep: 4, resumable: { step: 5, since: 4 } },
  )
  rules.start()
  return rules
}

test('a member with a saved round publishes in it once a quorum has said hello, and in no earlier step', () => {
  const rules = resumingRules()
  rules.heardHello('b', 1, 5)
  assert.deepEqual([decisions(rules, 0), rules.mayPublish(5)], [[], false])
  rules.heardHello('c', 1, 5)
  assert.deepEqual(decisions(rules, 0), [{ is: 'learn', step: 5 }])
  assert.deepEqual(
    [rules.mayPublish(4), rules.mayPublish(5), rules.announceSkippedSteps()],
    [false, true, false],
  )
})

test('a member that has given up its saved round never returns to a step that it had reserved', () => {
  const rules = resumingRules()
  for (const peer of ['b', 'c']) rules.heardHello(peer, 1, 5)
  decisions(rules, 0)
  assert.deepEqual(rules.skipReserved(), { is: 'wait', from: 6, why: 'start' })
  assert.deepEqual([rules.isResuming, rules.mayPublish(5)], [false, false])
})

test('repeating a saved step does not hide that the state directory is a backup', () => {
  const rules = resumingRules()
  for (const peer of ['b', 'c']) rules.heardHello(peer, 1, 5)
  decisions(rules, 0)
  rules.published(5)
  rules.heardHello('d', 1, 7)
  assert.deepEqual(decisions(rules, 0), [{ is: 'wait', from: 9, why: 'old-state' }])
})
