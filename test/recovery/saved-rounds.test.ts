/** Restarts beyond the oracle: late returns, damage, full disks, short rounds, and a scheduler's warning. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Machine } from '../virtual/machine.ts'
import { systemError } from '../virtual/process.ts'
import { simulateDaemons } from '../virtual/swarm.ts'
import { play, type Stage } from './oracle/oracle.ts'
import { watchMessages } from './oracle/points.ts'

const four = { sites: 4, victims: [], isQuantised: true }

const savedFiles = ({ disk }: Machine) =>
  [...disk.backUp().keys()].filter((name) => name.startsWith('medoid-round'))

/** Calls `act` some time after `site` has first begun round 2. Returns the rounds that each site begins. */
function inRoundTwo(
  stage: Stage,
  site: number,
  afterMs: number,
  act: (machine: Machine) => void,
): number[][] {
  const begun = stage.swarm.machines.map((): number[] => [])
  stage.onTraining = (one, round) => {
    if (one === site && round === 2 && !begun[site]?.includes(2))
      void setTimeout(afterMs).then(() => act(stage.swarm.at(site)))
    begun[one]?.push(round)
  }
  return begun
}

test('a restarted member reveals its stored update only after the closings, and leaves no saved round', async () => {
  const events: string[] = []
  let machines: Machine[] = []
  await play(four, (stage) => {
    machines = stage.swarm.machines
    inRoundTwo(stage, 0, 400, (machine) => machine.kill())
    for (const machine of machines)
      stage.patches.use(watchMessages(machine, (point) => events.push(`${machine.name} ${point}`)))
  })
  const watched = /^(m0 before 2\/gradient\/(commit|update)|m2 before 2\/gradient\/commit)/
  assert.deepEqual(
    events
      .filter((event) => watched.test(event))
      .map((event) => event.replace(/before 2.gradient.|\/0/g, '')),
    ['m0 commit', 'm0 commit', 'm2 commit', 'm0 update'],
  )
  assert.deepEqual(machines.flatMap(savedFiles), [])
})

for (const [when, afterMs] of [
  ['in its training', 100],
  ['after its commitment', 900],
] as const)
  test(`a member that dies ${when} and misses two rounds lets no further one pass`, async () => {
    const { missing } = await play({ ...four, rounds: 4, slowestMs: 8_000 }, (stage) => {
      const begun = inRoundTwo(stage, 1, afterMs, (machine) => machine.kill())
      const hasCommitted = () => stage.swarm.at(0).step >= 4
      stage.isHeld = () => !begun[2]?.includes(4) || !hasCommitted()
    })
    assert.deepEqual(
      [...missing],
      [
        [2, [1]],
        [3, [1]],
      ],
    )
  })

test('a member whose stored update is damaged says so, and skips only that round', async () => {
  let victim: Machine | undefined
  const { missing } = await play({ ...four, rounds: 4 }, (stage) =>
    inRoundTwo(stage, 1, 900, (machine) => {
      victim = machine
      machine.kill()
      const [files, name] = [machine.disk.backUp(), 'medoid-round-2-gradient-update-0.bin']
      const sound = files.get(name) ?? assert.fail('no update is stored')
      machine.disk.restore(files.set(name, Buffer.from(sound.with(100, Number(sound[100]) ^ 1))))
    }),
  )
  assert.match(`${victim?.life.log}`, /DAEMON_ROUND_NOT_RESUMED \S+medoid-round-2-gradient-update-0.bin/)
  assert.deepEqual([...missing], [[2, [1]]])
})

test('a member that cannot store its update sends it, warns once, and skips that round after a crash', async () => {
  let victim: Machine | undefined
  let begun: number[][] = []
  await play({ ...four, rounds: 4 }, (stage) => {
    victim = stage.swarm.at(1)
    victim.disk.beforeOperation = (operation, name) => {
      if (operation === 'write' && name.includes('update')) throw systemError('ENOSPC', name)
    }
    begun = inRoundTwo(stage, 1, 900, (machine) => machine.kill())
  })
  assert.equal(victim?.lives[0]?.log.match(/DAEMON_ROUND_NOT_SAVED/g)?.length, 1)
  assert.deepEqual(begun[1], [1, 2, 3, 4])
})

test('short rounds are not saved, but one that becomes long is', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ n: 2, f: 0, saveEverySteps: 2 })
    const [fast, slow] = [swarm.at(0), swarm.at(1)]
    await swarm.until(() => fast.step >= 6)
    assert.deepEqual(savedFiles(fast), [])
    slow.gradientMs = 3_000
    await setTimeout(1_000)
    const { step } = fast
    fast.kill()
    fast.start()
    await swarm.until(() => fast.life.gradients.length > 0)
    assert.equal(slow.life.signed.filter((tag) => tag.step === step).length, 1)
    assert.doesNotMatch(slow.life.log + fast.life.log, /SKIPPED|ROUNDS_LOST/)
  }))

test('the others do not close a round while the script of a member that has committed loads', async () => {
  const { missing } = await play({ sites: 4, victims: [1], scriptStartMs: 25_000 }, (stage) =>
    inRoundTwo(stage, 1, 900, (machine) => machine.kill()),
  )
  assert.deepEqual([...missing], [])
})

test('a restarted member whose script fails or never joins costs the others one wait', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ n: 4, f: 1, synchrony: { roundLimitMs: 5_000 } })
    const [other, victim] = [swarm.at(0), swarm.at(1)]
    const restartWith = (learnerFor: () => Promise<never>) => {
      victim.kill()
      victim.optionsFor = () => ({ learnerFor })
      victim.start()
    }
    const threeRoundsWithin = (ms: number) => {
      const { step } = other
      return swarm.until(() => other.step >= step + 3, ms)
    }
    await swarm.until(() => other.step >= 2)
    restartWith(() => setTimeout(3_000).then(() => Promise.reject(new Error('out of memory'))))
    await swarm.until(() => victim.life.outcome)
    // A member that is only disconnected would be awaited for 8 s.
    await threeRoundsWithin(4_000)

    restartWith(() => new Promise(() => {}))
    await swarm.until(
      () => other.status?.wait?.why === 'commitments' && victim.life.log.includes('still not joined'),
    )
    // Each round could otherwise take 25 s.
    await threeRoundsWithin(15_000)
  }))
