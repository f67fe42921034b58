import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MemberStatus } from '../../../../src/results/dashboard/member-view.ts'
import { adviceOn, viewSwarm } from '../../../../src/results/dashboard/swarm-view.ts'
import { sampleSwarm, statusOf } from './sample-swarm.ts'

const status = statusOf(0, 40)
const changed = (...changes: Partial<MemberStatus>[]) =>
  status.members.map((member, i) => ({ ...member, ...changes[i] }))

test('the advice on a faulty member names a removal only while one is possible, and the votes for it', () => {
  const member = viewSwarm(sampleSwarm(40))?.members.find(({ hasFaults }) => hasFaults)
  assert.ok(member)
  const roster = { digest: '', needed: 5, changes: [], proposals: [], shares: {}, equivocators: [] }
  assert.match(
    adviceOn(member, { ...status, roster }),
    /5 members run: medoid members remove 12D3KooWSample7$/,
  )
  assert.match(
    adviceOn(member, { ...status, roster: { ...roster, equivocators: [member.peer] } }),
    /run here/,
  )
  assert.match(
    adviceOn(member, { ...status, roster: { ...roster, command: 'npx medoid members' } }),
    /run: npx medoid members remove /,
  )
  assert.doesNotMatch(adviceOn(member, { ...status, roster, phase: 'done' }), /remove/)
  assert.doesNotMatch(adviceOn(member, status), /remove/)
})

test('names replace the labels and keep their case, and a long list shows its first three', () => {
  const names = Object.fromEntries(sampleSwarm(1).map(({ status }, i) => [status?.peer, `iSite ${i + 1}`]))
  assert.match(viewSwarm(sampleSwarm(40, { names }))?.summary ?? '', /\. iSite 7 broke the protocol\./)
  const stalled = viewSwarm(
    sampleSwarm(40, { names, stalled: true, waitingFor: Object.keys(names).slice(2) }),
  )
  assert.match(stalled?.summary ?? '', /\. The swarm waits for iSite 3, iSite 4, iSite 5 and 2 more\./)
})

test('a finding is shown once, under the name of its member', () => {
  const finding = { code: 'X', message: 'X: It differs.', about: statusOf(2, 40).peer }
  const warnings = [{ code: 'Y', message: 'Y: No finding.' }, finding]
  assert.deepEqual(viewSwarm(sampleSwarm(40, { warnings }))?.findings, ['peer 3: It differs.'])
  const message = `FINDING_ATTACKER: The member ${finding.about} lied in 2 of 3 rounds.`
  const proven = { warnings: [{ ...finding, code: 'FINDING_ATTACKER', message }] }
  assert.deepEqual(viewSwarm(sampleSwarm(40, proven))?.findings, ['peer 3 lied in 2 of 3 rounds.'])
  assert.deepEqual(viewSwarm(sampleSwarm(180, proven))?.findings, [])
  const named = {
    names: { [finding.about]: 'Celle' },
    warnings: [{ ...finding, message: `X: The member Celle (${finding.about}) differs.` }],
  }
  assert.deepEqual(viewSwarm(sampleSwarm(40, named))?.findings, ['Celle differs.'])
})

test('unchecked labels are named, and a member that missed the round shows no weight', () => {
  const history = { recent: 'ccm', counted: 2, ignored: 0, returns: 0, returnStep: 0 }
  const view = viewSwarm(sampleSwarm(40, { labelCheck: 'one-class', members: changed({}, { history }) }))
  assert.match(`${view?.unchecked}`, /^The labels of peer 1.* were not checked: all .* the same label/)
  assert.deepEqual(
    view?.members.slice(0, 2).map(({ influence }) => influence !== undefined),
    [true, false],
  )
})

test('a member that was voted out keeps its counts and its faults', () => {
  const { members } = statusOf(0, 180)
  const changes = [{ id: '', out: members[6]?.peer }]
  const roster = { digest: '', needed: 4, changes, proposals: [], shares: {}, equivocators: [] }
  const view = viewSwarm(
    sampleSwarm(180, { members: members.slice(0, 6), formerMembers: members.slice(6), roster }),
  )
  assert.deepEqual([view?.members[6]?.state, view?.members[6]?.history?.ignored], ['removed', 7])
  assert.match(
    view?.summary ?? '',
    /voted out peer 7\. The rule ignored peer 6 and peer 7\. Peer 7 broke the protocol\.$/,
  )
})

