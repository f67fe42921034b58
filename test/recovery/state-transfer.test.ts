/** The model from which members resume without saved rounds, counted in rounds, and what they say about rounds that it lacks. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { conclusionLines } from '../../src/cli/shared/peer-lines.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { plainRounds, roundLengthIn } from '../scenarios/lost-training/round-length.ts'
import { countersOf, countingLearner, encodings, speeds } from '../virtual/counting-learner.ts'
import { watchForLostTraining } from '../virtual/lost-training.ts'
import type { Machine } from '../virtual/machine.ts'
import { returningSwarms } from '../virtual/schedule.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

/** Starts members whose weights all count the rounds exactly, apart from quantisation. */
async function gather(swarm: VirtualSwarm, settings: SwarmInput & { model: number }): Promise<Machine[]> {
  const { createLearner } = swarm
  swarm.createLearner = () => countingLearner(createLearner(), settings.model, () => 0.5)
  const roundLength = roundLengthIn(founding(settings).swarm)
  swarm.observer = watchForLostTraining(swarm, settings.f ?? 1, () => {}, roundLength)
  const machines = await swarm.gather(settings)
  for (const machine of machines) machine.gradientMs = 1_500
  for (const { disk } of machines) disk.savesRounds = false
  return machines
}

const untilTraining = (swarm: VirtualSwarm, round: number) =>
  swarm.until(() => swarm.machines.every(({ life }) => life.gradients.at(-1)?.step === round))

/** The moves with the server optimiser of `init`, far from the run's end. With f = 0 there is no optimiser. */
const withMomentum = roundLengthIn(founding({}).swarm)

/** Returns the number of rounds whose moves add up to the model's counter. */
function roundsIn(model: Float32Array | undefined, roundLength = withMomentum): number {
  let rest = Number(countersOf(model ?? assert.fail())[0])
  for (let rounds = 0; ; rounds++) {
    const move = roundLength(rounds + 2)
    if (!(rest > move / 2)) return rounds
    rest -= move
  }
}

const resumedFrom = ({ life }: Machine) => roundsIn(life.gradients[0]?.model)

const leftAfter = {
  'has lost all files but its key': (files: Map<string, Buffer>) =>
    [...files].filter(([name]) => name === 'identity.key'),
  'returns with an old backup': (files: Map<string, Buffer>) => files,
}

for (const [mishap, filesLeft] of Object.entries(leftAfter))
  test(`with f = 0, a member that ${mishap} trains on from the model of the other one`, () =>
    simulateDaemons(1, async (swarm) => {
      const [stayed, returned] = await gather(swarm, { n: 2, f: 0, model: encodings.quantised })
      assert.ok(stayed && returned)
      await untilTraining(swarm, 3)
      const backup = returned.disk.backUp()
      await untilTraining(swarm, 12)
      returned.kill()
      returned.disk.restore(filesLeft(backup))
      returned.start(stayed.invitation)
      await swarm.until(() => returned.life.gradients.length === 3)
      assert.deepEqual(
        returned.life.gradients.map(({ model }) => roundsIn(model, plainRounds)),
        [11, 12, 13],
      )
    }))

for (const [encoding, model] of Object.entries(encodings))
  test(`after two of four crash with old checkpoints, all train the same newest model (${encoding})`, () =>
    simulateDaemons(1, async (swarm) => {
      const machines = await gather(swarm, { model, saveEverySteps: 100 })
      await untilTraining(swarm, 7)
      for (const machine of machines.slice(2)) machine.kill()
      for (const machine of machines.slice(2)) machine.start()
      await untilTraining(swarm, 8)
      assert.deepEqual(machines.slice(2).map(resumedFrom), [6, 6])
      const [first, ...others] = machines.map(({ life }) => life.gradients.at(-1)?.model)
      for (const other of others) assert.deepEqual(other, first)
      assert.equal(roundsIn(first), 7)
    }))

test('after three of four crash with old checkpoints, the fourth does not train on from its own model', async () => {
  const keptRounds: number[] = []
  for (const seed of [1, 2, 3, 4])
    await simulateDaemons(seed, async (swarm) => {
      const machines = await gather(swarm, { model: encodings.exact, saveEverySteps: 2 })
      await untilTraining(swarm, 4)
      for (const machine of machines.slice(1)) machine.kill()
      for (const machine of machines.slice(1)) machine.start()
      await untilTraining(swarm, 5)
      const [first, ...others] = machines.map(({ life }) => life.gradients.at(-1)?.model)
      for (const other of others) assert.deepEqual(other, first)
      // Members that get the updates of round 3 again can estimate its model.
      keptRounds.push(roundsIn(first))
      for (const { life } of machines)
        assert.equal(life.log.includes('DAEMON_ROUNDS_LOST'), roundsIn(first) < 4)
    })
  assert.ok(Math.min(...keptRounds) < 4, 'no seed makes the fourth member give up its model')
})

