import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { members } from '../../../src/cli/swarm/members.ts'
import { formatStatus } from '../../../src/cli/swarm/status.ts'
import { openKey } from '../../../src/daemon/state/key.ts'
import { makeStateDirectory } from '../../../src/daemon/state/state-directory.ts'
import { silentLog } from '../../../src/util/log.ts'
import { assertNobodyBlamed, founding, type LocalPeer, LocalSwarm } from './local-swarm.ts'

const namesAt = ({ status }: LocalPeer) => Object.values(status.names ?? {}).sort()

test('members have names from the list and from their options, across restarts and votes', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const data = join(swarm.directory, 'listed')
  await makeStateDirectory(data)
  const names = { [(await openKey(data, silentLog)).peer]: 'CHU Liège' }
  const founder = await swarm.start(founding({ n: 4, membership: { names } }), { name: 'Geneva' })
  const bern = await swarm.start(founder.invitation, { name: 'Bern' })
  await swarm.until(() => founder.status.doing.includes('2 of 4'))
  const refusal = async (options: object) => swarm.outcomeOf(await swarm.start(founder.invitation, options))
  for (const name of ['Bem', 'GENEVA', 'chu-liege']) assert.equal(await refusal({ name }), 'PEER_NAME_TAKEN')
  assert.equal(await refusal({ name: '=1+1' }), 'SWARM_BAD_VALUE')
  assert.equal(await refusal({ data, name: 'Other' }), 'SWARM_BAD_VALUE')
  const listed = await swarm.start(founder.invitation, { data })
  const nameless = await swarm.start(founder.invitation)
  await swarm.learnTogether([founder, bern, listed, nameless])
  for (const peer of [founder, bern, listed, nameless])
    assert.deepEqual(namesAt(peer), ['Bern', 'CHU Liège', 'Geneva'])
  assert.match(formatStatus(data, listed.status).join('\n'), /^name +CHU Liège$.*^member +Bern /ms)

  assert.equal(await refusal({ name: 'bern' }), 'PEER_NAME_TAKEN')
  const added = await swarm.start(listed.invitation, { name: 'Oslo' })
  await bern.stop()
  const answers: string[] = []
  for (const { data } of [founder, listed, nameless])
    await members(['replace', 'Bern', added.id], { data, json: false, outsideProof: false }, (line) =>
      answers.push(line),
    )
  assert.ok(answers.includes(`the change: out Bern (${bern.id}), in ${added.id}`), answers.join())
  const all = [founder, listed, nameless, added]
  await swarm.until(() => all.every((peer) => namesAt(peer).join() === 'Bern,CHU Liège,Geneva,Oslo'))
  assert.match(founder.log, /the roster has changed outName=Bern/)
  await swarm.learnTogether(all)
  assertNobodyBlamed(all)

  await Promise.all(all.map((peer) => peer.stop()))
  const alone = await swarm.resume(nameless)
  await swarm.until(() => alone.status.members.length > 0)
  assert.deepEqual(namesAt(alone), ['Bern', 'CHU Liège', 'Geneva', 'Oslo'])
  assert.equal(alone.status.members.find(({ peer }) => peer === added.id)?.name, 'Oslo')
})

test('a founder names the listed peers that it still waits for', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const names: Record<string, string> = {}
  for (const name of ['Bern', 'Oslo', 'Riga']) {
    await makeStateDirectory(join(swarm.directory, name))
    names[(await openKey(join(swarm.directory, name), silentLog)).peer] = name
  }
  const membership = { policy: 'listed' as const, peers: Object.keys(names), names }
  const founder = await swarm.start(founding({ n: 4, membership }))
  await swarm.start(founder.invitation, { data: join(swarm.directory, 'Oslo') })
  await swarm.until(() => founder.status.doing.includes('2 of 4'))
  assert.match(formatStatus('', founder.status).join('\n'), /2 of 4 are here, waiting for Bern and Riga$/m)
})
