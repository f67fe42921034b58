/** Each single attack on BTARD: whether its attacker is banned, and what it does to the model. */
import assert from 'node:assert/strict'
import type { StepReport } from '../../../../../src/agreement/step-report.ts'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { broadcastPhases } from '../../../../../src/protocols/papers/btard/messages.ts'
import { seeded } from '../../../lab/simulator/seeded.ts'
import { type Attacker, type ProtocolSwarm, runProtocol, silent } from '../../../protocols/protocol-swarm.ts'
import {
  accusing,
  accusingNobody,
  both,
  changingPayload,
  coveringFor,
  equivocating,
  otherNonce,
  shifted,
  silentIn,
  tooShort,
  withholding,
  wrongColumn,
  wrongDistance,
  wrongGradient,
  wrongParts,
  wrongProduct,
} from './attackers.ts'
import { asBtard, bansOf, findWrongSteps, reportsOf } from './replay.ts'

/** In the first step p002 is the validator for every seed, and all others contribute. */
const attackerPosition = 3
const attackerName = 'p003'

/** Runs a swarm with one attacker and checks that all honest peers have the same bans and models. */
async function runWith(attacker: Attacker, seed: number, changes: Partial<ProtocolSwarm> = {}) {
  const attackers = new Map([[attackerPosition, attacker]])
  const common = { protocol: 'btard', n: 5, f: 1, steps: 3, noise: 0.1, latency: constant(10) } as const
  const swarm: ProtocolSwarm = { ...common, seed, attackers, ...changes }
  const run = await runProtocol(swarm)
  const allBans = run.reports
    .filter((_, i) => i !== attackerPosition)
    .map((reports) => bansOf(reportsOf({ reports: [reports] })))
  for (const bans of allBans) assert.deepEqual(bans, allBans[0], 'honest peers ban the same members')
  const models = [...run.models.values()]
  for (const model of models) assert.deepEqual(model, models[0], 'honest models are equal')
  return { run, bans: allBans[0] ?? [], wrong: await findWrongSteps(run, swarm), reports: reportsOf(run) }
}

const bannedImmediately: Readonly<Record<string, readonly [Attacker, offence: string]>> = {
  'sends nothing': [silent, 'silent'],
  'aggregates its column slightly wrong': [wrongColumn(0.01), 'aggregate'],
  'aggregates its column completely wrong': [wrongColumn(1e30), 'aggregate'],
  'publishes NaN in its column': [wrongColumn(Number.NaN), 'malformed'],
  'publishes a wrong product for another column': [wrongProduct(0, 0.01), 'scalars'],
  'publishes a wrong distance': [wrongDistance(1e-9), 'scalars'],
  'publishes NaN as a distance': [wrongDistance(Number.NaN), 'malformed'],
  'accuses an honest peer': [accusing(1), 'accusation'],
  'accuses itself': [accusing(2), 'accusation'],
  'claims disputes with everybody': [
    changingPayload('accuse', (payload) => payload.map((_, i) => i * 255)),
    'discord',
  ],
  'reveals another nonce': [otherNonce, 'nonce'],
  'sends parts that do not match its commitment': [wrongParts, 'discord'],
  'withholds its parts from more than f owners': [withholding(3), 'discord'],
}

for (const [what, [attacker, offence]] of Object.entries(bannedImmediately))
  seeded(
    `an attacker that ${what} is banned in that step; the step is refused and later steps are correct`,
    async ({ seed }) => {
      const { bans, wrong, reports } = await runWith(attacker, seed)
      assert.deepEqual(bans, [`1 ${attackerName} ${offence}`])
      assert.match(reports[0]?.refusal ?? '', /p003 is banned/)
      assert.deepEqual(
        reports.slice(1).map(({ refusal }) => refusal),
        [undefined, undefined],
      )
      assert.deepEqual(wrong, [])
    },
    { seeds: [3, 8] },
  )

