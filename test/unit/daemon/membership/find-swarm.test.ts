import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { findSwarm, type SwarmOrigin } from '../../../../src/daemon/membership/find-swarm.ts'
import { type StoredMembership, writeMembership } from '../../../../src/daemon/state/state-directory.ts'
import { type Identity, newIdentity } from '../../../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { createLog } from '../../../../src/util/log.ts'

// Without an exchange of models, a member that was away cannot return.
const swarm = resolveSwarm({ defaults: 'plain', n: 2, f: 0, agreement: { profile: 'single' } })
let data: string
let founder: Identity
let membership: StoredMembership

before(async () => {
  data = await mkdtemp(join(tmpdir(), 'medoid-find-'))
  founder = await newIdentity()
  const other = await newIdentity()
  const document = await signDocument(founder, formatSwarmDescription(swarm.settings))
  const { roster, signature } = await signRoster(
    founder,
    rosterOf(
      swarmIdOf(document),
      [founder, other].map(({ peer }) => ({ peer, role: 'peer' })),
    ),
  )
  const signed = { roster: { ...roster, members: [...roster.members] }, signature }
  membership = { document, signed, addresses: {}, hasBegun: false }
})
after(() => rm(data, { recursive: true }))

function find(origin: SwarmOrigin, directory = data) {
  const { signal } = new AbortController()
  const openHost = () => Promise.reject(new Error('it went to dial'))
  const log = createLog({ level: 'silent', format: 'text', write: () => {} })
  return findSwarm({ origin, data: directory, identity: founder, openHost, log, signal })
}

const joining: SwarmOrigin = { kind: 'join', address: '/ip4/127.0.0.1/tcp/1' }

test('a member whose training has not started continues with its roster', async () => {
  await writeMembership(data, membership)
  for (const origin of [{ kind: 'resume' }, { kind: 'found', swarm }] as const)
    assert.deepEqual((await find(origin)).membership, membership)
  await assert.rejects(find(joining), /it went to dial/)
})

test('a member whose training has started is refused before it dials anybody, whatever its origin', async () => {
  await writeMembership(data, { ...membership, hasBegun: true })
  for (const origin of [{ kind: 'resume' }, { kind: 'found', swarm }, joining] as const)
    await assert.rejects(
      find(origin),
      { code: 'DAEMON_ALREADY_BEGAN', message: new RegExp(`run ${membership.signed.roster.run} of swarm`) },
      origin.kind,
    )
})

test('a stored roster with another run number is refused', async () => {
  const { run } = rosterOf('', [])
  const { roster, signature } = membership.signed
  await writeMembership(data, { ...membership, signed: { roster: { ...roster, run }, signature } })
  await assert.rejects(find({ kind: 'resume' }), { code: 'DAEMON_BAD_STATE', message: /did not sign it/ })
})

test('a founder does not sign settings that are longer than joiners accept', async () => {
  const empty = await mkdtemp(join(data, 'long-'))
  const classes = Array.from({ length: 60_000 }, (_, i) => `class ${i}`)
  const long = resolveSwarm({ defaults: 'plain', task: { data: 'own' }, data: { classes } })
  await assert.rejects(find({ kind: 'found', swarm: long }, empty), {
    code: 'SWARM_BAD_VALUE',
    message: /characters long/,
  })
})

test('a swarm whose founder did not sign the digest of its model is refused', async () => {
  const open = resolveSwarm({
    defaults: 'plain',
    n: 2,
    f: 0,
    model: 'table',
    task: { data: 'own' },
    data: { kind: 'table' },
  })
  const document = await signDocument(founder, formatSwarmDescription(open.settings))
  await writeMembership(data, { ...membership, document })
  await assert.rejects(find({ kind: 'resume' }), { code: 'SWARM_BAD_VALUE', message: /modelFile\.sha256/ })
})