test('a transferred model survives a power cut of all, although no checkpoint has been due since', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, { model: encodings.exact, saveEverySteps: 100 })
    await untilTraining(swarm, 7)
    for (const machine of machines.slice(2)) machine.kill()
    for (const machine of machines.slice(2)) machine.start()
    await untilTraining(swarm, 9)
    for (const machine of machines) machine.cutPower()
    for (const machine of machines) machine.start()
    await swarm.until(() => machines.every(({ life }) => life.gradients.length > 0))
    assert.ok(
      machines.every((machine) => resumedFrom(machine) >= 6),
      `${machines.map(resumedFrom)}`,
    )
  }))

test('the round after a restart of all moves slow weights no more coarsely than any other round', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, { model: encodings.quantised, evaluation: { everySteps: 1 } })
    await untilTraining(swarm, 15)
    for (const machine of machines) machine.cutPower()
    for (const machine of machines) machine.start()
    await untilTraining(swarm, 18)
    const [before = [], after = []] = swarm.at(0).life.gradients.map(({ model }) => countersOf(model))
    // With 4 bits, half a scale is 1/14 of the fastest weight's move.
    for (const [kind, speed] of speeds.entries())
      assert.ok(
        Math.abs((Number(after[kind]) - Number(before[kind])) / withMomentum(18) - speed) <= 1 / 14,
        `${before}; ${after}`,
      )
  }))

test('a member that restarts alone gets the very model of the others, and its first update counts', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, { model: encodings.quantised, saveEverySteps: 100 })
    const [stayed, returned] = [swarm.at(0), swarm.at(3)]
    await untilTraining(swarm, 11)
    returned.kill()
    returned.start()
    await swarm.until(() => returned.life.gradients.length === 2)
    await untilTraining(swarm, returned.life.gradients[1]?.step ?? 0)
    for (const { step, model } of returned.life.gradients)
      assert.deepEqual(model, stayed.life.gradients.find((one) => one.step === step)?.model)
    assert.match(stayed.life.log, new RegExp(`step complete step=${returned.life.gradients[0]?.step}\n`))
    for (const { life } of machines) assert.doesNotMatch(life.log, /DAEMON_ROUNDS_LOST/)
  }))

test('the log, the record and the last line count the rounds that a power cut of all has cost', () =>
  simulateDaemons(1, async (swarm) => {
    const settings = { model: encodings.exact, saveEverySteps: 4, training: { steps: 11 } }
    // The optimiser's rate falls in the last rounds, so the final weights would not count them.
    const machines = await gather(swarm, { ...settings, agreement: { serverOptimiser: 'none' } })
    await untilTraining(swarm, 7)
    // The journal is written a second after each round.
    await swarm.until(() =>
      machines.every(({ disk }) =>
        `${disk.backUp().get('journal.json')}`.replace(/\s/g, '').includes('"watched":[[1,6]]'),
      ),
    )
    for (const machine of machines) machine.kill()
    for (const machine of machines) machine.start()
    await swarm.finish()
    const completed = roundsIn(await swarm.at(0).life.learner.parameters(), plainRounds)
    for (const { life, status = assert.fail() } of machines) {
      assert.match(life.log, /DAEMON_ROUNDS_LOST.* 2 rounds \(5 to 6\).* round 4\b/)
      assert.deepEqual([status.record?.lostSteps, status.record?.unobservedSteps], [2, undefined])
      const [done = ''] = conclusionLines({ ...status, seconds: 1, stepMs: [] })
      assert.match(done, new RegExp(`^done +${completed} rounds, .*, 2 more rounds lost in a restart$`))
    }
    assert.equal(completed, 9)
  }))

test('a vote to end right after a loss leaves the loss in the record', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, { model: encodings.exact, saveEverySteps: 4 })
    await untilTraining(swarm, 7)
    for (const machine of machines) machine.kill()
    for (const machine of machines) machine.start()
    await swarm.until(() => machines.every(({ life }) => life.gradients.length === 1))
    for (const machine of machines) await machine.members('end')
    await swarm.finish()
    for (const { status } of machines) {
      const { lostSteps = 0, unobservedSteps = 0 } = status?.record ?? assert.fail()
      assert.ok(lostSteps > 0)
      assert.equal(lostSteps + unobservedSteps, 2)
    }
  }))

