/** What a site downloads when it returns to a swarm whose members exchange models in every round. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { ServedModels } from '../../src/daemon/recovery/served-models.ts'
import { quantisedBytes } from '../../src/gar/kernels/quantisation.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { newSwarm, withFlagDefaults } from '../../src/settings/init/new-swarm.ts'
import type { Machine } from '../virtual/machine.ts'
import { currentProcess } from '../virtual/process.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const members = 5
const dimension = 65_536
const modelBytes = 4 * dimension
const trainingMs = 8_000
/** 1 Mbit/s, at which the model takes 2 s. */
const bytesPerMs = 125
/** One copy, and the bytes of frames and announcements. */
const maxCopies = 1.2

/**
 * Starts five sites under `init --learn mda`, and returns when one of them begins round 3.
 *
 * @param scale multiplies the size of the model and the speed of the links
 */
async function reachRound3(swarm: VirtualSwarm, changes: readonly string[] = [], scale = 1) {
  const set = [`model=${scale * dimension}`, 'training.steps=20', 'limits.inlineBytes=1024', ...changes]
  const resolved = newSwarm(withFlagDefaults(set, { learn: 'mda', script: true }))
  swarm.createLearner = () =>
    quadraticLearner({
      center: Float32Array.from({ length: scale * dimension }, (_, k) => Math.sin(k)),
      noise: { deviation: 0.1, seed: swarm.random.below(2 ** 30), member: 0 },
      schedule: { kind: 'constant', rate: 0.1 },
    })
  for (let i = 0; i < members; i++) {
    const machine = await swarm.add()
    machine.gradientMs = trainingMs
    machine.start(i === 0 ? { kind: 'found', swarm: resolved } : swarm.at(0).invitation)
    await setTimeout(100)
  }
  swarm.network.bytesPerMs = scale * bytesPerMs
  swarm.network.limitsDownloads = true

  // After a restart, the site with the smallest id dials all others at once.
  const [away = assert.fail(), witness = assert.fail(), slow = assert.fail()] = swarm.machines.toSorted(
    (a, b) => (a.id < b.id ? -1 : 1),
  )
  await swarm.until(() => roundOf(away) === 3)
  return { witness, away, slow }
}

const roundOf = ({ life }: Machine) => life.gradients.at(-1)?.step ?? 0

/** Restarts `site`. Returns the copies of the model that it has received beside the gradients, once it has completed a round. */
async function measureReturn(swarm: VirtualSwarm, site: Machine): Promise<number> {
  let received = 0
  swarm.network.onBulk = (_, to, bytes) => {
    if (to === site) received += bytes
  }
  site.start()
  await swarm.until(() => site.life.gradients.length === 2, 600_000)
  return (received - (members - 1) * quantisedBytes(dimension, 4)) / modelBytes
}

function assertSameModel(site: Machine, other: Machine): void {
  const { step, model } = site.life.gradients[0] ?? assert.fail()
  const theirs = other.life.gradients.find((gradient) => gradient.step === step)?.model
  assert.ok(
    model.every((value, k) => value === theirs?.[k]),
    `${site.name} trains round ${step} from another model`,
  )
}

const hasSigned = ({ life }: Machine, step: number, phase: string) =>
  life.signed.some((tag) => tag.step === step && tag.phase === phase)

interface Absence {
  /** @default the site is killed as it begins round 3 */
  readonly begins?: (away: Machine) => boolean
  readonly ends: (witness: Machine) => boolean
  /** The round in which the site trains again. */
  readonly round: number
}

const absences: Readonly<Record<string, Absence>> = {
  'at once, after it has signed a gradient': {
    begins: (away) => hasSigned(away, 3, 'gradient'),
    ends: () => true,
    round: 4,
  },
  'in the next round': { ends: (witness) => roundOf(witness) === 4, round: 4 },
  'after two rounds': { ends: (witness) => roundOf(witness) === 5, round: 5 },
}

for (const [when, { begins = () => true, ends, round }] of Object.entries(absences))
  test(`a site that returns ${when} downloads the model once`, () =>
    simulateDaemons(1, async (swarm) => {
      const { witness, away } = await reachRound3(swarm)
      await swarm.until(() => begins(away))
      away.kill()
      await swarm.until(() => ends(witness))

      const copies = await measureReturn(swarm, away)
      assert.ok(copies <= maxCopies, `${copies} copies`)
      assert.equal(away.life.gradients[0]?.step, round)
      assertSameModel(away, witness)
    }))

test('a site that returns in a closed round lets it pass, although it has downloaded none of its models', () =>
  simulateDaemons(1, async (swarm) => {
    const { witness, away, slow } = await reachRound3(swarm, ['synchrony.roundLimitMs=60000'])
    const { learner } = slow.life
    const { apply } = learner
    // The others wait for this site's model, so round 3 stays open.
    learner.apply = (direction, step) => setTimeout(step === 3 ? 3_000 : 0).then(() => apply(direction, step))
    away.kill()
    await swarm.until(() => hasSigned(witness, 3, 'model'))
    // On a slow link, the site could decide before the announcements have arrived.
    swarm.network.bytesPerMs = Number.POSITIVE_INFINITY

    const copies = await measureReturn(swarm, away)
    assert.equal(away.life.gradients[0]?.step, 4)
    assert.ok(copies <= maxCopies, `${copies} copies`)
  }))

test('a site that returns after the last round downloads the final model at most twice', () =>
  simulateDaemons(1, async (swarm) => {
    // At 20 Mbit/s, a model of 2 MB takes long enough for the site to ask further members.
    const scale = 8
    const { witness, away } = await reachRound3(swarm, ['training.steps=4'], scale)
    swarm.network.bytesPerMs = 20 * bytesPerMs
    await swarm.until(() => roundOf(away) === 4, 600_000)
    away.kill()
    await swarm.until(() => hasSigned(witness, 4, 'model'), 600_000)

    let received = 0
    swarm.network.onBulk = (_, to, bytes) => {
      if (to === away) received += bytes
    }
    away.start()
    await swarm.until(() => swarm.machines.every(({ life }) => life.outcome !== undefined), 600_000)
    const copies = received / (scale * modelBytes)
    // The state transfer begins before the site knows that the mesh brings the same model.
    assert.ok(copies >= 1 && copies <= 1 + maxCopies, `${copies} copies`)
  }))

test('a member that attests the model, but does not send it, cannot keep a site from returning', (t) =>
  simulateDaemons(1, async (swarm) => {
    const { witness, away } = await reachRound3(swarm)
    away.kill()
    await swarm.until(() => roundOf(witness) === 4)
    const { read } = ServedModels.prototype
    let staller: Machine | undefined
    t.mock.method(
      ServedModels.prototype,
      'read',
      function* (this: ServedModels, ...request: Parameters<typeof read>) {
        const server = currentProcess()?.host as Machine
        staller ??= server
        for (const piece of read.apply(this, request)) {
          yield piece
          if (server === staller) return
        }
      },
    )
    const copies = await measureReturn(swarm, away)
    assert.ok(staller)
    assert.ok(copies <= maxCopies, `${copies} copies`)
    assertSameModel(away, witness)
  }))
