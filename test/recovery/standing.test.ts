/** What a fault costs a member (src/messaging/standing.ts). Whole daemons and the simulator must give the same answer. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { decodeVector, encodeVector } from '../../src/attack/intercept.ts'
import { ownAdversary } from '../../src/attack/own-attack.ts'
import type { Attack } from '../../src/attack/parse-attack.ts'
import { runSimulatedSwarm } from '../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../src/lab/runs/simulation-options.ts'
import { maxEarlyMessages } from '../../src/messaging/early-messages.ts'
import { wrapLearner } from '../../src/model/learner.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { newSwarm, withFlagDefaults } from '../../src/settings/init/new-swarm.ts'
import type { ResolvedSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import { simulateDaemons } from '../virtual/swarm.ts'

const [dimension, steps] = [8, 12]
const set = [`model=${dimension}`, `training.steps=${steps}`, 'n=5']
const underLearn = newSwarm(withFlagDefaults(set, { learn: 'mda', script: true }))
const underDefault = newSwarm(withFlagDefaults(set, { script: true }))

const learnerOf = (site: number) =>
  quadraticLearner({
    center: Float32Array.from({ length: dimension }, (_, k) => Math.sin(site + k)),
    schedule: { kind: 'constant', rate: 0.1 },
  })

/** Returns, for each honest daemon, why the last member has missed rounds. That member is the slowest. */
async function missesAtDaemons(
  resolved: ResolvedSwarm,
  kind: Attack,
  isSlowAfter = (_peer: string, _step: number | undefined) => false,
): Promise<unknown[]> {
  let misses: unknown[] = []
  await simulateDaemons(1, async (swarm) => {
    for (let site = 0; site < 5; site++) {
      const machine = await swarm.add()
      swarm.createLearner = () => learnerOf(site)
      machine.isHostile = site === 4
      machine.gradientMs = machine.isHostile ? 3_000 : 2_000
      machine.optionsFor = (learner) => {
        if (machine.isHostile) return { learner, attack: { kind, colluders: [] } }
        const load: typeof learner.load = async (...model) => {
          if (isSlowAfter(machine.id, machine.life.gradients.at(-1)?.step)) await setTimeout(7_000)
          return learner.load(...model)
        }
        return { learner: wrapLearner(learner, { load }) }
      }
      machine.start(site === 0 ? { kind: 'found', swarm: resolved } : swarm.at(0).invitation)
      await setTimeout(100)
    }
    await swarm.until(() => swarm.honest.every(({ step }) => step >= steps), 600_000)
    misses = swarm.honest.map(
      ({ status }) => status?.members.find(({ peer }) => peer === swarm.at(4).id)?.missedBy ?? {},
    )
  })
  return misses
}

/** Returns, for each honest simulated member, the rounds that went without the last member. */
async function missesInSimulator(
  resolved: ResolvedSwarm,
  attack: Attack,
  workMs = [700, 700, 700, 700, 1_000],
): Promise<number[][]> {
  const misses: number[][] = [[], [], [], []]
  await runSimulatedSwarm({
    ...simulationOptions(resolved),
    learner: learnerOf,
    workMs: (site) => () => workMs[site] ?? 0,
    attacks: new Map([[4, attack]]),
    onStep(site, { step, gradient, model }) {
      if ((gradient ?? model)?.missing.includes('p004')) misses[site]?.push(step)
    },
  })
  return misses
}

/** Sends two members 8 bytes in round 1, under a model's tag that the protocol accepts but does not use. Otherwise it is honest. */
const malformedToTwo = ownAdversary('malformed', async ({ honest, intents, clock }) => {
  for await (const { tag, attacker, follow } of intents()) {
    const isVector = tag.kind === 'update' || (tag.kind === 'value' && tag.phase === 'model')
    if (isVector && tag.step === 1) {
      const unused = { step: 1, phase: 'model', kind: 'value', round: tag.kind === 'value' ? 7 : 0 }
      await attacker.publish(unused, new Uint8Array(8), { to: honest.slice(0, 2) })
      await clock.sleep(300)
    }
    await follow()
  }
})

/** Sends two versions of its vector of round 2, as a restored backup might. */
const equivocatesOnce = (phase: string) =>
  ownAdversary('once', async ({ honest, intents, clock }) => {
    for await (const { tag, payload, attacker, follow } of intents()) {
      if (tag.phase !== phase || tag.step !== 2) await follow()
      else {
        await attacker.publish(tag, payload, { to: honest.slice(0, 2) })
        await clock.sleep(300)
        const other = encodeVector(decodeVector(payload).map((x) => 0.9 * x))
        await attacker.publish(tag, other, { to: honest.slice(2) })
      }
    }
  })

