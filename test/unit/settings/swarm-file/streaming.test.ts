import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  canWorkInBlocks,
  isStreaming,
  streamingWarning,
  vectorBudget,
} from '../../../../src/daemon/cost/streaming.ts'
import { ScratchFiles } from '../../../../src/daemon/state/scratch-files.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { assertNobodyBlamed, LocalSwarm } from '../../daemon/local-swarm.ts'

const swarmOf = (model: number, protocol = 'local-steps') =>
  resolveSwarm({ defaults: 'plain', n: 8, model, agreement: { protocol } })

test("a peer streams if the vectors exceed its share of the container's memory, unless it has chosen", (t) => {
  const limit = t.mock.method(process, 'constrainedMemory', () => 2e9)
  const swarm = swarmOf(8e5)
  assert.equal(isStreaming(swarm, {}), false)
  assert.equal(isStreaming(swarm, { stream: true }), true)
  limit.mock.mockImplementation(() => 1.5e9)
  assert.equal(isStreaming(swarm, {}), true)
  assert.equal(isStreaming(swarm, { stream: false }), false)
})

test('the members of a rehearsal share their budget, and no budget exceeds a WebAssembly memory', () => {
  assert.deepEqual(
    [1, 4, 16].map((members) => vectorBudget(16e9, members)),
    [1e9, 1e9, 0.25e9],
  )
  assert.equal(vectorBudget(1e12, 1), 2 ** 32)
})

test("under LEARN, an attacker keeps a large model's vectors on disk, but reuses no memory", () => {
  const attacker = { attack: {} }
  assert.equal(isStreaming(swarmOf(3e5, 'learn'), attacker), true)
  assert.equal(canWorkInBlocks(swarmOf(3e5, 'learn'), attacker), false)
  assert.equal(isStreaming(swarmOf(3e5, 'learn'), { ...attacker, stream: false }), false)
  assert.equal(isStreaming(swarmOf(1e5, 'learn'), attacker), false)
  assert.equal(isStreaming(swarmOf(3e5), attacker), false)
})

test('a peer warns if a large model cannot stream', () => {
  assert.equal(streamingWarning(swarmOf(1e8), {}), undefined)
  assert.match(`${streamingWarning(swarmOf(1e8, 'monna'), {})}`, /monna.* cannot stream/)
})

for (const protocol of ['learn', 'local-steps:local=1,halvings=2'])
  test(`${protocol}: daemons that stream read no whole vector, and end with the same bits as the others`, async (t) => {
    const d = 300_001
    const { create } = ScratchFiles.prototype
    let largestRead = 0
    t.mock.method(ScratchFiles.prototype, 'create', function (this: ScratchFiles) {
      const file = create.call(this)
      const { read } = file
      file.read = (offset, into) => {
        largestRead = Math.max(largestRead, into.length)
        read(offset, into)
      }
      return file
    })
    const run = async (isStreaming: (member: number) => boolean) => {
      const learners = [3, 5, 7, 11].map((period) =>
        quadraticLearner({
          center: new Float32Array(d).map((_, k) => 1 + (k % period)),
          schedule: { kind: 'constant', rate: 0.5 },
        }),
      )
      const loads = learners.map((learner) => t.mock.method(learner, 'load'))
      const swarm = await LocalSwarm.create(t)
      const peers = await swarm.gather(
        {
          // The result of this rule does not depend on the order of the random peer ids.
          ...{ n: 4, model: d, agreement: { protocol, rule: 'trmean' } },
          // A missed exchange would change the bits.
          ...{ training: { steps: 2 }, synchrony: { deadlineMs: 120_000 } },
        },
        (i) => ({ learner: learners[i], stream: isStreaming(i) }),
      )
      for (const peer of peers) assert.equal(await swarm.outcomeOf(peer), 'done', peer.log)
      assertNobodyBlamed(peers)
      // A caller's learner never sees the vectors that the daemon reuses.
      for (const call of loads.flatMap(({ mock }) => mock.calls))
        assert.ok(call.arguments[0].buffer instanceof ArrayBuffer)
      return Promise.all(learners.map((learner) => learner.parameters()))
    }
    assert.deepEqual(await run((member) => member > 0), await run(() => false))
    assert.ok(largestRead > 0 && largestRead < 4 * d, `${largestRead} bytes were read at once`)
  })

test('a streaming daemon that was away for longer than the window gets the positions from files', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const settings = { n: 4, limits: { inlineBytes: 0 } }
  const peers = await swarm.gather(settings, () => ({ stream: true }))
  await swarm.learnTogether(peers)
  const away = peers.pop() ?? assert.fail()
  await away.stop()
  await swarm.until(() => peers.every(({ status }) => status.step > away.status.step + 12))
  peers.push(await swarm.start({ kind: 'resume' }, { data: away.data, stream: true }))
  await swarm.learnTogether(peers)
  assertNobodyBlamed(peers)
})
