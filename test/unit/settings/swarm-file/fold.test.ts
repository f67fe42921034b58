import assert from 'node:assert/strict'
import { test } from 'node:test'
import { foundingModel } from '../../../../src/daemon/launch/founding-model.ts'
import { openEnding } from '../../../../src/daemon/run/open-ending.ts'
import type { ExternalLearner } from '../../../../src/model/learner.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { checkFounder } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { newKey } from '../../peer/loopback.ts'

const { peer: leftOut } = await newKey()
const swarmOf = (...more: string[]) => newSwarm(['f=0', `membership.evaluators=[${leftOut}]`, ...more])
const ordinary = swarmOf()
const fold = {
  ...ordinary,
  settings: { ...ordinary.settings, studyRun: { study: '0'.repeat(64), number: 1 } },
}

test('no first model is sent in a fold, or by a founder that only evaluates', async () => {
  const script = { dimension: 2, layout: [] } as unknown as ExternalLearner
  assert.equal((await foundingModel(script, ordinary, { founder: 'a' })).modelFile?.bytes, 8)
  assert.equal((await foundingModel(script, ordinary, { founder: leftOut })).modelFile, undefined)
  assert.equal((await foundingModel(script, fold, { founder: 'a' })).modelFile, undefined)
})

test('the founder may only evaluate if every member builds the signed first model', () => {
  const built = ['model=2', `firstModel=${'a'.repeat(64)}`]
  checkFounder(swarmOf(...built), leftOut)
  for (const other of ['modelFile.bytes=8', 'firstModel=any', 'model=mlp'])
    assert.throws(() => checkFounder(swarmOf(...built, other), leftOut), /without the founder/)
})

test('a left-out site cannot tip the vote on an early end', async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const rosters = { current: { members: ['a', 'b', 'c', leftOut].map((peer) => ({ peer })), majority: 3 } }
  const gathered = { membership: { signed: { roster: { run: 'run' } } }, features: { has: () => true } }
  const endingAt = (peer: string, swarm: object) =>
    openEnding(
      ...([{ data: folder.path, identity: { peer } }, swarm, rosters, gathered] as unknown as Parameters<
        typeof openEnding
      >),
    )
  const votersIn = async (swarm: object) => {
    const ending = await endingAt('a', swarm)
    for (const peer of ['b', 'c', leftOut]) ending.hear(peer, true)
    return ending.status()?.voters
  }
  assert.deepEqual(await votersIn(ordinary), ['b', 'c', leftOut])
  assert.deepEqual(await votersIn(fold), ['b', 'c'])
  await assert.rejects((await endingAt(leftOut, fold)).vote(true), /left out of the fold/)
})
