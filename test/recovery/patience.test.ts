/** Whole daemons wait for a large site, vote on their patience, and count its steps. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { formatStatus } from '../../src/cli/swarm/status.ts'
import { delayBudgetMs } from '../../src/messaging/deadlines/adaptive-deadline.ts'
import { maxStretch } from '../../src/messaging/deadlines/patience.ts'
import { viewSwarm } from '../../src/results/dashboard/swarm-view.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>) => simulateDaemons(1, scenario)

const bySizeOnly = { synchrony: { waitForSlow: false } }
/** round-waiting.test.ts has the same accidents with commitments. */
const plain = { agreement: { commitReveal: false } }

/** Starts a member for each pair of a size and the time of its round. */
async function gather(
  swarm: VirtualSwarm,
  sites: readonly (readonly [number, number])[],
  steps: number,
  more: SwarmInput = {},
) {
  const settings = { n: sites.length, training: { steps }, ...more }
  for (const [i, [size, ms]] of sites.entries()) {
    const machine = await swarm.add()
    machine.gradientMs = ms
    machine.size = size
    machine.start(i === 0 ? founding(settings) : swarm.at(0).invitation)
    await setTimeout(100)
  }
  return swarm.machines as [Machine, Machine, Machine, Machine]
}

const rowOf = (member: Machine, observer: Machine) =>
  observer.status?.members.find(({ peer }) => peer === member.id) ?? assert.fail()

const proportional = (largestMs: number) =>
  [10_000, 1000, 600, 100].map((size) => [size, (size * largestMs) / 10_000] as const)

