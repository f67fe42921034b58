import assert from 'node:assert/strict'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readEarlierRuns } from '../../../src/daemon/run/earlier-runs.ts'
import { writeMembership } from '../../../src/daemon/state/state-directory.ts'
import { newIdentity } from '../../../src/peer/identity.ts'
import { totalsOf } from '../../../src/results/record/lineage.ts'
import type { SwarmSettings } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { sealedBy, signedRun } from '../results/record/signed-run.ts'

test('earlier runs are read from the folders of each release, or from the last record alone', async () => {
  await using data = await makeTemporaryDirectory('medoid-runs-')
  const founder = await newIdentity()
  let continues: SwarmSettings['continues']
  for (const [step, release] of [
    [1, '0.2.0'],
    [2, '0.3.0'],
    [3, '0.4.0'],
  ] as const) {
    const run = await signedRun(2, { f: 0, privacy: { epsilon: 3 }, continues }, founder)
    const folder = join(data.path, `round-${step}`)
    await mkdir(folder)
    await writeMembership(folder, { document: run.swarm, signed: run.roster, addresses: {}, hasBegun: true })
    const statement = run.statement('0'.repeat(64), {
      privacy: { epsilon: 0.5, delta: 1e-5, isDeclared: true },
      members: [{ peer: founder.peer, rounds: [[step, step]], trained: 1, ignored: 0, faults: {} }],
      earlier: release === '0.4.0' ? await readEarlierRuns(data.path, continues) : undefined,
    })
    if (release !== '0.2.0')
      await writeFile(
        join(folder, 'record.json'),
        JSON.stringify({ ...run.id, envelopes: [sealedBy(founder, statement)] }),
      )
    continues = { swarm: run.id.swarm, run: run.roster.roster.run, step, members: run.peers }
  }
  await rm(join(data.path, 'round-2', 'swarm.json'))
  const totals = totalsOf(await readEarlierRuns(data.path, continues), true)
  const { trained, isExact, privacy } = totals.find(({ peer }) => peer === founder.peer) ?? assert.fail()
  assert.deepEqual(
    [totals.length, trained, isExact, privacy],
    [4, 2, false, { epsilon: 4, delta: 3e-5, isDeclared: true }],
  )
  assert.deepEqual(await readEarlierRuns(data.path, { swarm: 'f'.repeat(64), step: 3 }), [])
})

test('the oldest runs are left out beyond 1,024 members of all runs', async () => {
  await using data = await makeTemporaryDirectory('medoid-runs-')
  const founder = await newIdentity()
  const linkTo = (step: number) => ({ swarm: `${step}`.padStart(64, '0'), step })
  const continues = { ...linkTo(599), run: '0'.repeat(32), members: [founder.peer] }
  const run = await signedRun(2, { f: 0, training: { steps: 600 }, continues }, founder)
  const earlier = Array.from({ length: 599 }, (_, i) => ({
    ...linkTo(i + 1),
    continues: linkTo(i),
    isPrivate: false,
    isExact: true,
    members: run.peers.map((peer) => ({ peer, trained: 1 })),
  }))
  const folder = join(data.path, 'round-600')
  await mkdir(folder)
  await writeMembership(folder, { document: run.swarm, signed: run.roster, addresses: {}, hasBegun: true })
  const envelopes = [sealedBy(founder, run.statement('0'.repeat(64), { earlier }))]
  await writeFile(join(folder, 'record.json'), JSON.stringify({ ...run.id, envelopes }))
  const runs = await readEarlierRuns(data.path, { swarm: run.id.swarm, step: 600 })
  assert.deepEqual([runs.length, runs[0]?.step], [1024 / 2, 600])
})
