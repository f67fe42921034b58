/** Staged attackers in a swarm with commitments. They must not become harmless by accident. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import type { StepReport } from '../../../../../src/agreement/step-report.ts'
import { ownAdversary, ownAttack } from '../../../../../src/attack/own-attack.ts'
import { type Attack, parseAttack } from '../../../../../src/attack/parse-attack.ts'
import type { AttackView, RoundFacts } from '../../../../../src/attack/vector-attack.ts'
import { runSimulatedSwarm } from '../../../../../src/lab/runs/simulated-swarm.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'

const steps = 5
const attackers = [5, 6].map((position) => memberName(position, 7))

async function run(attack: Attack, commitReveal = true) {
  const reports: StepReport[] = []
  const result = await runSimulatedSwarm({
    ...{ n: 7, f: 2, steps, seed: 1, commitReveal, deadlineMs: 'auto' },
    protocol: parseProtocol('local-steps:local=2'),
    rule: parseAgreementRule('lenient>clamp'),
    modelRule: parseAgreementRule('trmean'),
    learner: (member) =>
      quadraticLearner({
        center: Float32Array.of(1, member, -member),
        schedule: { kind: 'constant', rate: 0.1 },
        noise: { deviation: 0.1, seed: 1, member },
      }),
    attacks: new Map([5, 6].map((position) => [position, attack])),
    onStep: (position, report) => void (position === 0 && reports.push(report)),
  })
  const isIn = ({ gradient }: StepReport) => attackers.every((peer) => gradient?.received.includes(peer))
  const codes = result.attackers?.flatMap(({ warnings }) => warnings.map((text) => text.split(/\W/)[0]))
  return { ...result, reports, roundsWithAttackers: reports.filter(isIn).length, codes: new Set(codes) }
}

test("an attack gets the previous round's honest updates, and the swarm's model", async () => {
  const viewsUnder = async (commitReveal: boolean) => {
    const views: (AttackView & RoundFacts)[] = []
    const create = () => (view: AttackView & RoundFacts) => {
      if (view.phase === 'gradient' && view.rank === 0) views.push(view)
      return view.own.map((x) => -x)
    }
    const attack = ownAttack({ name: 'reverse', create, parameters: 'view=swarm' })
    return { views, ...(await run(attack, commitReveal)) }
  }
  const [plain, committed] = [await viewsUnder(false), await viewsUnder(true)]
  assert.deepEqual(committed.models, plain.models)
  assert.equal(committed.views.length, steps)
  for (const [i, { honest, own, isHonestOld, model }] of committed.views.entries()) {
    assert.equal(isHonestOld, true)
    assert.deepEqual(honest, plain.views[i - 1]?.honest ?? [own])
    assert.deepEqual(model, committed.reports[i]?.gradient?.before)
  }
})

for (const text of ['alie', 'ipm', 'mimic', 'sign-flip', 'oppose:target=all,claim=huge', 'delay:ms=50'])
  test(`${text} takes part in every round`, async () => {
    const { roundsWithAttackers, codes } = await run(parseAttack(text))
    assert.equal(roundsWithAttackers, steps)
    assert.deepEqual(codes, new Set())
  })

test('a script that changes the encoded update gets a commitment to the changed one', async () => {
  const script = ownAdversary('size', async (world) => {
    for await (const { attacker, tag, payload, follow } of world.intents())
      await (tag.kind === 'update' ? attacker.publish(tag, payload.fill(1, payload.length - 4)) : follow())
  })
  const { roundsWithAttackers, reports } = await run(script)
  assert.equal(roundsWithAttackers, steps)
  for (const { gradient } of reports) assert.equal(gradient?.sizes?.at(-1), 0x01010101)
})

test('a script that waits for the honest updates is left out, and a warning says so', async () => {
  const script = ownAdversary('rushing', async (world) => {
    const sendLate = async ({ tag, follow }: { tag: object; follow(): Promise<void> }) => {
      for await (const _ of world.overhear(tag)) return follow()
    }
    for await (const intent of world.intents())
      if (intent.tag.kind === 'update') sendLate(intent).catch(() => {})
      else await intent.follow()
  })
  const { roundsWithAttackers, codes } = await run(script)
  assert.equal(roundsWithAttackers, 0)
  assert.ok(codes.has('ATTACK_LATE'))
})

test('no attack on the sending of messages stops the rounds, or makes one use a late update', async () => {
  for (const text of ['silent', 'equivocate', 'withhold', 'garbage', 'replay', 'stale', 'flood', 'nan']) {
    const { models, reports } = await run(parseAttack(text))
    assert.deepEqual([models.size, reports.length], [5, steps], text)
    for (const { gradient } of reports) assert.equal(gradient?.uncommitted, undefined, text)
  }
})