test('all wait for the largest site, say so, and count every step of every member', () =>
  play(async (swarm) => {
    const [roundMs, steps] = shortOrFull<readonly [number, number]>([60_000, 2], [7_200_000, 1])
    const [large, ...others] = await gather(swarm, proportional(roundMs), steps)
    await setTimeout(roundMs / 2)
    for (const { status = assert.fail() } of others) {
      assert.deepEqual([status.waitingFor, status.stalled], [[large.id], false])
      assert.match(formatStatus('', status).join('\n'), /waiting for …\w{6} \(still working; up to \d/)
      assert.match(viewSwarm([{ name: 'me', status }])?.waiting ?? '', /^…\w{6} still training$/)
    }
    await swarm.finish(swarm.machines, 2 * roundMs)
    for (const { status, life } of swarm.machines) {
      const counts = status?.members.map(({ missed, history }) => [missed, history?.recent])
      assert.deepEqual(counts, Array(4).fill([0, 'c'.repeat(steps)]))
      assert.doesNotMatch(life.log, / warn /)
    }
  }))

test('without commitments, a silent attacker that claims a huge size delays a round by at most the proven time, and causes a warning', () =>
  play(async (swarm) => {
    await swarm.gather({ ...bySizeOnly, ...plain }, 'silent')
    const [honest, attacker] = [swarm.at(0), swarm.at(-1)]
    attacker.size = 4e9
    for (const machine of swarm.machines) machine.gradientMs = 500
    await swarm.until(() => honest.step === 2)
    const [first = 0, second = 0] = honest.life.gradients.map(({ atMs }) => atMs)
    const roundMs = second - first
    // The others' time includes their later start and their messages. The usual deadline is four times that plus the budget.
    const starts = swarm.machines.slice(0, -1).map(({ life }) => life.gradients[0]?.atMs ?? 0)
    const othersMs = Math.max(...starts) - first + 600
    assert.ok(
      roundMs > maxStretch * 500 && roundMs < (maxStretch + 4) * othersMs + delayBudgetMs,
      `${roundMs}`,
    )
    assert.match(honest.life.log, new RegExp(`warn +PEER_LONG_WAIT .*${attacker.id}`))
    for (const { life } of swarm.machines) assert.doesNotMatch(life.log, /DAEMON_STALLED|is paused/)
  }))

test('a restart of another member does not end the wait for the largest site', () =>
  play(async (swarm) => {
    const [large, small, , restarted] = await gather(swarm, proportional(100_000), 6)
    await swarm.until(() => restarted.step === 1)
    restarted.kill()
    restarted.start()
    await swarm.until(() => small.status?.step === 2, 250_000)
    assert.equal(rowOf(large, small).history?.recent, 'cc')
    assert.doesNotMatch(small.life.log, /DAEMON_SKIPPED|DAEMON_STALLED/)
  }))

test('without commitments, after a power cut at the largest site, the others go on within the usual deadline', () =>
  play(async (swarm) => {
    const [large, small] = await gather(swarm, proportional(20_000), 6, plain)
    await swarm.until(() => small.step === 2)
    large.cutPower()
    await swarm.until(() => small.status?.step === 2, 10_000 + 4 * 2000)
    assert.equal(rowOf(large, small).missed, 1)
  }))

test('without commitments, the length of an outage does not multiply the wait for a large site that hangs', () =>
  play(async (swarm) => {
    const [large, small, , away] = await gather(
      swarm,
      [300, 100, 100, 100].map((size) => [size, 1000]),
      6,
      plain,
    )
    await swarm.until(() => large.life.gradients.length === 2)
    large.gradientMs = 3_600_000
    await swarm.until(() => away.life.gradients.length === 3)
    const heal = swarm.partition([away])
    await setTimeout(60_000)
    assert.deepEqual([small.status?.step, small.status?.stalled], [2, true])
    heal()
    // Its size explains eight times the others' time, which is a second and not a minute.
    await swarm.until(() => small.status?.step === 3, 60_000)
  }))

test('two votes make four members wait for a slow one, a vote survives a restart, and all name the missed steps', () =>
  play(async (swarm) => {
    const sites = [30_000, 1000, 1000, 1000].map((ms) => [100, ms] as const)
    const [slow, first, second, third] = await gather(swarm, sites, 100_000, bySizeOnly)
    await swarm.until(() => first.step >= 3)
    assert.match(await first.members('patience', '1min'), /want 60 s or more: 1; run the same command/)
    assert.match(await first.members('patience', '8d'), /^exit 2: COMMAND_BAD_OPTION.*at most 7d/)
    const before = first.step
    await swarm.until(() => first.step > before + 4, 25_000)
    assert.equal(third.status?.patience, undefined)

    assert.match(await second.members('patience', '2h'), /by vote at least 60 s more/)
    await swarm.until(() => rowOf(slow, third).history?.recent.endsWith('cc'))
    const { missed } = rowOf(slow, third)
    assert.equal(missed, (third.status?.step ?? 0) - 2)
    for (const observer of swarm.machines) assert.equal(rowOf(slow, observer).missed, missed, observer.name)

    first.kill()
    first.start()
    await setTimeout(5000)
    for (const { status } of swarm.machines) assert.deepEqual(status?.patience, { leastMs: 60_000 })
    await first.members('patience', 'auto')
    await swarm.until(() => third.status?.patience === undefined, 3000)
  }))

/** Starts four members of equal size. The third is slow, and the last one answers as early as the first two. */
async function gatherWithSlow(
  swarm: VirtualSwarm,
  waitForSlow: boolean,
  { attack = 'delay:ms=0', commitReveal = true } = {},
) {
  const gathered = swarm.gather(
    { training: { steps: 5 }, agreement: { commitReveal }, synchrony: { waitForSlow } },
    attack,
  )
  for (let i = 0; i < 4; i++) {
    await swarm.until(() => swarm.machines.length > i)
    swarm.at(i).gradientMs = i === 2 ? 18_000 : 1000
    swarm.at(i).size = 100
  }
  return (await gathered) as [Machine, Machine, Machine, Machine]
}

test('with waitForSlow, an attacker that answers early does not shut out a slow site', async () => {
  for (const waitForSlow of [false, true])
    await play(async (swarm) => {
      const [fast, , slow] = await gatherWithSlow(swarm, waitForSlow)
      await swarm.until(() => fast.status?.step === 4)
      assert.equal(rowOf(slow, fast).missed === 0, waitForSlow)
      if (waitForSlow) assert.match(fast.life.log, new RegExp(`warn +PEER_SLOW_MEMBER .*${slow.id}`))
    })
})

test('without commitments, a slow site that hangs costs four of its rounds, and one without power less', async () => {
  for (const [hangs, limitMs] of [
    [true, 5 * 18_000],
    [false, 15_000],
  ] as const)
    await play(async (swarm) => {
      const [fast, , slow] = await gatherWithSlow(swarm, true, plain.agreement)
      await swarm.until(() => slow.life.gradients.length === 2)
      if (hangs) slow.gradientMs = 3_600_000
      await swarm.until(() => fast.status?.step === 2)
      if (!hangs) slow.cutPower()
      await swarm.until(() => (fast.status?.step ?? 0) >= 4, limitMs + 5000)
    })
})

test('with waitForSlow, the attack silent holds up no round longer than the slow site does', () =>
  play(async (swarm) => {
    const [fast] = await gatherWithSlow(swarm, true, { attack: 'silent' })
    await swarm.until(() => fast.status?.step === 1, 90_000)
  }))