test('members are working, late, away, back or replaced, and the summary names those that matter', () => {
  const history = { recent: 'ccm', counted: 2, ignored: 0, returns: 0, returnStep: 0 }
  const members = changed(
    {},
    { missed: 1, lastHeardStep: 39, history },
    { connected: false },
    { history: { ...history, recent: 'cmc', returns: 1, returnStep: 39 } },
  )
  const changes = [{ id: '1', out: 'old', in: '12D3KooWSample5' }]
  const roster = { digest: '', needed: 5, changes, proposals: [], shares: {}, equivocators: [] }
  const view = viewSwarm(sampleSwarm(40, { members, roster }))
  assert.equal(
    view?.members.map(({ state }) => state).join(' '),
    'working late away back working working working replaced',
  )
  assert.equal(
    view?.summary,
    '7 members train one model together. The members voted out …old. The rule ignores peer 6 and peer 7. Peer 7 broke the protocol. Training goes on without peer 2 and peer 3.',
  )
})

test("a member's published accuracy appears in its row, and does not change the accuracy of the swarm", () => {
  const members = changed({}, { published: { step: 40, accuracy: 0.01, loss: null, samples: 1 } })
  const view = viewSwarm([{ name: 'this peer', status: { ...status, members } }])
  assert.deepEqual(view?.members[1]?.figures, { accuracy: 0.01 })
  assert.equal(view?.figures.accuracy, status.evaluation?.accuracy)
})

test('the summary of a private swarm says what has been spent, rounded up', () => {
  const plan = { limit: 3, budget: 5, delta: 1e-5, unit: 'sample', steps: 1, plannedSteps: 2, noise: 1 }
  const privacy = { ...plan, epsilon: 1.231, total: 2, isDeclared: false, ledger: 'a.ledger' }
  assert.match(
    viewSwarm(sampleSwarm(40, { privacy }))?.summary ?? '',
    /Privacy of peer 1: epsilon 1\.24 of 3 spent in this run, 2\.00 of 5 in all runs/,
  )
})

test('a member that missed every round has not trained the model, and a single cause is not counted twice', () => {
  const members = changed({}, { missed: 180, missedBy: { invalid: 180 } })
  assert.match(
    viewSwarm(sampleSwarm(180, { members }))?.summary ?? '',
    /^6 members have trained .* Peer 2 missed 180 of 180 rounds: its update was refused\./,
  )
})

test('training is paused as soon as more than f trainers are away, and the advice stays out of the headline', () => {
  const away = { connected: false, roundTripMs: 12 }
  const short = { quorum: { met: false, lapses: 1 }, members: changed({}, away, away, away) }
  const paused =
    'Training is paused until enough members answer. The swarm waits for peer 2, peer 3 and peer 4.'
  const view = viewSwarm(sampleSwarm(40, short))
  assert.equal(view?.summary, paused)
  assert.equal(view?.members[1]?.roundTripMs, undefined)

  const waitingFor = short.members.slice(1, 4).map(({ peer }) => peer)
  const stalled = { ...short, stalled: true, waitingFor, stallAdvice: 'Ask its operator first.' }
  assert.equal(viewSwarm(sampleSwarm(40, stalled))?.summary, paused)

  const members = changed({}, away, away, { ...away, evaluatesOnly: true })
  assert.match(viewSwarm(sampleSwarm(40, { ...short, members }))?.summary ?? '', /Training goes on without/)
})

test('a wait for a member that trains leaves the headline as it is', () => {
  const view = viewSwarm(sampleSwarm(40, { members: changed({}, { patienceLeftMs: 5000 }) }))
  assert.equal(view?.summary, viewSwarm(sampleSwarm(40))?.summary)
  assert.equal(view?.waiting, 'peer 2 still training')
})

test('a run that a vote has ended has both numbers of rounds', () => {
  const ending = { voters: [], needed: 5, planned: 1500, step: 180 }
  assert.match(
    viewSwarm(sampleSwarm(180, { ending }))?.summary ?? '',
    /The members voted to end the run after 180 of 1500 rounds\./,
  )
})

test('the leading figure names the round in which it was measured', () => {
  const measuredAt = (step: number) => {
    const evaluation = { step, accuracy: 0.081, loss: 2.3, samples: 100 }
    return viewSwarm(sampleSwarm(17, { evaluation }))?.measured
  }
  assert.equal(measuredAt(0), 'before training, mean of 5 sites')
  assert.equal(measuredAt(10), 'after round 10, mean of 5 sites')
})

test('the record of an unfinished run does not claim that the swarm trains', () => {
  assert.equal(
    viewSwarm([{ name: 'this peer', status }], false)?.summary,
    'No news since round 40 of 180: this member has stopped, or is out of reach.',
  )
  assert.match(viewSwarm(sampleSwarm(180), false)?.summary ?? '', /^7 members have trained/)
})