for (const phase of broadcastPhases) {
  const attacks: readonly (readonly [what: string, Attacker, bans: RegExp])[] = [
    ['sends no payload', silentIn(phase), /^1 p003 silent$/],
    ['sends a truncated payload', tooShort(phase), /^1 p003 malformed$/],
    ['sends half of the others another payload', equivocating(phase, 2), /^[12] p003 (discord|nonce)$/],
  ]
  for (const [what, attacker, expected] of attacks)
    seeded(
      `an attacker that ${what} in the broadcast "${phase}" is banned, and no step is wrong`,
      async ({ seed }) => {
        const { bans, wrong } = await runWith(attacker, seed)
        assert.equal(bans.length, 1)
        assert.match(bans[0] ?? '', expected)
        assert.deepEqual(wrong, [])
      },
      { seeds: [3] },
    )
}

for (const [what, attackers] of Object.entries({
  'sends its payload only to some members': broadcastPhases.map((phase) => equivocating(phase, 2, 'nothing')),
  'sends f members another payload': broadcastPhases.map((phase) => equivocating(phase, 1)),
  'withholds its parts from f owners': [withholding(1)],
}))
  seeded(
    `an attacker that ${what} is not banned; no step is wrong, and each peer computes at most one more gradient`,
    async ({ seed }) => {
      for (const attacker of attackers) {
        const { bans, wrong, run } = await runWith(attacker, seed)
        assert.deepEqual(bans, [])
        assert.deepEqual(wrong, [])
        for (const { gradients } of run.reports.flat().map(asBtard)) assert.ok(gradients <= 2, `${gradients}`)
      }
    },
  )

seeded(
  'an attacker with wrong gradients is banned when an honest validator checks it; only earlier steps are wrong',
  async ({ seed }) => {
    for (const attacker of [shifted(0.5), shifted(1e30), wrongGradient((g) => g.map((x) => -100 * x))]) {
      const { bans, wrong, reports } = await runWith(attacker, seed, { steps: 25 })
      assert.equal(bans.length, 1, bans.join())
      assert.match(bans[0] ?? '', /^\d+ p003 gradient$/)
      const bannedAt = Number.parseInt(bans[0] ?? '', 10)
      const attacked = reports.filter(
        ({ step, roles }) => step < bannedAt && roles.contributors.includes(attackerName),
      )
      assert.deepEqual(
        wrong,
        attacked.map(({ step }) => step),
      )
    }
  },
  { seeds: [1, 2, 3, 4] },
)

seeded('a gradient is wrong if one bit of one coordinate differs', async ({ seed }) => {
  const flipBit = wrongGradient((gradient) => gradient.map((x, k) => (k === 0 ? x + 2 ** -22 : x)))
  const { bans } = await runWith(flipBit, seed, { steps: 25 })
  assert.match(bans.join(), /^\d+ p003 gradient$/)
})

const owner = 1
const collusion = { protocol: 'btard:delta=2', n: 9, f: 2, noise: 0.1, latency: constant(10) } as const
const isOwnerBanned = (report: StepReport) => asBtard(report).bans.some(({ peer }) => peer === 'p001')

seeded(
  'a wrong column hidden by false scalars is detected when a validator checks the accomplice, or when the accomplice is a validator',
  async ({ seed }) => {
    const attackers = new Map([
      [owner, both(wrongColumn(1), accusingNobody)],
      [4, coveringFor(owner)],
    ])
    const swarm: ProtocolSwarm = { ...collusion, steps: 60, seed, attackers, isEnough: isOwnerBanned }
    const run = await runProtocol(swarm)
    const bans = bansOf(reportsOf(run))
    assert.match(bans.join(), /^(\d+ p004 scalars,)?\d+ p001 aggregate$/)
    const wrong = await findWrongSteps(run, swarm)
    assert.ok(wrong.length > 0, bans.join())
    const detectedAt = Number.parseInt(bans[0] ?? '', 10)
    assert.ok(
      wrong.every((step) => step < detectedAt),
      `wrong steps ${wrong.join()}, bans ${bans.join()}`,
    )
  },
  { seeds: [4, 5, 6] },
)

seeded(
  'a hidden column farther than delta from most gradients is recomputed by all, and both attackers are banned immediately',
  async ({ seed }) => {
    const attackers = new Map([
      [owner, both(wrongColumn(3), accusingNobody)],
      [4, coveringFor(owner)],
    ])
    const run = await runProtocol({ ...collusion, steps: 1, seed, attackers })
    assert.deepEqual(bansOf(reportsOf(run)), ['1 p004 scalars', '1 p001 aggregate'])
  },
  // For these seeds no validator checks p004 in the first step.
  { seeds: [2, 3] },
)
