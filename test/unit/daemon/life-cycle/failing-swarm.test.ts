import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runFailingSwarm } from './failing-swarm.ts'
import { type Omission, omissions } from './world.ts'

test('swarms recover from every kind of failure, whatever attackers send', () => {
  const outcomes = Array.from({ length: 100 }, (_, i) => runFailingSwarm(i + 1))
  for (const [i, { violation }] of outcomes.entries())
    assert.equal(
      violation,
      undefined,
      `${violation}\nagain: npm run life-cycle -- --schedules 1 --seed ${i + 1}`,
    )
  for (const event of [
    'restarts',
    'adoptions',
    'changes',
    'lostWrites',
    'clockJumps',
    'restoredCopies',
  ] as const)
    assert.ok(
      outcomes.some(({ counts }) => counts[event] > 0),
      `there were no ${event}`,
    )
})

test('a seed replays its schedule', () => {
  assert.deepEqual(runFailingSwarm(7), runFailingSwarm(7))
})

for (const [omission, description] of Object.entries(omissions))
  test(`the simulation finds the harm if ${description}`, () => {
    let seed = 1
    while (seed <= 300 && runFailingSwarm(seed, omission as Omission).violation === undefined) seed++
    assert.ok(seed <= 300)
  })