const unbounded = newSwarm(
  withFlagDefaults([...set, 'agreement.boundedTraffic=false'], { learn: 'mda', script: true }),
)

for (const [name, resolved] of Object.entries({
  'the default protocol': underDefault,
  'LEARN without boundedTraffic': unbounded,
}))
  test(`under ${name}, a malformed message is not relayed, and so changes nobody's wait`, async () => {
    assert.deepEqual(await missesAtDaemons(resolved, malformedToTwo), Array(4).fill({}))
    assert.deepEqual(await missesInSimulator(resolved, malformedToTwo), Array(4).fill([]))
  })

test('under LEARN, a malformed message to two members costs its sender the same rounds at all four', async () => {
  assert.deepEqual(await missesAtDaemons(underLearn, malformedToTwo), Array(4).fill({ invalid: 3 }))
  assert.deepEqual(await missesInSimulator(underLearn, malformedToTwo), Array(4).fill([2, 3, 4]))
})

for (const phase of ['gradient', 'model'])
  test(`a slower member that sends two ${phase}s in round 2 misses the rounds up to 4, and no later one`, async () => {
    const attack = equivocatesOnce(phase)
    assert.deepEqual(await missesAtDaemons(underLearn, attack), Array(4).fill({ invalid: 2 }))
    assert.deepEqual(await missesInSimulator(underLearn, attack), Array(4).fill([3, 4]))
  })

/**
 * In round 3, shows two members a proof for round 8. They relay it when they enter round 4, which is too early for the
 * other two. Meanwhile it floods those, so that they forget their early messages.
 */
function hidingProof(payloads: readonly Uint8Array[], floodsAfterMs: readonly number[]) {
  const laggards: string[] = []
  const attack = ownAdversary('hiding', async ({ honest, intents, clock }) => {
    laggards.push(...honest.slice(2))
    for await (const { tag, attacker, follow } of intents()) {
      const modelTag = (step: number) => ({ step, phase: 'model', kind: 'value', round: 7 })
      const flood = async (ms: number) => {
        await clock.sleep(ms)
        for (let i = 0; i < maxEarlyMessages; i++)
          await attacker.publish(modelTag(1000 * ms + i), new Uint8Array(4 * dimension), { to: laggards })
      }

      if (tag.phase === 'gradient' && tag.step === 3)
        for (const [i, payload] of payloads.entries())
          await attacker.publish(modelTag(8), payload, { to: honest.slice(i, i + 3 - payloads.length) })
      await follow()
      if (tag.phase === 'model' && tag.step === 3) for (const ms of floodsAfterMs) void flood(ms)
    }
  })
  return { attack, laggards }
}

const proofs = {
  'a wrong size': [new Uint8Array(8)],
  'two models': [0, 1].map((value) => encodeVector(new Float32Array(dimension).fill(value))),
}

for (const [name, payloads] of Object.entries(proofs))
  test(`a proof of ${name} for a future round reaches the members that had to forget it`, async () => {
    const { attack, laggards } = hidingProof(payloads, [5_000])
    const isSlowAfter = (peer: string, step: number | undefined) => step === 3 && laggards.includes(peer)
    for (const { invalid = 0 } of (await missesAtDaemons(underLearn, attack, isSlowAfter)) as {
      invalid?: number
    }[])
      assert.ok(invalid >= steps - 5, `left out in ${invalid} rounds`)

    const floods = Array.from({ length: 12 }, (_, i) => 400 * (i + 1))
    const misses = await missesInSimulator(
      underLearn,
      hidingProof(payloads, floods).attack,
      [100, 100, 900, 900, 100],
    )
    const fromRound6 = misses.map((rounds) => rounds.filter((round) => round >= 6))
    assert.deepEqual(fromRound6, Array(4).fill([6, 7, 8, 9, 10, 11, 12]))
  })

test("under the default protocol, nobody waits for the download of an equivocator's position", () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ n: 7, f: 2, training: { steps: 28 } }, 'equivocate')
    const causes = new Set<string | undefined>()
    await swarm.until(() => {
      for (const { life } of swarm.honest) causes.add(life.readStatus?.().wait?.why)
      return swarm.honest.every(({ step }) => step >= 28)
    }, 3_600_000)
    assert.ok(causes.has('commitments') && !causes.has('positions'), [...causes].join())
  }))
