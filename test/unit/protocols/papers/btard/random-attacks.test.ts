/** Swarms of 5 to 10 peers with as many attackers as allowed, each with a random combination of attacks. */
import assert from 'node:assert/strict'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import { broadcastPhases } from '../../../../../src/protocols/papers/btard/messages.ts'
import { permutation, type Random, seededRandom } from '../../../../../src/util/prng.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { type Attacker, type ProtocolSwarm, runProtocol } from '../../../protocols/protocol-swarm.ts'
import {
  accusing,
  both,
  coveringFor,
  disputing,
  equivocating,
  late,
  mute,
  otherNonce,
  shifted,
  silentIn,
  tooShort,
  votingAtRandom,
  withholding,
  wrongColumn,
  wrongDistance,
  wrongParts,
  wrongProduct,
} from './attackers.ts'
import { asBtard, bansOf, findWrongSteps } from './replay.ts'

const steps = 4

function drawAttack(random: Random, n: number): Attacker {
  const phase = broadcastPhases[random.below(broadcastPhases.length)] ?? 'commit'
  const size = 10 ** (4 * random.uniform() - 2)
  const attacks = [
    () => mute,
    () => shifted(size),
    () => shifted(-size, (step) => step > 1),
    () => wrongColumn(size),
    () => wrongProduct(random.below(n - 2), size),
    () => wrongDistance(size),
    () => accusing(random.below(n - 1)),
    () => disputing(random.below(n)),
    () => silentIn(phase),
    () => tooShort(phase),
    () => equivocating(phase, 1 + random.below(n - 1), random.below(2) === 0 ? 'other' : 'nothing'),
    () => withholding(1 + random.below(n - 1)),
    () => wrongParts,
    () => otherNonce,
    () => coveringFor(random.below(n)),
    () => votingAtRandom(random),
    () => late(150 + 100 * random.uniform()),
  ]
  return attacks[random.below(attacks.length)]?.() ?? mute
}

seeded(
  'honest models are equal, no honest peer is banned, and steps without an attacker among the contributors are correct',
  async ({ seed, onTrace }) => {
    const random = seededRandom(seed, 'combined')
    const n = 5 + (seed % 6)
    const f = Math.floor((n - 1) / 4)
    const positions = [...permutation(n, random).subarray(0, f)]
    const attackers = new Map(
      positions.map((i) => [
        i,
        both(...Array.from({ length: 1 + random.below(2) }, () => drawAttack(random, n))),
      ]),
    )
    const attackerNames = new Set(positions.map((i) => memberName(i)))
    const protocol = `btard:validators=${1 + random.below(2)}`
    const swarm: ProtocolSwarm = {
      protocol,
      n,
      f,
      steps,
      noise: 0.1,
      seed,
      attackers,
      latency: uniform(1, 20),
    }
    const run = await runProtocol(swarm)
    for (const line of run.trace.slice(-40)) onTrace(line)

    const [model, ...otherModels] = run.models.values()
    for (const other of otherModels) assert.deepEqual(other, model)
    const [reports = [], ...otherReports] = run.reports
      .filter(({ length }) => length > 0)
      .map((one) => one.map(asBtard))
    assert.equal(reports.length, steps)
    for (const other of otherReports) assert.deepEqual(bansOf(other), bansOf(reports))
    for (const { step, bans, refusal } of reports) {
      for (const { peer } of bans) assert.ok(attackerNames.has(peer), `${peer} is honest: ${bansOf(reports)}`)
      assert.equal(refusal !== undefined, bans.length > 0, `step ${step}`)
    }
    for (const step of await findWrongSteps(run, swarm)) {
      const { contributors } = reports.find((report) => report.step === step)?.roles ?? { contributors: [] }
      assert.ok(
        contributors.some((peer) => attackerNames.has(peer)),
        `step ${step} is wrong, but all its contributors are honest`,
      )
    }
  },
  { seeds: seedsUpTo(50) },
)
