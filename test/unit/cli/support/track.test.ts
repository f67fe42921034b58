/** What `medoid track` reads, and its errors. test/pytorch/test_tracking.py tests it with the real trackers. */
import assert from 'node:assert/strict'
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { strFromU8, unzipSync } from 'fflate'
import { curves, pack } from '../../../../src/cli/support/pack.ts'
import { type TrackFlags, track } from '../../../../src/cli/support/track.ts'
import { bookmarkPath } from '../../../../src/daemon/state/state-directory.ts'
import { findRunFolders } from '../../../../src/lab/tracking/tracked-runs.ts'
import { trackerPackages } from '../../../../src/lab/tracking/trackers.ts'
import { shortPeer } from '../../../../src/results/dashboard/member-view.ts'
import type { PlottedPoint, SwarmState } from '../../../../src/results/status/run-content.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'
import { restoreDirectory } from '../../../releases/releases.ts'
import { sampleSwarm, statusOf } from '../../results/dashboard/sample-swarm.ts'

function stateDirectory(t: TestContext) {
  const data = mkdtempSync(join(tmpdir(), 'medoid-track-'))
  const record = new RunRecord(join(data, 'runs.sqlite'))
  t.after(() => {
    record[Symbol.dispose]()
    rmSync(data, { recursive: true })
  })
  let timeMs = 0
  const add = (swarm: string, step: number, changes: Partial<DaemonStatus> = {}) => {
    const run = record.begin({ swarm, name: 'heart', settings: '' })
    const status = { ...statusOf(0, step), evaluation: undefined, ...changes }
    record.add(run, {
      state: { kind: 'swarm', peers: [{ name: 'this peer', status, isUnfinished: false }] },
      points: [{ curve: 'this peer', step, timeMs: ++timeMs, figures: { loss: 1 / step } }],
    })
    return run
  }
  const read = async () => (await (await findRunFolders(data))[0]?.read()) ?? []
  const store = (points: readonly PlottedPoint[], state: Partial<SwarmState> = {}) => {
    const run = record.begin({ swarm: 'swarm', name: 'heart', settings: '' })
    record.add(run, { state: { ...siteState, ...state }, points })
    return run
  }
  const figuresOf = async (curve: string) =>
    (await read())[0]?.points.flatMap((point) => (point.curve === curve ? [point.figures] : []))
  return { data, record, add, store, read, figuresOf }
}

const status = { ...statusOf(0, 2), evaluation: undefined }
const siteState: SwarmState = { kind: 'swarm', peers: [{ name: 'this peer', status }] }

const testAt = (
  curve: string,
  step: number,
  figures: PlottedPoint['figures'],
  samples = 10,
): PlottedPoint => ({ curve, step, timeMs: step, figures, samples })

test('more rounds continue a run, and another swarm begins a new one', async (t) => {
  const { record, add, read } = stateDirectory(t)
  record.end(add('first', 1))
  const [before] = await read()
  record.carryOver('first', 'second', 2)
  record.end(add('second', 2))
  record.carryOver('second', 'third', 3)
  add('third', 3)
  add('other', 1)
  const runs = await read()
  assert.deepEqual(
    runs.map(({ id, points }) => [id === before?.id, points.map(({ step }) => step)]),
    [
      [true, [1, 2, 3]],
      [false, [1]],
    ],
  )
  assert.deepEqual([before?.state, runs[0]?.state], ['finished', 'running'])
})

test('a result that arrives after the end is tracked, unless it claims a future round', async (t) => {
  const { record, add, read } = stateDirectory(t)
  record.end(add('swarm', 180))
  const members = statusOf(0, 180).members.map((member, i) => ({
    ...member,
    published: { step: 179 + i, accuracy: null, loss: i, samples: 9 },
  }))
  add('swarm', 180, { members })
  const others = (await read())[0]?.points.filter(({ curve }) => curve !== 'this peer')
  assert.deepEqual(
    others?.map(({ curve, step, figures }) => ({ curve, step, figures })),
    [{ curve: shortPeer(members[1]?.peer ?? ''), step: 180, figures: { loss: 1 } }],
  )
})

test('a metric of training is tracked only under its marked name, and traffic not at all', async (t) => {
  const { add, read } = stateDirectory(t)
  const evaluation = { step: 1, accuracy: null, loss: 1, samples: 9, neverEvaluates: true }
  add('swarm', 1, {
    evaluation: { ...evaluation, fromScript: 'training' },
    gradient: undefined,
    model: undefined,
  })
  assert.deepEqual((await read())[0]?.points[0]?.figures, { 'loss in training': 1 })
})

