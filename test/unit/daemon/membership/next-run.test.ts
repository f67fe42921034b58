import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planNextRun } from '../../../../src/daemon/membership/next-run.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { assignRoles, rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

test('the successor of a dropped founder is a member that trains', async () => {
  await using data = await makeTemporaryDirectory('medoid-next-')
  const [founder, ...others] = await Promise.all([newIdentity(), newIdentity(), newIdentity()])
  const [evaluator = '', trainer = ''] = others.map(({ peer }) => peer).sort()
  const { settings, roles } = initSwarm({
    n: 3,
    f: 0,
    model: 8,
    membership: { evaluators: [evaluator] },
  })
  const document = await signDocument(founder, formatSwarmDescription(settings))
  const members = assignRoles([founder.peer, evaluator, trainer], roles)
  const { roster, signature } = await signRoster(founder, rosterOf(swarmIdOf(document), members))
  const signed = { roster: { ...roster, members: [...roster.members] }, signature }
  const membership = { document, signed, addresses: {}, hasBegun: true }
  const choice = { rounds: 1000, drop: [founder.peer], outsideProof: false }
  assert.equal((await planNextRun(data.path, membership, choice)).founder, trainer)
})
