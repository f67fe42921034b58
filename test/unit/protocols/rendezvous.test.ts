import assert from 'node:assert/strict'
import { evaluateFirstModel } from '../../../src/daemon/run/evaluate-first-model.ts'
import type { TrainOptions } from '../../../src/daemon/run/train-options.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { type SimWorld, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { waitForFinish, waitForStart } from '../../../src/protocols/rendezvous.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../../src/util/log.ts'
import { threeMemberTracker } from '../daemon/three-member-tracker.ts'
import { type Seeded, seeded } from '../lab/simulator/seeded.ts'

const never = new AbortController().signal
const describe = describeLearn(1)

function world({ seed, watch }: Pick<Seeded, 'seed' | 'watch'>, n: number): SimWorld {
  return watch(simulate({ n, seed, describe: () => describe, latency: uniform(1, 10) }))
}

const options = (timeoutMs: number) => ({ maxAttackers: () => 1, timeoutMs, signal: never })

/** Publishes the first message of a member that has started. */
function begin(mesh: Mesh): Promise<void> {
  mesh.advance(1)
  return mesh.publish(
    { step: 1, phase: 'gradient', kind: 'value', round: 0 },
    f32(1).encode(Float32Array.of(1)),
  )
}

seeded('learning begins as soon as all are ready', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch }, 4)
  const missing = await clock.until(Promise.all(meshes.map((mesh) => waitForStart(mesh, options(1000)))))
  assert.deepEqual(missing, [[], [], [], []])
  assert.ok(clock.now() < 50)
})

seeded(
  'a slow loader begins with the others, although an attacker never announces that it is ready',
  async ({ seed, watch }) => {
    const { clock, meshes } = world({ seed, watch }, 4)
    const begun: number[] = []
    const run = meshes.slice(0, 3).map(async (mesh, i) => {
      if (i === 2) await mesh.clock.sleep(400)
      await waitForStart(mesh, options(1000))
      begun[i] = clock.now()
      await begin(mesh)
    })
    await clock.until(Promise.all(run))
    const [first, last] = [Math.min(...begun), Math.max(...begun)]
    assert.ok(first >= 1000, `${begun}: nobody waited for the attacker`)
    assert.ok(last - first < 50, `${begun}`)
  },
)

seeded('one attacker that sends messages of step 1 does not make anyone begin', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch }, 4)
  const attacker = meshes[3] as Mesh
  const run = waitForStart(meshes[0] as Mesh, options(1000))
  await begin(attacker)
  clock.after(500, () => {
    for (const mesh of meshes.slice(1, 3))
      void mesh.publish({ step: 0, phase: 'ready', kind: 'word', round: 0 }, Uint8Array.of(1))
  })
  assert.deepEqual(await clock.until(run), [attacker.self])
  assert.ok(clock.now() >= 1000)
})

seeded('members that are ready wait until they are connected to each other', async ({ seed, watch }) => {
  const { clock, network, meshes } = world({ seed, watch }, 4)
  const [a, b] = [meshes[0] as Mesh, meshes[1] as Mesh]
  network.disconnect(a.self, b.self)
  clock.after(300, () => network.connect(a.self, b.self))
  await clock.until(Promise.all(meshes.map((mesh) => waitForStart(mesh, options(1000)))))
  assert.ok(clock.now() >= 300, `they began at ${clock.now()} ms, before they were connected`)
})

seeded('a member that is done stays until the others are', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch }, 4)
  const run = meshes.map(async (mesh, i) => {
    await mesh.clock.sleep(100 * i)
    return waitForFinish(mesh, 1, options(1000))
  })
  assert.deepEqual(await clock.until(Promise.all(run)), [[], [], [], []])
  assert.ok(clock.now() < 350)
})

seeded(
  'a member that is done leaves at the timeout, even if fewer than n - f members are connected',
  async ({ seed, watch }) => {
    const { clock, network, meshes } = world({ seed, watch }, 4)
    for (const here of meshes.slice(0, 2))
      for (const gone of meshes.slice(2)) network.disconnect(here.self, gone.self)
    const run = meshes.slice(0, 2).map((mesh) => waitForFinish(mesh, 1, options(1000)))
    const gone = meshes.slice(2).map(({ self }) => self)
    assert.deepEqual(await clock.until(Promise.all(run)), [gone, gone])
    assert.equal(clock.now(), 1000)
  },
)

seeded(
  'a finished member that stays for an absent one names that one, and no finished member',
  async (run) => {
    const { clock, network, meshes } = world(run, 4)
    const [here, gone] = [meshes.slice(0, 3), meshes[3]?.self ?? '']
    for (const { self } of here) network.disconnect(self, gone)
    const lastNamed = here.map(async (mesh) => {
      let named: readonly string[] = []
      const onWaiting = (peers: readonly string[]) => (named = peers)
      await waitForFinish(mesh, 1, { ...options(1000), mayReturn: () => true, onWaiting })
      return named
    })
    assert.deepEqual(await clock.until(Promise.all(lastNamed)), Array(3).fill([gone]))
  },
)

for (const { finishAt, gone, leavesAt, when } of [
  { finishAt: 4500, gone: 1, leavesAt: 4500, when: 'once n - f have finished' },
  { finishAt: 50_000, gone: 1, leavesAt: 20_000, when: 'at the last timeout' },
  { finishAt: 4500, gone: 2, leavesAt: 1000, when: 'at the first timeout if too few are connected' },
])
  seeded(`a member that may stay for 20 timeouts leaves ${when}`, async ({ seed, watch }) => {
    const { clock, network, meshes } = world({ seed, watch }, 4)
    const here = meshes.slice(0, -gone)
    for (const one of here) for (const other of meshes.slice(-gone)) network.disconnect(one.self, other.self)
    const run = here.map(async (mesh, i) => {
      if (i > 0) await mesh.clock.sleep(finishAt)
      await waitForFinish(mesh, 1, { ...options(1000), maxTimeouts: 20 })
      return clock.now()
    })
    const [first = 0] = await clock.until(Promise.all(run))
    assert.ok(first >= leavesAt && first < leavesAt + 100, `${first}`)
  })

seeded("a study's evaluation waits an hour for a slow site, and two hours for more than f", async (run) => {
  const minutesWith = async (slowSites: number, roundLimitMs?: number) => {
    const { clock, meshes } = world(run, 4)
    const learner = { evaluate: async () => ({ loss: 0, accuracy: 1, samples: 10 }) }
    const common = {
      learner,
      swarm: resolveSwarm({ defaults: 'plain', n: 4, f: 1, synchrony: { roundLimitMs } }),
      log: silentLog,
      scores: { evaluateOptions: {}, check() {}, async publish() {} },
    }
    const evaluate = (mesh: Mesh) =>
      evaluateFirstModel({ ...common, mesh, tracker: threeMemberTracker() } as unknown as TrainOptions, never)
    await clock.until(Promise.all(meshes.slice(slowSites).map(evaluate)))
    return Math.round(clock.now() / 60_000)
  }
  assert.equal(await minutesWith(1, 3 * 3_600_000), 180, 'a longer round limit applies instead')
  assert.deepEqual([await minutesWith(1), await minutesWith(2)], [60, 120])
})
