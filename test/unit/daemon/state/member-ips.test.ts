import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { keepMemberIps } from '../../../../src/daemon/state/member-ips.ts'
import { WorkBudget } from '../../../../src/peer/base/work-budget.ts'
import { LocalSwarm } from '../local-swarm.ts'

test("after a restart, strangers that use up their time do not lock out a member's address", async (t) => {
  const swarm = await LocalSwarm.create(t)
  const peers = await swarm.gather({ n: 2, f: 0 }, (i) => (i === 1 ? { listen: [] } : {}))
  await swarm.learnTogether(peers)
  await Promise.all(peers.map((peer) => peer.stop()))
  const { data } = peers[0] ?? assert.fail()
  const admitsMember = async () => {
    const work = new WorkBudget(1e-9, () => false)
    const close = await keepMemberIps(data, work)
    await close()
    for (let i = 0; work.admit(`stranger ${i}`); i++);
    return work.admit('127.0.0.1')
  }
  assert.ok(await admitsMember())
  assert.ok(await admitsMember(), 'a process that ends before it knows the roster keeps the file')
  await writeFile(join(data, 'member-ips.json'), '{"damaged')
  assert.ok(!(await admitsMember()))
})
