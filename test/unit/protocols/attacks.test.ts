/**
 * Every attack under every protocol either changes the attacker's messages or is rejected by name. An attack
 * without effect would look as if the protocol tolerated it.
 */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { noEffectReason } from '../../../src/attack/attack-conditions.ts'
import { attackTable } from '../../../src/attack/attack-table.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { formatTag } from '../../../src/messaging/tag.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { attackConditionsFor } from '../../../src/protocols/attack-conditions.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { listRoles } from '../../../src/protocols/roles.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'
import { loadBytes } from '../../../src/util/stored-data.ts'
import { createAttackers } from './attackers.ts'
import { protocolCases } from './protocol-cases.ts'
import { type Attacker, type ProtocolSwarm, planOf, runProtocol } from './protocol-swarm.ts'

/**
 * Attacks on data happen in the learner and do not depend on the protocol (test/unit/attack/backdoor.test.ts,
 * test/unit/lab/label-flip.test.ts).
 */
const messageAttacks = Object.entries(attackTable).flatMap(([name, { poison }]) =>
  poison === undefined ? [name] : [],
)

/** This delay is visible, but shorter than the deadline. */
const withParameters: Readonly<Record<string, string>> = { delay: 'delay:ms=30' }

const others = ['aggregathor:lossy=yes,chunk=8', 'draco:code=cyclic', 'allreduce:shape=butterfly']

/** Enough steps to repeat an earlier message. */
const steps = 3
const stepsNeeded: Readonly<Record<string, number>> = { 'local-sgd': 9 }

for (const [name, { texts, sizes, settings = {} }] of Object.entries(protocolCases))
  for (const protocol of [texts[0], ...others.filter((text) => text.startsWith(`${name}:`))]) {
    const { servers, serverF, trainer } = parseProtocol(protocol)
    const [size] = sizes
    const swarm: ProtocolSwarm = {
      ...settings,
      protocol,
      ...size,
      steps: stepsNeeded[name] ?? steps,
      seed: 2,
    }
    const isDefended = size.f > 0
    const conditions = attackConditionsFor(parseProtocol(protocol), trainer, planOf(swarm))
    const lastTrainer = listRoles(parseProtocol(protocol), size.n).length - 1
    // The last server attacks too, if the protocol tolerates an attacking server.
    const positions = [...(serverF > 0 ? [servers.length - 1] : []), lastTrainer]

    test(`${protocol}: every attack changes the attacker's messages or is rejected by name, and honest members finish`, async () => {
      const honest = new Map<number, readonly string[]>()
      for (const attack of messageAttacks) {
        const text =
          attack === 'stale' ? `stale:age=${conditions.window + 1}` : (withParameters[attack] ?? attack)
        const refusal = noEffectReason(parseAttack(text), conditions)
        if (refusal !== undefined) {
          assert.ok(
            refusal.startsWith(`ATTACK_IDLE: ${attack}`) && refusal.includes(conditions.protocol),
            refusal,
          )
          continue
        }
        const steps = attack === 'stale' ? conditions.window + 3 * swarm.steps : swarm.steps
        const free = honest.get(steps) ?? (await recordMessages({ ...swarm, steps }, positions, isDefended))
        honest.set(steps, free)
        assert.notDeepEqual(
          await recordMessages({ ...swarm, steps }, positions, isDefended, text),
          free,
          text,
        )
      }
    })
  }

test('an attack without effect under a protocol is refused, and the error names an alternative', () => {
  const reasonOf = (attack: string, protocol: string) => {
    const parsed = parseProtocol(protocol)
    const plan = planOf({ protocol, n: 9, f: 1, steps: 1 })
    return noEffectReason(parseAttack(attack), attackConditionsFor(parsed, parsed.trainer, plan))
  }
  for (const protocol of ['aggregathor', 'draco', 'two-server', 'btard', 'kardam', 'byzsgd'])
    assert.match(reasonOf('dissensus', protocol) ?? '', /send no vectors that it could receive\. Choose/)
  for (const protocol of ['aggregathor', 'draco', 'kardam', 'ps-average', 'allreduce'])
    assert.match(reasonOf('withhold', protocol) ?? '', /sends its vector to one member\. Choose/)
  for (const attack of ['alie', 'min-max', 'mimic'])
    assert.match(
      reasonOf(attack, 'draco') ?? '',
      /differences between honest vectors, but the attacker knows only its own/,
    )
  assert.match(reasonOf('withhold:hearers=8', 'learn') ?? '', /to 8 members\. Choose/)
  assert.match(reasonOf('stale', 'kardam') ?? '', /of the last 36 rounds\. Choose a greater age/)
  for (const attack of ['withhold', 'stale', 'dissensus', 'alie'])
    assert.equal(reasonOf(attack, 'learn'), undefined)
})

/** Records the attackers' messages: time, tag, recipients and digest. */
async function recordMessages(
  swarm: ProtocolSwarm,
  positions: readonly number[],
  isDefended: boolean,
  attack?: string,
): Promise<readonly string[]> {
  const log: string[] = []
  const attackers =
    attack === undefined ? new Map<number, Attacker>() : createAttackers(attack, positions, swarm)
  const recorded = new Map(
    positions.map((position): [number, Attacker] => {
      const { mesh: lie = (mesh: Mesh) => mesh, learner = (own: Learner) => own } =
        attackers.get(position) ?? {}
      return [position, { mesh: (mesh, world, plan) => lie(recording(mesh, log), world, plan), learner }]
    }),
  )
  try {
    const { reports } = await runProtocol({ ...swarm, attackers: recorded })
    for (const [position, ofMember] of reports.entries())
      if (!positions.includes(position)) assert.ok(ofMember.length > 0, `${attack}: ${position} took no step`)
  } catch (error) {
    // Without a defence, attackers may end the run.
    if (isDefended || !(isCodedError(error, 'AGREEMENT_DIVERGED') || isCodedError(error, 'SIM_STALLED')))
      throw error
  }
  return log
}

function recording(mesh: Mesh, log: string[]): Mesh {
  const note = (tag: Parameters<Mesh['publish']>[0], to: readonly string[], payload: Uint8Array) =>
    log.push(`${mesh.clock.now()} ${formatTag(tag)} ${to.join()} ${toHex(sha256(payload))}`)
  const isOther = (peer: string) => peer !== mesh.self
  return wrapMesh(mesh, {
    publish: (tag, payload, options) => {
      const to = (options?.to ?? mesh.members.map(({ peer }) => peer)).filter(isOther)
      if (to.length > 0) note(tag, to, payload)
      return mesh.publish(tag, payload, options)
    },
    offer: (tag, payload) =>
      mesh.offer(tag, (asker) => {
        const answer = typeof payload === 'function' ? payload(asker) : payload
        if (answer !== undefined && isOther(asker)) note(tag, [asker], loadBytes(answer))
        return answer
      }),
  })
}
