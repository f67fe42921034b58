/** Whole daemons with commitments: what an accident costs, who is named, and the vote on the limit. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { formatStatus } from '../../src/cli/swarm/status.ts'
import { wrapLearner } from '../../src/model/learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>) => simulateDaemons(1, scenario)

/** Starts a member for each training time. `prepare` may change the machines, and returns further settings. */
async function gather(
  swarm: VirtualSwarm,
  trainingsMs: readonly number[],
  prepare: (last: Machine) => SwarmInput = () => ({}),
) {
  for (const ms of trainingsMs) (await swarm.add()).gradientMs = ms
  const origin = founding({ n: trainingsMs.length, ...prepare(swarm.at(-1)) })
  for (const [i, machine] of swarm.machines.entries()) {
    machine.start(i === 0 ? origin : swarm.at(0).invitation)
    await setTimeout(100)
  }
  return swarm.machines as [Machine, Machine, Machine, Machine]
}

const missedOf = (member: Machine, observer: Machine) =>
  observer.status?.members.find(({ peer }) => peer === member.id)?.missed
const trains = (swarm: VirtualSwarm, machine: Machine, round: number, limitMs?: number) =>
  swarm.until(() => machine.life.gradients.some(({ step }) => step >= round), limitMs)

test('a link that is down between commitment and reveal costs no update', () =>
  play(async (swarm) => {
    const [first, , small] = await gather(swarm, [30_000, 30_000, 1000, 30_000])
    await swarm.until(() => small.step === 2)
    const heal = swarm.partition([small])
    await setTimeout(55_000)
    assert.deepEqual([first.status?.wait?.why, first.status?.waitingFor], ['commitments', [small.id]])
    heal()
    await trains(swarm, first, 3)
    assert.equal(missedOf(small, first), 0)
  }))

test('a member that is killed costs one wait, and one that stops cleanly costs none', async () => {
  for (const isClean of [true, false])
    await play(async (swarm) => {
      const stop = new AbortController()
      const [first, , , last] = await gather(swarm, [5000, 5000, 5000, 5000], (last) => {
        last.optionsFor = (learner) => ({ learner, signal: stop.signal })
        return {}
      })
      await trains(swarm, last, 2)
      await setTimeout(4000)
      if (isClean) stop.abort()
      else last.kill()
      await trains(swarm, first, 4)
      const [, second = 0, third = 0, fourth = 0] = first.life.gradients.map(({ atMs }) => atMs)
      const rounds = [third - second, fourth - third].map((ms) => Math.round(ms / 5000))
      assert.deepEqual(rounds, [isClean ? 1 : 3, 1])
    })
})

test('a training that hangs costs two minutes once, and counts again when it has ended', () =>
  play(async (swarm) => {
    const [first, , , hung] = await gather(swarm, [3000, 3000, 3000, 3000])
    await trains(swarm, hung, 1)
    hung.gradientMs = 140_000
    await trains(swarm, hung, 2)
    hung.gradientMs = 3000
    await setTimeout(119_000)
    assert.equal(first.status?.step, 1)
    await trains(swarm, first, 5, 20_000)
    await trains(swarm, first, 8, 20_000)
    const missed = missedOf(hung, first)
    await trains(swarm, first, 10)
    assert.equal(missedOf(hung, first), missed)
    assert.doesNotMatch(first.life.log, /DAEMON_STALLED/)
  }))

test('a liar costs the limit and is named, and the votes of three members lower the limit', () =>
  play(async (swarm) => {
    const [first, second, third, liar] = await gather(swarm, [1000, 1000, 1000, 1000], (last) => {
      last.attack = 'silent:claim=huge,from=2'
      last.size = 4e9
      return { synchrony: { roundLimitMs: 40_000 } }
    })
    await trains(swarm, first, 2)
    await first.members('round-limit', '5s')
    assert.match(await second.members('round-limit', '5s'), /2 raise the limit, and 3 lower it/)
    await setTimeout(55_000)
    assert.equal(first.status?.step, 1)
    await trains(swarm, first, 3, 7000)
    const named = [...first.life.log.matchAll(/warn +(PEER_\w+) .*?(12D3\w+)/g)].map((match) =>
      match.slice(1),
    )
    assert.deepEqual(named, [
      ['PEER_SLOW_MEMBER', liar.id],
      ['PEER_LONG_WAIT', liar.id],
    ])
    await third.members('round-limit', '5s')
    await trains(swarm, first, 4, 27_000)
  }))

test('two votes raise the limit, survive a restart, and can be withdrawn', () =>
  play(async (swarm) => {
    const limited = () => ({ synchrony: { roundLimitMs: 60_000 } })
    const [first, second, third] = await gather(swarm, [2000, 2000, 2000, 2000], limited)
    await trains(swarm, first, 2)
    assert.match(await first.members('round-limit', '0s'), /^exit 2: COMMAND_BAD_OPTION.*round-limit/)
    assert.match(await first.members('round-limit', '5h'), /may train for 60 s/)
    await second.members('round-limit', '3h')
    first.kill()
    first.start()
    await setTimeout(5000)
    for (const { status } of swarm.machines)
      assert.deepEqual(status?.roundLimit, { ms: 10_800_000, isAgreed: true })
    assert.match(formatStatus('', third.status ?? assert.fail()).join('\n'), /^limit .* as agreed$/m)
    await first.members('round-limit', 'auto')
    await swarm.until(() => third.status?.roundLimit?.ms === 60_000, 3000)
  }))