test('wrong options, an empty directory and a missing Python are one error each', async (t) => {
  const { data, add } = stateDirectory(t)
  add('swarm', 1)
  const run = (flags: Partial<TrackFlags>) => track({ data, follow: false, ...flags }, () => {}, t.signal)
  await assert.rejects(run({}), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(run({ tensorboard: 's3://logs' }), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(run({ mlflow: '127.0.0.1:5000' }), { code: 'COMMAND_BAD_OPTION', message: /http:/ })
  await assert.rejects(run({ tensorboard: 'a', mlflow: 'b' }), { code: 'COMMAND_CONFLICT' })
  await assert.rejects(run({ tensorboard: 'a', data: join(data, 'absent') }), { code: 'COMMAND_NO_RUNS' })
  process.env.MEDOID_PYTHON = join(data, 'python')
  await assert.rejects(run({ tensorboard: 'a' }), {
    code: 'TRACKER_NOT_INSTALLED',
    message: /python -m pip install tensorboard$/,
  })
  process.env.MEDOID_PYTHON = 'false'
  await assert.rejects(run({ tensorboard: 'a' }), { code: 'TRACKER_FAILED', message: /exit code 1/ })
})

test('the Python package has the same extras as the wheel', () => {
  const project = readFileSync(new URL('../../../../python/pyproject.toml', import.meta.url), 'utf8')
  const section = project.split('[project.optional-dependencies]\n')[1]?.split('\n\n')[0] ?? ''
  const extras = section.split('\n').map((line) => line.split(' = '))
  assert.deepEqual(
    Object.fromEntries(extras.map(([name, list = '']) => [name, JSON.parse(list)])),
    trackerPackages,
  )
})

test("the closing spread in a fetched run's status is no point of this site's curve", async (t) => {
  const { add, read } = stateDirectory(t)
  add('swarm', 2, { step: 6, model: { before: 0, rounds: 1, exchanges: [], unproven: 0 } })
  const own = (await read())[0]?.points.filter(({ curve }) => curve === 'this peer')
  assert.deepEqual(
    own?.map(({ step }) => step),
    [2],
  )
})

test('the metrics of send stand beside the tests, also after more rounds, but are not packed', async (t) => {
  const { data, record, add, store, figuresOf } = stateDirectory(t)
  store([{ curve: 'this peer', step: 1, timeMs: 1, figures: {}, training: { loss: 1, gain: 0.4375 } }])
  store([testAt('this peer', 1, { loss: 1 })])
  record.carryOver('swarm', 'longer', 2)
  add('longer', 2)
  assert.deepEqual(await figuresOf('this peer'), [
    { loss: 1, 'loss in training': 1, 'gain in training': 0.4375 },
    { loss: 0.5 },
  ])
  const lines: string[] = []
  await curves({ data }, (line) => lines.push(line))
  assert.match(lines.join(), /^curve,step,time,loss,gain in training,loss in training\n.*Z,1,0\.4375,1\n/)
  const out = join(data, 'help.zip')
  await pack({ data, out, wholeLog: true }, () => {})
  const packed = Object.values(unzipSync(readFileSync(out))).map((file) => strFromU8(file))
  assert.match(packed.join(), /curve,step,time,loss\n/)
  assert.doesNotMatch(packed.join(), /gain|4375/)
})

test('NaN replaces the value of a repeated round, and the reverse, and the recorded figures stay finite', async (t) => {
  const { record, store, figuresOf } = stateDirectory(t)
  const broken = (step: number) => ({ ...testAt('this peer', step, {}), notFinite: ['dice'] })
  store([testAt('this peer', 1, { dice: 1 }), broken(2)])
  const run = store([broken(1), testAt('this peer', 2, { dice: 2 })])
  assert.deepEqual(await figuresOf('this peer'), [{ dice: null }, { dice: 2 }])
  assert.deepEqual(record.read(run)?.points[0]?.figures, {})
})

test("a metric that another site's last result lacks ends with NaN, and so does its mean", async (t) => {
  const { record, store, figuresOf } = stateDirectory(t)
  const own = [1, 2].map((step) => testAt('this peer', step, { dice: 1 }))
  record.end(store([...own, testAt('…other', 1, { dice: 0.5 }), testAt('…other', 2, {})]))
  assert.deepEqual(await figuresOf('…other'), [{ dice: 0.5 }, { dice: null }])
  assert.deepEqual(await figuresOf('mean of sites'), [{ dice: 0.75 }, { dice: null }])
})

test('the pooled curve has the training sites that publish, and waits for the results of a round', async (t) => {
  const { store, figuresOf } = stateDirectory(t)
  const peers = [
    { name: 'this peer', status: { ...status, swarm: { ...status.swarm, evaluators: ['judge'] } } },
  ]
  const others = [1, 2].flatMap((step) => [
    testAt('…small', step, { loss: 4 }, 10),
    testAt('…large', step, { loss: 8 }, 30),
    testAt('…judge', step, { loss: 100 }),
  ])
  store([...others, testAt('this peer', 1, { loss: 1, spread: 1 }, 40)], { peers })
  assert.deepEqual(await figuresOf('pooled'), [{ loss: 4, sites: 3 }])
  store([], { peers, isPublishing: false })
  assert.deepEqual(await figuresOf('pooled'), [
    { loss: 7, sites: 2 },
    { loss: 7, sites: 2 },
  ])
})

test('a run has its config, seed and attack as parameters, but no credential', async (t) => {
  const { store, read } = stateDirectory(t)
  const settings = { seed: 7, config: { lr: 0.1, widths: [4, 2], hf_token: 'MadeUpToken' } }
  store([], { peers: [...sampleSwarm(1).slice(0, 5), { name: 'peer 6' }], settings })
  assert.equal((await read())[0]?.parameters.attack, undefined)
  store([], { peers: sampleSwarm(1), settings })
  assert.deepEqual((await read())[0]?.parameters, {
    protocol: 'learn',
    rule: 'nnm>trmean',
    model: 'mlp',
    n: 7,
    f: 2,
    seed: 7,
    'config.lr': 0.1,
    'config.widths': '[4,2]',
    'config.hf_token': '***',
    attack: 'ipm:tau=10, equivocate',
    attackers: 2,
  })
})

test('a run is finished only if all of it has succeeded', async (t) => {
  const stateAfter = async (state: Partial<SwarmState>) => {
    const { record, store, read } = stateDirectory(t)
    record.end(store([], state))
    return (await read())[0]?.state
  }
  const failed = sampleSwarm(180, { failure: { code: 'AGREEMENT_DIVERGED', message: '' } })
  const failingAt = (i: number) => sampleSwarm(180).with(i, failed[i] ?? assert.fail())
  assert.equal(await stateAfter({ peers: failingAt(1) }), 'failed')
  assert.equal(await stateAfter({ peers: failingAt(6) }), 'finished')
  assert.equal(await stateAfter({ peers: sampleSwarm(9), earlyEnd: 'cancelled' }), 'cancelled')
  assert.equal(await stateAfter({ peers: [{ name: 'this peer', status, isUnfinished: true }] }), 'running')
})

test('a read-only directory has its curves', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'medoid-track-'))
  {
    using record = new RunRecord(join(data, 'runs.sqlite'))
    const run = record.begin({ swarm: 'swarm', name: 'heart', settings: '' })
    record.add(run, { state: siteState, points: [testAt('this peer', 1, { loss: 1 })] })
  }
  // Root ignores permissions, so a link to nowhere keeps SQLite from creating its log.
  symlinkSync(join(data, 'absent', 'log'), join(data, 'runs.sqlite-wal'))
  chmodSync(data, 0o555)
  t.after(() => {
    chmodSync(data, 0o700)
    rmSync(data, { recursive: true })
  })
  const [folder] = await findRunFolders(data)
  assert.deepEqual((await folder?.read())?.[0]?.points[0]?.figures, { loss: 1 })
  await curves({ data }, (csv) => assert.match(csv, /^this peer,1,.*,1$/m))
})

