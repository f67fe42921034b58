import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { runDaemon } from '../../../src/daemon/daemon.ts'
import type { SwarmOrigin } from '../../../src/daemon/membership/find-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { createLog } from '../../../src/util/log.ts'

const dimension = 8
const steps = 20
/** The others take this step only after the member has returned. */
const gatedStep = 12

test('under local-steps, a member that is started again joins the others while they train', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-return-'))
  t.after(() => rm(directory, { recursive: true, force: true }))
  const swarm = resolveSwarm({
    defaults: 'plain',
    ...{ n: 4, f: 1, model: dimension, saveEverySteps: 2 },
    training: { steps, momentum: 0 },
    agreement: { protocol: 'local-steps:local=1' },
    synchrony: { late: 0 },
  })
  const address = Promise.withResolvers<string>()
  const stopped = Promise.withResolvers<void>()
  const returned = Promise.withResolvers<void>()

  const logs: string[][] = [[], [], [], []]
  const start = (
    k: number,
    origin: SwarmOrigin,
    beforeStep: (step: number) => unknown,
    signal?: AbortSignal,
  ) => {
    const center = new Float32Array(dimension).fill(1 + k / 100)
    const learner = quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.5 } })
    const report = runDaemon({
      ...{ data: join(directory, `peer-${k}`), origin, signal, listen: ['/ip4/127.0.0.1/tcp/0'] },
      learner: {
        ...learner,
        gradient: async (options) => {
          await beforeStep(options.step)
          return learner.gradient(options)
        },
      },
      onRunning: (status) => address.resolve(status().addresses[0] ?? ''),
      log: createLog({ level: 'info', format: 'text', write: (line) => logs[k]?.push(line) }),
    })
    return { learner, report }
  }

  const gate = (step: number) => (step >= gatedStep ? returned.promise : undefined)
  const others = [start(0, { kind: 'found', swarm }, gate)]
  const join0: SwarmOrigin = { kind: 'join', address: await address.promise }
  others.push(start(1, join0, gate), start(2, join0, gate))
  const stop = new AbortController()
  const killed = start(3, join0, (step) => step >= 4 && stopped.resolve(), stop.signal)
  await stopped.promise
  const before = logs[3]?.length
  stop.abort(new Error('stopped'))
  await assert.rejects(killed.report, /stopped/)
  assert.match(logs[3]?.slice(before).join('\n') ?? '', /model written .*peer-3\/model\.safetensors/)

  const again = start(3, { kind: 'resume' }, () => returned.resolve())
  const all = [...others, again]
  const reports = await Promise.all(all.map(({ report }) => report))
  assert.ok((reports[3]?.stepMs.length ?? 0) > 0, 'it took part again')
  for (const { faults } of reports) assert.deepEqual(faults, [])
  for (const { learner } of all)
    for (const x of await learner.parameters()) assert.ok(Math.abs(x - 1) < 0.05, `${x}`)
})