test('a swarm without commitments refuses a vote on the limit', () =>
  play(async (swarm) => {
    const [first] = await gather(swarm, [1000, 1000], () => ({ f: 0 }))
    await trains(swarm, first, 2)
    assert.match(await first.members('round-limit', '1h'), /^exit \d: DAEMON_NO_ROUND_LIMIT/)
  }))

test('a round that lacks a restarted member and a hung one is given up', () =>
  play(async (swarm) => {
    const limited = () => ({ synchrony: { roundLimitMs: 10_000 } })
    const [first, second, restarted] = await gather(swarm, [1000, 1000, 1000, 3_600_000], limited)
    await swarm.until(() => restarted.step === 1)
    await setTimeout(1000)
    restarted.kill()
    restarted.start()
    await swarm.learnTogether([first, second, restarted])
  }))

for (const [f, trainers, evaluators] of [
  [0, 2, 1],
  [1, 4, 2],
] as const)
  test(`with f = ${f}, restarted evaluators cost the trainers no round`, () =>
    play(async (swarm) => {
      const [first] = await gather(swarm, Array(trainers + evaluators).fill(3000), () => ({
        f,
        training: { steps: 6 },
        membership: { evaluators: swarm.machines.slice(trainers).map(({ id }) => id) },
      }))
      await trains(swarm, first, 4)
      for (const evaluator of swarm.machines.slice(trainers)) {
        evaluator.kill()
        evaluator.start()
      }
      await swarm.finish()
      assert.doesNotMatch(first.life.log, /DAEMON_SKIPPED/)
    }))

test('the closing agreement needs no evaluator', () =>
  play(async (swarm) => {
    const [first] = await gather(swarm, Array(6).fill(500), () => ({
      training: { steps: 3 },
      membership: { evaluators: swarm.machines.slice(4).map(({ id }) => id) },
    }))
    await trains(swarm, first, 2)
    for (const evaluator of swarm.machines.slice(4)) evaluator.kill()
    await swarm.finish(swarm.machines.slice(0, 4))
  }))

test('if two members exceed the limit, they and the others are told to raise it', () =>
  play(async (swarm) => {
    const [first, , slow] = await gather(swarm, [1000, 1000, 30_000, 30_000], () => ({
      synchrony: { roundLimitMs: 5000 },
    }))
    await swarm.until(() => first.status?.stalled)
    await setTimeout(2000)
    assert.match(
      first.status?.stallAdvice ?? '',
      /limit of 5 s, .* members round-limit TIME.* members remove /,
    )
    assert.match(slow.life.log, /DAEMON_OVERDUE .* members round-limit TIME/)
  }))

test('an honest site with twenty times the data causes no warning, also in its first round', () =>
  play(async (swarm) => {
    const machines = await gather(swarm, [3000, 3000, 3000, 60_000], (last) => {
      last.size = 2000
      return { training: { steps: 2 } }
    })
    await swarm.finish()
    for (const { life } of machines) assert.doesNotMatch(life.log, /warn +PEER_(SLOW|LONG)/)
  }))

for (const restarted of [
  [3, 3],
  [2, 3],
])
  test(`short restarts of the members ${restarted.join(' and ')} within one round cost no round`, () =>
    play(async (swarm) => {
      const [first] = await gather(swarm, Array(4).fill(30_000), () => ({ training: { steps: 6 } }))
      await trains(swarm, first, 4)
      for (const position of restarted) {
        swarm.at(position).kill()
        await setTimeout(1000)
        swarm.at(position).start()
        await setTimeout(14_000)
      }
      await swarm.finish()
      const { lostSteps = 0, unobservedSteps = 0 } = first.status?.record ?? assert.fail()
      assert.equal(lostSteps + unobservedSteps, 0)
    }))

for (const [n, f] of [
  [4, 1],
  [2, 0],
] as const)
  test(`with f = ${f}, the first round and the end wait for a site that evaluates for long`, () =>
    play(async (swarm) => {
      const machines = await gather(swarm, Array(n).fill(1000), (last) => {
        last.optionsFor = (learner) => ({
          learner: wrapLearner(learner, {
            evaluate: () => setTimeout(45_000).then(() => learner.evaluate()),
          }),
        })
        return {
          f,
          training: { steps: 1 },
          evaluation: { everySteps: 1 },
          limits: { readyTimeoutMs: 10_000, lingerMs: 10_000 },
          ...(f > 0 && { synchrony: { roundLimitMs: 60_000 } }),
        }
      })
      await swarm.finish()
      assert.equal(missedOf(swarm.at(-1), machines[0]), 0)
      for (const { status } of machines) assert.equal(status?.record?.signers.length, n)
    }))

test('the downtime of a site is not reported as slow training', () =>
  play(async (swarm) => {
    const limited = () => ({ synchrony: { roundLimitMs: 600_000 }, limits: { readyTimeoutMs: 5000 } })
    const [first, , , last] = await gather(swarm, Array(4).fill(2000), limited)
    await trains(swarm, last, 1)
    await setTimeout(1000)
    const heal = swarm.partition([last])
    await setTimeout(60_000)
    heal()
    await trains(swarm, first, 3)
    assert.equal(missedOf(last, first), 0)
    for (const { life } of swarm.machines) assert.doesNotMatch(life.log, /PEER_SLOW/)
  }))
