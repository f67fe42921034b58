import assert from 'node:assert/strict'
import { test } from 'node:test'
import { predictCost } from '../../../../src/daemon/cost/predict-cost.ts'
import {
  checkLearner,
  dataSource,
  learnerOptions,
  requiredBackend,
} from '../../../../src/daemon/learner/open-learner.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { resolveSwarm, resolveUncheckedSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

const members = ['p1', 'p2', 'p3'].map((peer) => ({ peer, role: 'peer' }))
const options = (task: object, more = {}) =>
  learnerOptions({ swarm: resolveUncheckedSwarm({ task }), members, self: 'p2', backend: 'cpu', ...more })
    .data

test('a member takes the share at its position in the roster', () => {
  const { index, members, split, source } = options({ split: 'dirichlet', alpha: 2 })
  assert.deepEqual(
    { index, members, split, source },
    {
      index: 1,
      members: 3,
      split: { kind: 'dirichlet', alpha: 2 },
      source: 'mnist',
    },
  )
})

test('with the split own, a peer trains on all data of its own directory', () => {
  const { index, members, source } = options({ split: 'own' }, { dataset: '/mine' })
  assert.deepEqual({ index, members, source }, { index: 0, members: 1, source: '/mine' })
})

test('a path comes from the peer itself: where members have their own data, one without is refused', () => {
  const task = { data: 'own', split: 'own' }
  const data = { classes: ['cat', 'dog'] }
  const swarm = resolveUncheckedSwarm({ task, data })
  const { source, samples } = dataSource(swarm, '/mine')
  assert.deepEqual([source, samples?.classes], ['/mine', ['cat', 'dog']])
  assert.throws(() => dataSource(swarm, undefined), { code: 'DAEMON_NO_DATASET' })
  assert.throws(() => resolveUncheckedSwarm({ task: { data: '/home/joiner/patients' } }), {
    code: 'SWARM_BAD_VALUE',
  })
})

test('only small pictures are trained without a file of the model', () => {
  const kindOf = (settings: object) => resolveUncheckedSwarm(settings).modelKind
  const own = { task: { data: 'own' } }
  assert.equal(kindOf({}), 'reference')
  assert.equal(kindOf({ ...own, data: { classes: ['cat', 'dog'] } }), 'reference')
  assert.equal(kindOf({ ...own, data: { kind: 'table' } }), 'file')
  assert.equal(kindOf({ model: 'resnet' }), 'file')
  assert.equal(kindOf({ training: { optimiser: { kind: 'adam' } } }), 'file')
  assert.equal(kindOf({ model: 3 }), 'own')
  assert.throws(() => kindOf({ model: 'resnet50' }), { code: 'MODEL_UNKNOWN' })
  assert.equal(kindOf({ model: 'resnet', agreement: { protocol: 'draco' } }), 'file')
})

test('balanced batches are refused only where members predict no class, with the reason', () => {
  const resolve = (data: object) =>
    resolveUncheckedSwarm({ model: 'table', task: { data: 'own' }, data, training: { batches: 'balanced' } })
  resolve({ kind: 'table' })
  resolve({ kind: 'images' })
  assert.throws(() => resolve({ kind: 'table', predict: 'number' }), /must be auto or uniform: .* a number/)
  assert.throws(() => resolve({ kind: 'text' }), /must be auto or uniform: .* the next token/)
})

test('only attacks on the data change the samples', () => {
  assert.equal(options({}).poison, undefined)
  assert.equal(options({}, { attack: { kind: { poison: 'backdoor' } } }).poison, 'backdoor')
})

test('a server has no share, and under a protocol with shared data every trainer has all samples', () => {
  const cast = ['server', 'worker', 'worker'].map((role, i) => ({ peer: `p${i + 1}`, role }))
  const swarm = resolveSwarm({ defaults: 'plain', agreement: { protocol: 'draco' } })
  const of = (self: string) => learnerOptions({ swarm, members: cast, self, backend: 'auto' })
  const { data: served } = of('p1')
  // It steps as the others would: whoever has all has momentum at the step.
  assert.deepEqual([served.index, served.split?.kind], [undefined, 'whole'])
  const { data } = of('p3')
  assert.deepEqual([data.index, data.members, data.split?.kind], [1, 2, 'whole'])
})

test('protocols that compare gradients require the backend with reproducible bits, and refuse others', () => {
  for (const protocol of ['draco', 'draco:code=cyclic', 'btard']) {
    const swarm = resolveSwarm({ defaults: 'plain', agreement: { protocol } })
    for (const choice of ['auto', 'wasm'] as const) assert.equal(requiredBackend(swarm, choice), 'wasm')
    for (const choice of ['tensorflow', 'webgpu', 'cpu'] as const)
      assert.throws(
        () => requiredBackend(swarm, choice),
        (error) => isCodedError(error, 'DAEMON_WRONG_BACKEND') && error.message.includes(choice),
      )
  }
  const swarm = resolveSwarm({ defaults: 'plain', agreement: { protocol: 'aggregathor' } })
  for (const choice of ['auto', 'webgpu'] as const) assert.equal(requiredBackend(swarm, choice), choice)
})

test("a learner of one's own must have as many parameters as the swarm's model", () => {
  const learner = quadraticLearner({
    center: new Float32Array(3),
    schedule: { kind: 'constant', rate: 0.1 },
  })
  checkLearner(resolveSwarm({ defaults: 'plain', model: 3 }), learner)
  checkLearner(resolveSwarm({ defaults: 'plain', model: 'mlp' }), undefined)
  assert.throws(() => checkLearner(resolveSwarm({ defaults: 'plain', model: 4 }), learner), {
    code: 'DAEMON_WRONG_DIMENSION',
  })
  assert.throws(() => checkLearner(resolveSwarm({ defaults: 'plain', model: 3 }), undefined), {
    code: 'DAEMON_NO_LEARNER',
  })
})

test("a trainer must start from the founder's first model", () => {
  const learner = quadraticLearner({
    center: Float32Array.of(1, 2, 3),
    schedule: { kind: 'constant', rate: 1 },
  })
  const trainer = { ...learner, layout: [], firstModel: 'a'.repeat(64) }
  checkLearner(resolveSwarm({ defaults: 'plain', model: 3 }), trainer)
  checkLearner(resolveSwarm({ defaults: 'plain', model: 3, firstModel: trainer.firstModel }), trainer)
  assert.throws(
    () => checkLearner(resolveSwarm({ defaults: 'plain', model: 3, firstModel: 'b'.repeat(64) }), trainer),
    {
      code: 'DAEMON_OTHER_FIRST_MODEL',
    },
  )
})

test('the data leave disk space for the models, and for the vectors of members under streaming', () => {
  const swarm = resolveSwarm({ defaults: 'plain', n: 8, f: 1, model: 1e8 })
  const reservedBytes = predictCost(swarm).disk.underAttack
  assert.ok(reservedBytes > 15e9, `${reservedBytes}`)
  assert.equal(options({}, { reservedBytes }).reservedBytes, reservedBytes)
})