test('under a protocol with a server, only the server says how many rounds a restart has cost', () =>
  simulateDaemons(1, async (swarm) => {
    const settings = { ...returningSwarms.aggregathor, saveEverySteps: 10, training: { steps: 20 } }
    const [server = assert.fail(), ...workers] = await swarm.gather(settings)
    for (const machine of workers) machine.gradientMs = 1_500
    await swarm.until(() => workers.every(({ step }) => step === 14))
    for (const machine of swarm.machines) machine.kill()
    for (const machine of swarm.machines) machine.start()
    await swarm.finish([server])
    assert.match(server.life.log, /DAEMON_ROUNDS_LOST.* 6 rounds \(11 to 16\)/)
    for (const { life } of workers) assert.doesNotMatch(life.log, /DAEMON_ROUNDS_LOST/)
    const { lostSteps = 0, unobservedSteps = 0 } = server.status?.record ?? assert.fail()
    assert.ok(lostSteps > 0)
    assert.equal(lostSteps + unobservedSteps, 6)
  }))

/** Kills `machines`, deletes all their files but the key, and lets them join through `inviter`. */
function loseFiles(machines: readonly Machine[], inviter: Machine): void {
  for (const machine of machines) {
    machine.kill()
    machine.disk.restore(leftAfter['has lost all files but its key'](machine.disk.backUp()))
    machine.start(inviter.invitation)
  }
}

test('the record keeps a loss although three of four members lose their journals afterwards', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, {
      model: encodings.exact,
      saveEverySteps: 4,
      training: { steps: 24 },
    })
    await untilTraining(swarm, 7)
    for (const machine of machines) machine.kill()
    for (const machine of machines) machine.start()
    await swarm.learnTogether(machines)
    for (const machine of machines.slice(1)) {
      loseFiles([machine], swarm.at(0))
      await swarm.until(() => machine.life.gradients.length > 1)
    }
    await swarm.finish()
    for (const { disk } of machines)
      assert.deepEqual(JSON.parse(`${disk.backUp().get('journal.json')}`).lacking, [[5, 6]])
  }))

for (const isRunning of [true, false])
  test(`all are told if the only holder of the model is outvoted (${isRunning ? 'it runs' : 'it restarts'})`, () =>
    simulateDaemons(1, async (swarm) => {
      const [holder = assert.fail(), ...others] = await gather(swarm, { model: encodings.exact })
      await untilTraining(swarm, 7)
      const copy = () => holder.disk.backUp().get('medoid-replaced-6.safetensors')
      if (!isRunning) {
        for (const machine of swarm.machines) machine.kill()
        holder.start()
      }
      loseFiles(others, holder)
      await swarm.until(() => others.every(({ life }) => life.gradients.length > 0))
      for (const { life } of isRunning ? swarm.machines : others) {
        await swarm.until(() => life.log.includes('DAEMON_NEWER_MODEL_UNUSED'), 1_000)
        assert.match(life.log, new RegExp(`${holder.id} says .* round 6, .* from the initial model`))
        if (isRunning) assert.match(life.log, /DAEMON_ROUNDS_LOST.* rounds \(1 to /)
      }
      await swarm.until(() => {
        // More than f members have lost their files, so they may sign their first rounds a second time.
        const others = swarm.violations.filter((violation) => !violation.startsWith('equivocation'))
        swarm.violations.splice(0, swarm.violations.length, ...others)
        return copy() !== undefined
      }, 30_000)
      assert.match(`${copy()?.toString('latin1')}`, /"step":"6"/)
    }))

test('members say so if they must choose between two models, and keep the checkpoint of the other one', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, { n: 2, f: 0, model: encodings.exact, saveEverySteps: 2 })
    await untilTraining(swarm, 5)
    for (const machine of machines) machine.kill()
    // A checkpoint of 0.6.0 has no checksum that could show the damage.
    const files = swarm.at(0).disk.backUp()
    const text = files.get('checkpoint.safetensors')?.toString('latin1') ?? assert.fail()
    const unchecked = text.replace(/,"gmac":"\w+"/, (field) => ' '.repeat(field.length))
    files.set('checkpoint.safetensors', Buffer.from(unchecked, 'latin1').fill(0, text.length - 4))
    swarm.at(0).disk.restore(files)
    const lastValues = ({ disk }: Machine, name: string) => disk.backUp().get(name)?.subarray(-64)
    const stored = machines.map((machine) => lastValues(machine, 'checkpoint.safetensors'))
    swarm.observer = watchForLostTraining(swarm, 1, () => {})

    for (const machine of machines) machine.start()
    await swarm.until(() => machines.every(({ life }) => life.gradients.length > 0))
    const loser = machines.findIndex(({ disk }) => disk.backUp().has('medoid-replaced-4.safetensors'))
    assert.notEqual(loser, -1)
    assert.deepEqual(lastValues(swarm.at(loser), 'medoid-replaced-4.safetensors'), stored[loser])
    assert.match(swarm.at(loser).life.log, /DAEMON_MODELS_DISAGREE.* round 4.* kept as /)
  }))
