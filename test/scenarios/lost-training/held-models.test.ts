/** The invariant of the searches notices lost training, and accepts the losses that the manual allows. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type CheckKind, HeldModels } from './held-models.ts'

const after = (rounds: number) => ({ round: rounds + 1, counts: [rounds, rounds] })

/** Four honest members with f = 1, which hold the model of round 20. */
function trainedSwarm() {
  const checks: CheckKind[] = []
  const models = new HeldModels(1, (kind) => checks.push(kind))
  for (const member of 'abcd') models.starts(member, undefined)
  for (const rounds of [10, 20]) for (const member of 'abcd') models.trains(member, after(rounds))
  checks.length = 0
  const restart = (members: string, saved: number) => {
    for (const member of members) models.starts(member, after(saved))
  }
  const accepts = (member: string, round: number, ...counts: number[]) =>
    models.trains(member, { round, counts }) === undefined
  return { models, checks, restart, accepts }
}

test('a restarted member must have the rounds of f + 1 others, in every group and whichever round it trains', () => {
  for (const [round, counts, isAccepted] of [
    [23, [20, 19], true],
    [23, [10, 10], false],
    [23, [20, 0], false],
    [23, [20, Number.NaN], false],
    [11, [10, 10], false],
  ] as const) {
    const { checks, restart, accepts } = trainedSwarm()
    restart('cd', 10)
    assert.equal(accepts('c', round, ...counts), isAccepted, `${counts} in round ${round}`)
    assert.ok(checks.includes('with an outdated checkpoint'))
  }
})

test('rounds that only f members hold may be lost, even by those, but not the rounds of the checkpoints', () => {
  const { restart, accepts } = trainedSwarm()
  restart('bcd', 10)
  assert.ok(accepts('a', 23, 10, 10))
  assert.ok(!accepts('b', 23, 0, 0))
})

test('a slow member need not have the models of later rounds', () => {
  const { models, accepts } = trainedSwarm()
  for (const rounds of [21, 22, 23, 24, 25]) for (const member of 'abc') models.trains(member, after(rounds))
  assert.ok(accepts('d', 22, 21, 21))
  assert.ok(!accepts('d', 26, 22, 22))
})

test('a member that may be cut off does not count, but at most f can be', () => {
  for (const [restarted, isAccepted] of [
    ['cd', true],
    ['d', false],
  ] as const) {
    const { models, restart, accepts } = trainedSwarm()
    for (const member of 'ab') models.disturbs(member)
    restart(restarted, 10)
    assert.equal(accepts('d', 23, 10, 10), isAccepted)
  }
})

test('a member counts again once it has trained after its fault', () => {
  const { models, restart, accepts } = trainedSwarm()
  models.disturbs('a')()
  models.trains('a', after(21))
  restart('cd', 10)
  assert.ok(!accepts('d', 23, 10, 10))
})