test('a stored run gets its seed from its swarm, and an unfinished run before it is cancelled', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'medoid-track-'))
  t.after(() => rmSync(data, { recursive: true }))
  await restoreDirectory('616f8cde', 'finished', data)
  const read = async () => (await (await findRunFolders(data))[0]?.read()) ?? []
  assert.equal((await read())[0]?.parameters.seed, 1)
  using record = new RunRecord(join(data, 'runs.sqlite'))
  for (const swarm of ['abandoned', record.originOf(1).swarm])
    record.add(record.begin({ swarm, name: 'heart', settings: '' }, true), { state: siteState, points: [] })
  assert.deepEqual(
    (await read()).map(({ state }) => state),
    ['finished', 'cancelled', 'running'],
  )
})

test("a private member's pack has none of its results", async (t) => {
  const { data, add } = stateDirectory(t)
  add('swarm', 8, { evaluation: { step: 8, accuracy: 0.8125, loss: 0.4375, samples: 1777 } })
  const lines = [
    'round 8/8 | accuracy 0.8125 at round 8',
    'done    8 rounds, loss 4.375e-1 on 1777 test samples.',
  ]
  writeFileSync(
    join(data, 'medoid.log'),
    lines.map((line) => `2026-01-02T03:04:05.678Z info  ${line}\n`).join(''),
  )
  const packed = async () => {
    const out = join(data, 'help.zip')
    await pack({ data, out, wholeLog: false }, () => {})
    return Object.values(unzipSync(readFileSync(out)))
      .map((file) => strFromU8(file))
      .join()
  }
  assert.match(await packed(), /8125/)
  writeFileSync(bookmarkPath(data), '')
  assert.doesNotMatch(await packed(), /\.8125|4\.?375|\b1777\b|0\.125/)
  assert.match(await packed(), /2026-01-02T03:04:05\.678Z info +round 8\/8 \| accuracy # at round 8/)
})
