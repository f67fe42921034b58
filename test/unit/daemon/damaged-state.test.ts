/** What happens to a member whose state directory is old, copied, damaged or lost, while the others train. */
import assert from 'node:assert/strict'
import { copyFile, mkdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readMembership } from '../../../src/daemon/state/state-directory.ts'
import { assertNobodyBlamed, founding, LocalSwarm } from './local-swarm.ts'

test('a member comes back from every damage to its directory, and never equivocates', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const [founder, ...others] = await swarm.gather({ n: 4 })
  assert.ok(founder && others[0])
  const { invitation } = others[0]
  const { data } = founder
  const floor = join(data, 'floor.json')
  let peer = founder
  const takesPart = () => swarm.learnTogether([peer, ...others])
  await takesPart()

  await t.test('an old floor is noticed', async () => {
    const old = await readFile(floor, 'utf8')
    await swarm.until(() => peer.status.step > JSON.parse(old).floor)
    await takesPart()
    await peer.stop()
    await writeFile(floor, old)
    peer = await swarm.resume(peer)
    await takesPart()
    assert.match(peer.log, /DAEMON_OLD_STATE/)
  })

  await t.test('the others make up for a damaged floor, checkpoint and list of changes', async () => {
    await peer.stop()
    for (const name of ['floor.json', 'checkpoint.safetensors']) await truncate(join(data, name), 20)
    await writeFile(join(data, 'changes.json'), '{')
    peer = await swarm.resume(peer)
    await takesPart()
    assert.match(peer.log, /DAEMON_LOST_FLOOR/)
  })

  await t.test('the founder needs only its key to get the same roster again', async () => {
    await peer.stop()
    const before = await readMembership(data)
    await truncate(join(data, 'swarm.json'), 100)
    assert.match(
      (await swarm.resume(peer)).log,
      /DAEMON_BAD_STATE: .*swarm\.json.* medoid up --data .* --join/,
    )
    for (const name of ['swarm.json', 'floor.json', 'checkpoint.safetensors']) await rm(join(data, name))
    peer = await swarm.start(invitation, { data })
    await takesPart()
    assert.deepEqual((await readMembership(data))?.signed, before?.signed)
  })

  assertNobodyBlamed([peer, ...others])

  // This comes last, because two processes may equivocate before one of them ends.
  await t.test('a second process on a copy ends, and the first one goes on', async () => {
    const copy = join(swarm.directory, 'copy')
    await mkdir(copy, { mode: 0o700 })
    for (const name of ['identity.key', 'swarm.json', 'floor.json'])
      await copyFile(join(data, name), join(copy, name))
    assert.equal(await swarm.outcomeOf(await swarm.resume({ data: copy })), 'DAEMON_KEY_IN_USE')
    await takesPart()
  })
})

test('under monna, a member that cannot write its floor publishes nothing beyond it, and returns later', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const [peer, other] = await swarm.gather({ n: 2, f: 0, agreement: { protocol: 'monna' } })
  assert.ok(peer && other)
  await swarm.learnTogether(swarm.peers)
  const path = join(peer.data, 'floor.json')
  // No write is under way while the peer computes a gradient. No file can replace a directory.
  let recorded = ''
  peer.beforeGradient = async () => {
    if (recorded !== '') return
    recorded = await readFile(path, 'utf8')
    await rm(path)
    await mkdir(path)
  }
  assert.equal(await swarm.outcomeOf(peer), 'DAEMON_CANNOT_RECORD')
  await rm(path, { recursive: true })
  await writeFile(path, recorded)
  const again = await swarm.resume(peer)
  await swarm.learnTogether([again, other])
  assert.doesNotMatch(again.log, /DAEMON_OLD_STATE/)
  assertNobodyBlamed(swarm.peers)
})

test('a joiner keeps waiting while the founder restarts', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const origin = founding({ n: 3, f: 0, training: { steps: 2 } })
  // Nothing else uses this address, so the port stays free between the founder's two processes.
  const host = process.platform === 'linux' ? '127.0.0.18' : '127.0.0.1'
  const founder = await swarm.start(origin, { listen: [`/ip4/${host}/tcp/0`] })
  const { invitation, data, status } = founder
  const early = await swarm.start(invitation)
  await swarm.until(() => founder.status.doing.includes('2 of 3'))
  await founder.stop()
  const again = await swarm.start(origin, {
    data,
    listen: status.addresses.map((text) => text.replace(/\/p2p.*/, '')),
  })
  for (const peer of [early, again, await swarm.start(invitation)])
    assert.equal(await swarm.outcomeOf(peer), 'done')
  assert.equal(await swarm.outcomeOf(await swarm.resume(early)), 'done', 'a finished run ends at once')
})
