import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { newIdentity } from '../../../../src/peer/identity.ts'
import {
  checkFounder,
  resolveSwarm,
  resolveUncheckedSwarm,
} from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import {
  formatSwarmDescription,
  formatSwarmFile,
  parseSwarmDescription,
  parseSwarmFile,
  readSwarmFile,
} from '../../../../src/settings/swarm-file/swarm-file.ts'
import { settingRows } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { learningRateSchedule } from '../../../../src/settings/training.ts'

test('the file that init writes reads back as the same settings', () => {
  const { settings: changed } = resolveSwarm({
    defaults: 'plain',
    n: 7,
    f: 2,
    name: 'night-run.2',
    task: { split: 'dirichlet' },
    data: { target: 'with space: and colon', classes: ['a', 'b'] },
    synchrony: { late: 0 },
    training: { learningRate: { kind: 'step', rate: 0.05 } },
  })
  for (const settings of [resolveSwarm({}).settings, changed])
    assert.deepEqual(parseSwarmFile(formatSwarmFile(settings)).settings, settings)
})

test('the file that init writes explains every setting and its allowed values', () => {
  const file = formatSwarmFile(resolveSwarm({}).settings).replaceAll(/\n\s*# /g, ' ')
  for (const { path, about, allowed } of settingRows()) {
    assert.ok(file.includes(about), `${path}: what it means`)
    assert.ok(allowed === undefined || file.includes(`(${allowed})`), `${path}: what is allowed`)
  }
})

test('a comment ends at any kind of line end', () => {
  for (const end of ['\n', '\r\n', '\r'])
    assert.equal(parseSwarmFile(`# a swarm${end}n: 7${end}`).settings.n, 7)
})

test('an empty file is a swarm with all defaults', () => {
  assert.deepEqual(parseSwarmFile('').settings, resolveSwarm({}).settings)
})

test('an error names the field, its value and the allowed values', () => {
  const cases: [string, string, RegExp][] = [
    ['n: 0', 'SWARM_BAD_VALUE', /n is 0 and must be a whole number from 1 to 256/],
    ['f: many', 'SWARM_BAD_VALUE', /f is "many" and must be a whole number/],
    ['synchrony: {late: x}', 'SWARM_BAD_VALUE', /synchrony\.late is "x" and must be f or a whole number/],
    [
      'task: {split: even}',
      'SWARM_BAD_VALUE',
      /task\.split is "even" and must be auto or own or iid or dirichlet/,
    ],
    ['task: 3', 'SWARM_BAD_VALUE', /task is 3 and must be a mapping of settings/],
    ['- n', 'SWARM_BAD_VALUE', /the swarm file is \["n"\] and must be a mapping/],
    [
      'training: {learningRate: {rate: 0}}',
      'SWARM_BAD_VALUE',
      /training\.learningRate\.rate is 0 .* above 0/,
    ],
    ['membership: {peers: [me]}', 'SWARM_BAD_VALUE', /membership\.peers\.0 is "me" and must be a peer id/],
    ['speed: 3', 'SWARM_UNKNOWN_FIELD', /no setting speed\. Settings here: edition, name, n, f, /],
    ['task: {dat: mnist}', 'SWARM_UNKNOWN_FIELD', /no setting task\.dat\. Settings here: data, split, alpha/],
    ['agreement: {rule: krumm}', 'GAR_UNKNOWN_RULE', /krumm/],
    ['agreement: {protocol: teach}', 'AGREEMENT_UNKNOWN_PROTOCOL', /teach.*learn/],
    ['agreement: {protocol: "draco:code=morse"}', 'AGREEMENT_BAD_PARAMETER', /code=morse.*repetition/],
    [
      'n: 256\nagreement: {protocol: draco}',
      'SWARM_BAD_VALUE',
      /n is 256 and must be .* 1 to 255, with 1 servers/,
    ],
    ['membership: {roles: {peer: [me]}}', 'SWARM_BAD_VALUE', /roles\.peer\.0 is "me" and must be a peer id/],
    ['n: [', 'SWARM_NOT_YAML', /line 1/],
    ['n: 3\nn: 4', 'SWARM_NOT_YAML', /unique/],
    ['a: &a [1]\nb: *a', 'SWARM_NOT_YAML', /[Aa]lias/],
  ]
  for (const [file, code, message] of cases)
    assert.throws(() => parseSwarmFile(file), { code, message }, file)
})

test('the error for a name with an umlaut says which letters are allowed', () => {
  assert.throws(() => resolveSwarm({ defaults: 'plain', name: 'Zürich' }), /ASCII letters \(A to Z, a to z\)/)
})

test('a listed swarm must list at least n - 1 peers besides the founder', async () => {
  const [one, two] = [(await newIdentity()).peer, (await newIdentity()).peer]
  const listed = (peers: string[]) =>
    resolveSwarm({ defaults: 'plain', n: 3, membership: { policy: 'listed', peers } })
  assert.throws(() => listed([one, one]), { code: 'SWARM_LIST_TOO_SHORT' })
  assert.deepEqual(listed([one, two]).settings.membership.peers, [one, two])
})

test('servers are added to n: the list must include them, and roles can be reserved', async () => {
  const [a = '', b = '', c = ''] = await Promise.all([1, 2, 3].map(async () => (await newIdentity()).peer))
  const draco = (membership: object, n = 3) =>
    resolveUncheckedSwarm({ n, agreement: { protocol: 'draco' }, membership })
  assert.throws(() => draco({ policy: 'listed', peers: [a, b] }), { code: 'SWARM_LIST_TOO_SHORT' })
  draco({ policy: 'listed', peers: [a, b, c] })

  const swarm = draco({ roles: { server: [b], worker: [a] } })
  const { servers, trainer, trainers, named } = swarm.roles
  assert.deepEqual([servers, trainer, trainers], [['server'], 'worker', 3])
  assert.deepEqual([named.get(a), named.get(b), named.get(c)], ['worker', 'server', undefined])
  checkFounder(swarm, c)

  const cases: [object, RegExp][] = [
    [{ roles: { server: [a, b] } }, /the role server has 1 places and is reserved for 2 peers/],
    [{ roles: { dealer: [a] } }, /the role dealer has 0 places/],
    [{ roles: { server: [a], worker: [a] } }, /named twice/],
  ]
  for (const [membership, message] of cases)
    assert.throws(() => draco(membership), { code: 'SWARM_BAD_ROLES', message })
})

test('reserved roles must leave one for the founder, and be for peers that may join', async () => {
  const [a = '', b = '', c = ''] = await Promise.all([1, 2, 3].map(async () => (await newIdentity()).peer))
  const full = resolveSwarm({
    defaults: 'plain',
    ...{ n: 1, f: 0, agreement: { protocol: 'draco' } },
    membership: { roles: { server: [a], worker: [b] } },
  })
  checkFounder(full, b)
  assert.throws(() => checkFounder(full, c), { code: 'SWARM_BAD_ROLES', message: /no role is left/ })
  const listed = resolveSwarm({
    defaults: 'plain',
    ...{ n: 1, f: 0, agreement: { protocol: 'draco' } },
    membership: { policy: 'listed', peers: [b], roles: { server: [a] } },
  })
  checkFounder(listed, a)
  assert.throws(() => checkFounder(listed, b), {
    code: 'SWARM_BAD_ROLES',
    message: /not in membership\.peers/,
  })
})

test('the error for a missing file names the command that creates one', async () => {
  await assert.rejects(readSwarmFile('/nowhere/swarm.yaml'), {
    code: 'SWARM_UNREADABLE',
    message: /medoid init \/nowhere\/swarm\.yaml/,
  })
  const directory = await mkdtemp(join(tmpdir(), 'medoid-swarm-'))
  await writeFile(join(directory, 'swarm.yaml'), 'n: 5')
  assert.equal((await readSwarmFile(join(directory, 'swarm.yaml'))).settings.n, 5)
  await rm(directory, { recursive: true })
})

test('equal settings have one description, however their file was laid out', () => {
  const descriptionOf = (file: string) => formatSwarmDescription(parseSwarmFile(file).settings)
  const one = descriptionOf('n: 7\nf: 2\ntask: {alpha: 0.5, data: mnist}')
  const other = descriptionOf('# seven\ntask:\n  data: mnist\nf: 2\nn: 7')
  assert.equal(one, other)
  assert.notEqual(one, descriptionOf('n: 7'))
  // The word `auto` is never signed.
  const { lookupTables: _, ...signed } = parseSwarmFile('n: 7\nf: 2').settings
  assert.deepEqual(parseSwarmDescription(one).settings, signed)
})

test('a description from another machine is checked like a file', () => {
  assert.throws(() => parseSwarmDescription('{"n":0}'), { code: 'SWARM_BAD_VALUE' })
  assert.throws(() => parseSwarmDescription('{"future":1}'), { code: 'SWARM_UNKNOWN_FIELD' })
  assert.throws(() => parseSwarmDescription('n: 3'), { code: 'SWARM_NOT_YAML' })
})

test('by default as many honest members may be late as may attack', () => {
  assert.equal(resolveSwarm({ defaults: 'plain', n: 7, f: 2 }).plan.late, 2)
  assert.equal(resolveSwarm({ defaults: 'plain', n: 7, f: 2, synchrony: { late: 0 } }).plan.late, 0)
})

test('each kind of learning rate has its own settings', () => {
  const schedule = (learningRate: object) =>
    learningRateSchedule(resolveSwarm({ defaults: 'plain', training: { learningRate } }).settings.training)
  assert.deepEqual(schedule({ rate: 0.2 }), { kind: 'constant', rate: 0.2, warmUp: 0 })
  assert.deepEqual(schedule({ kind: 'step', rate: 0.2, everySteps: 10 }), {
    kind: 'step',
    rate: 0.2,
    factor: 0.5,
    every: 10,
    warmUp: 0,
  })
  assert.deepEqual(schedule({ kind: 'inverse', rate: 0.2 }), {
    kind: 'inverse',
    rate: 0.2,
    decay: 0.01,
    warmUp: 0,
  })
})
