import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatStatus } from '../../../../src/cli/swarm/status.ts'
import type { MemberStatus } from '../../../../src/results/dashboard/member-view.ts'
import { viewSwarm } from '../../../../src/results/dashboard/swarm-view.ts'
import { statusOf } from './sample-swarm.ts'

/** Returns a history in which every ignored vector was a routine drop, as MDA makes them. */
function historyOf(recent: string): NonNullable<MemberStatus['history']> {
  const count = (letter: string) => recent.split(letter).length - 1
  const routineDrops = { total: count('i'), recent: count('i') }
  return { recent, counted: count('c'), ignored: count('i'), routineDrops, returns: 0, returnStep: 0 }
}

/** Returns the status of a swarm of `n` members that count, apart from the last, which is called mallory. */
function swarmWith(last: Partial<MemberStatus>, n = 5) {
  const status = statusOf(0, 40)
  const members = Array.from({ length: n }, (_, i) => ({
    ...{ peer: `p${i + 1}`, role: 'peer', self: i === 0, connected: true, lastHeardStep: 40, missed: 0 },
    history: historyOf('ccc'),
    ...(i === n - 1 && last),
  }))
  const names = { [`p${n}`]: 'mallory' }
  return {
    ...status,
    peer: 'p1',
    swarm: { ...status.swarm, n },
    members,
    names,
    faults: [],
  }
}

function viewOf(last: Partial<MemberStatus>) {
  const view = viewSwarm([{ name: 'site', status: swarmWith(last) }])
  const treatment = view?.members.find(({ name }) => name === 'mallory')?.treatment
  return { treatment, isNamed: view?.summary.includes('The rule ignores mallory') }
}

test('a member is drawn as counting only if the rule has used its last update, and many before', () => {
  const treatmentAfter = (recent: string) => viewOf({ history: historyOf(recent) }).treatment

  for (const recent of ['c', 'cicic', 'mmc']) assert.equal(treatmentAfter(recent), 'counts', recent)
  for (const recent of ['i', 'cccccciii']) assert.equal(treatmentAfter(recent), 'ignored last round', recent)
  for (const recent of ['ii', 'iiiic', 'mmmmii', 'i'.repeat(30)])
    assert.equal(treatmentAfter(recent), 'mostly ignored', recent)
  assert.equal(treatmentAfter('ccm'), 'missing')
  assert.equal(treatmentAfter(''), 'not measured')
  assert.equal(viewOf({ history: undefined, evaluatesOnly: true }).treatment, 'only evaluates')
})

test('routine drops name a member in the summary once they have lasted 15 rounds', () => {
  const isNamedAfter = (recent: string) => viewOf({ history: historyOf(recent) }).isNamed

  assert.equal(isNamedAfter('i'.repeat(14)), false)
  assert.equal(isNamedAfter('i'.repeat(15)), true)
  assert.equal(isNamedAfter('ci'.repeat(15)), false)
})

test('the brief status of a large swarm lists a member that the rule drops in every round', () => {
  const lines = formatStatus('data', swarmWith({ history: historyOf('i'.repeat(18)) }, 40))

  assert.match(`${lines.find((line) => line.startsWith('attention'))}`, /mostly ignored by the rule.*mallory/)
})
