/** The short agreement on models: one exchange with the trimmed mean, and then the trimmed midpoint. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fewExchanges, type ModelExchanges, shortExchanges } from '../../../src/agreement/model-exchanges.ts'
import { deriveRounds } from '../../../src/agreement/profile.ts'
import { type AgreementRule, parseAgreementRule } from '../../../src/agreement/rule.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { maxMembers } from '../../../src/peer/limits/membership.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { type Attacker, runProtocol } from '../protocols/protocol-swarm.ts'

const trmean = parseAgreementRule('trmean')
const midpoint = parseAgreementRule('midpoint')
const faultsOf = (n: number, f: number, late = 0) => ({ n, f, late, policy: 'synchronous' }) as const
const range = (values: readonly number[]) => Math.max(...values) - Math.min(...values)

/** What all attackers send to one honest member in one exchange. */
type Lie = (member: number, exchange: number) => number

/** Returns one coordinate of the honest members after the agreement. */
function agree(honest: readonly number[], f: number, rule: AgreementRule, plan: ModelExchanges, lie: Lie) {
  let values = honest
  for (let exchange = 0; exchange < plan.exchanges; exchange++) {
    const used = exchange === 0 ? rule : (plan.laterRule ?? rule)
    const sent = values.map((value) => Float32Array.of(value))
    values = values.map((_, member) => {
      const lies = Array.from({ length: f }, () => Float32Array.of(lie(member, exchange)))
      return used.aggregate([...sent, ...lies], f)[0] as number
    })
  }
  return values
}

test('no swarm within the proof needs more than six exchanges, and those that needed no more keep their rule', () => {
  for (let n = 1; n <= maxMembers; n++)
    for (let f = 0; 3 * f < n; f++)
      for (const late of new Set([0, Math.floor((n - 3 * f - 1) / 2)])) {
        const faults = faultsOf(n, f, late)
        const { exchanges, laterRule } = shortExchanges(1, trmean, faults)
        assert.ok(exchanges <= 6, `n = ${n}, f = ${f}, u = ${late}: ${exchanges}`)
        assert.equal(laterRule === undefined, deriveRounds(1, trmean, faults) <= fewExchanges)
      }
  assert.equal(deriveRounds(1, trmean, faultsOf(71, 23)), 32)
  assert.equal(shortExchanges(1, trmean, faultsOf(71, 23)).exchanges, 5)
})

test('another rule on models is kept in all exchanges', () => {
  assert.equal(shortExchanges(1, parseAgreementRule('mda'), faultsOf(17, 4)).laterRule, undefined)
})

test('attackers that split the members leave no more of the range than the proof says', () => {
  const [n, f] = [31, 10]
  const plan = shortExchanges(1, trmean, faultsOf(n, f))
  const halves = Array.from({ length: n - f }, (_, i) => Number(i >= f))
  const split: Lie = (member) => (member < f ? -100 : 100)
  const proven = 1 / (2 * Math.sqrt(n - f - 1))
  assert.ok(range(agree(halves, f, trmean, plan, split)) <= proven)
  assert.ok(range(agree(halves, f, trmean, { exchanges: plan.exchanges }, split)) > proven)
})

test('attackers pull the result no further than under the trimmed mean, as they could with the midpoint alone', () => {
  const [n, f] = [31, 10]
  const plan = shortExchanges(1, trmean, faultsOf(n, f))
  const random = seededRandom(3, 'short agreement')
  // One honest member has fallen far behind.
  const honest = Array.from({ length: n - f }, (_, i) => (i === 0 ? 10 : random.normal() / 10))
  const upwards: Lie = () => 1000
  const forced = Math.min(...agree(honest, f, trmean, { exchanges: 1 }, upwards))
  const lies: Lie[] = [
    upwards,
    // It keeps some members low at first, so that the later exchanges have a range to work on.
    ...[1, f, n - f - 1].map(
      (low): Lie =>
        (member, exchange) =>
          exchange === 0 && member < low ? -1000 : 1000,
    ),
    ...Array.from({ length: 20 }, (): Lie => () => 20 * random.normal()),
  ]
  for (const lie of lies) assert.ok(Math.max(...agree(honest, f, trmean, plan, lie)) <= forced)
  assert.ok(Math.min(...agree(honest, f, midpoint, { exchanges: 4 }, upwards)) > 4 * forced)
})

test('members close in four exchanges, and end at least as near as proven', async () => {
  const [n, f] = [13, 4]
  /** Sends a low value to some members and a high one to the others, in the rounds and in the agreement. */
  const splitting: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.phase !== 'model' && tag.kind !== 'update') return mesh.publish(tag, payload, options)
          for (const [i, { peer }] of mesh.members.entries()) {
            const lie = new Float32Array(6).fill(i < f ? -100 : 100)
            const forged = payload.slice()
            if (tag.kind === 'update' && i < f) forged.fill(0, -8)
            await mesh.publish(tag, tag.phase === 'model' ? new Uint8Array(lie.buffer) : forged, {
              to: [peer],
            })
          }
        },
      }),
  }
  const attackers = new Map(Array.from({ length: f }, (_, i) => [n - 1 - i, splitting]))
  const close = async () => {
    const swarm = { protocol: 'local-steps:local=2', n, f, steps: 1, rule: 'trmean', attackers }
    const { reports } = await runProtocol(swarm)
    const closings = reports.flatMap((member) => member.at(-1)?.model ?? [])
    const rangeOf = (key: 'before' | 'after') => range(closings.map((closing) => closing[key][5] as number))
    return { exchanges: closings[0]?.rounds, before: rangeOf('before'), after: rangeOf('after') }
  }
  const { exchanges, before, after } = await close()
  assert.equal(exchanges, 4)
  assert.ok(before > 0 && after <= before / 8, `${before} to ${after}`)
})
