/** In a swarm that may start without some members, neither the settings nor a founder can leave out a listed peer. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { agreeIfOnTime } from '../../../../src/daemon/attendance/agree-if-on-time.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { type Identity, newIdentity } from '../../../../src/peer/identity.ts'
import {
  AdmissionServer,
  type AdmissionServerOptions,
} from '../../../../src/peer/membership/admission-server.ts'
import { joinAsListed } from '../../../../src/peer/membership/join-as-listed.ts'
import { assignRoles, rosterOf, signRoster, verifyRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import {
  allowsAbsence,
  type FoundedSwarm,
  idleWaitWarning,
} from '../../../../src/settings/swarm-file/absent-members.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../../../src/util/coded-error.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

const [founder, member, victim, fourth, fifth] = await Promise.all([
  newIdentity(),
  newIdentity(),
  newIdentity(),
  newIdentity(),
  newIdentity(),
])
const peers = [member.peer, victim.peer, fourth.peer]
const swarmWith = (settings: SwarmInput = {}) =>
  initSwarm({ n: 4, membership: { policy: 'listed', peers, waitForAbsentMs: 1_000 } }, settings)

/** Returns the document of the swarm, and a roster of the founder and `peers`. */
async function found() {
  const { settings, roles } = swarmWith()
  const document = await signDocument(founder, formatSwarmDescription(settings))
  const members = assignRoles([founder.peer, ...peers], roles)
  return { document, roles, signed: await signRoster(founder, rosterOf(swarmIdOf(document), members)) }
}

test('nobody may be absent where the founder would choose, or where nobody can join later', () => {
  const assertIdle = (swarm: FoundedSwarm, reason: RegExp) => {
    assert.equal(allowsAbsence(swarm), false)
    assert.match(`${idleWaitWarning(swarm)}`, reason)
  }
  assertIdle(swarmWith({ membership: { policy: 'open' } }), /membership.policy is open/)
  assertIdle(swarmWith({ n: 2 }), /2 places for 3 peers/)
  assertIdle(swarmWith({ agreement: { protocol: 'btard' } }), /no member can join a run of btard/)
  assertIdle(swarmWith({ n: 3, agreement: { protocol: 'aggregathor' } }), /has servers/)
  const crowded = swarmWith({ membership: { peers: [...peers, fifth.peer] } })
  assert.equal(allowsAbsence({ ...crowded, document: { founder: fifth.peer } }), true)
  assertIdle({ ...crowded, document: { founder: founder.peer } }, /4 places for 5 peers/)
})

test('a roster in which another peer has the place of a listed one is invalid', async () => {
  const { document, roles } = await found()
  const members = assignRoles([founder.peer, member.peer, fourth.peer, fifth.peer], roles)
  const signed = await signRoster(founder, rosterOf(swarmIdOf(document), members))
  await assert.rejects(
    verifyRoster(signed, { document, roles, self: member.peer }),
    new RegExp(`PEER_BAD_ROSTER.*it contains ${fifth.peer}`),
  )
})

async function hostOf(t: TestContext, { key }: Identity) {
  const host = await createHost({ key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  t.after(() => host.close())
  return host
}

async function serve(t: TestContext, options: Omit<AdmissionServerOptions, 'host'>) {
  const host = await hostOf(t, options.identity)
  const server = new AdmissionServer({ ...options, host: host.node })
  t.after(() => server.close())
  await server.open()
  return { server, address: host.addresses()[0] ?? '' }
}

test('a listed peer that the founder refuses is told to join through another member', async (t) => {
  const { document, roles } = await found()
  const { address } = await serve(t, { identity: founder, document, roles, listed: new Set([member.peer]) })
  const { node } = await hostOf(t, victim)
  await assert.rejects(
    joinAsListed(node, { address, document, roles, signal: t.signal }),
    /PEER_KEPT_OUT.*another member/,
  )
})

for (const treatment of ['refuses', 'keeps waiting'])
  test(`a listed peer that the founder ${treatment} gets the roster from another member`, async (t) => {
    const { document, roles, signed } = await found()
    const wasTreated = Promise.withResolvers<unknown>()
    const listed = new Set(treatment === 'refuses' ? [member.peer] : peers)
    const dishonest = await serve(t, { identity: founder, document, roles, listed })
    const honest = await serve(t, {
      identity: member,
      document,
      roles,
      founderAddresses: [dishonest.address],
    })
    // On a busy machine, an attempt can time out before the founder answers.
    const onRetry = (problem: CodedError) => {
      if (!['PEER_UNREACHABLE', 'PEER_ADMISSION_LOST'].includes(problem.code)) wasTreated.resolve(problem)
    }
    const joined = joinAsListed((await hostOf(t, victim)).node, {
      ...{ address: honest.address, document, roles, signal: t.signal },
      ...{ onRetry, onPresent: wasTreated.resolve },
    })
    assert.match(`${await wasTreated.promise}`, treatment === 'refuses' ? /PEER_KEPT_OUT/ : /^2$/)
    honest.server.settle({ signed, addresses: {} })
    assert.deepEqual((await joined).signed, signed)
  })

test('a latecomer helps with the agreement on the data after a while, but never takes its result', async () => {
  const time = new VirtualClock()
  const clock = time.forMember(0)
  const { signal } = new AbortController()
  const outcomeWith = async (untilConfirmedOnTime: () => Promise<void>) => {
    const since = clock.now()
    let beganMs: number | undefined
    const agree = async () => {
      beganMs = clock.now() - since
      return 'own result'
    }
    const agreed = agreeIfOnTime(agree, { isAbsent: () => false, untilConfirmedOnTime }, { clock, signal })
    const result = await time.until(Promise.race([agreed, clock.sleep(3_600_000)]))
    return [beganMs, result]
  }
  assert.deepEqual(await outcomeWith(async () => {}), [0, 'own result'])
  assert.deepEqual(await outcomeWith(() => new Promise(() => {})), [10_000, undefined])
})
