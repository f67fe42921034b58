/**
 * The payloads of every protocol. One member of a simulated swarm overwrites some of its payloads with the input. Honest
 * members must finish, and blame nobody else. The first bytes choose the protocol, the messages and the offset.
 */
import assert from 'node:assert/strict'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { parseProtocol } from '../../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { loadBytes } from '../../../../src/util/stored-data.ts'
import { modelFor, protocolCases } from '../../../unit/protocols/protocol-cases.ts'
import { planOf, runProtocol } from '../../../unit/protocols/protocol-swarm.ts'
import type { Target } from '../target.ts'

const swarms = Object.values(protocolCases).flatMap(({ texts, sizes: [size], settings }) =>
  texts.map((protocol) => ({ ...settings, ...size, ...modelFor(protocol), protocol, steps: 2 })),
)

export const fuzz: Target = async (bytes) => {
  const [choice = 0, messages = 0, offset = 0] = bytes
  const swarm = swarms[choice % swarms.length] ?? assert.fail()
  let count = 0
  const forge = (payload: Uint8Array) => {
    const forged = Buffer.alloc(payload.length, payload)
    if ((messages >> (count++ % 8)) & 1) bytes.subarray(3).copy(forged, offset % (forged.length || 1))
    return new Uint8Array(forged)
  }
  const mesh = (honest: Mesh) =>
    wrapMesh(honest, {
      publish: (tag, payload, options) => honest.publish(tag, forge(payload), options),
      offer: (tag, payload) =>
        honest.offer(
          tag,
          typeof payload !== 'function'
            ? forge(payload)
            : (asker) => {
                const offered = payload(asker)
                return offered && forge(loadBytes(offered))
              },
        ),
    })
  const protocol = parseProtocol(swarm.protocol)
  const attacker = protocol.servers.length + swarm.n - 1
  try {
    const { world } = await runProtocol({ ...swarm, attackers: new Map([[attacker, { mesh }]]) })
    const self = world.meshes[attacker]?.self
    assert.deepEqual(
      world.blames.filter(({ by, peer }) => by !== self && peer !== self),
      [],
    )
    return world.blames.length === 0
  } catch (cause) {
    const isRobust = swarm.f > 0 && protocol.assess(planOf(swarm)).standing === 'proven'
    if (!isRobust && isCodedError(cause)) return false
    throw new Error(`${swarm.protocol}: ${String(cause)}`, { cause })
  }
}
