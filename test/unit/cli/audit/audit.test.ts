/** `medoid audit` passes on medoid's sources, and fails on broken ones. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { type AuditFlags, audit } from '../../../../src/cli/audit/audit.ts'
import { gaussianEpsilon } from '../../../../src/lab/audit/statistics.ts'

const root = await mkdtemp(join(tmpdir(), 'medoid-audit-test-'))
after(() => rm(root, { recursive: true }))
const rows = Array.from({ length: 60 }, (_, i) => `${30 + i},${i % 3 ? 'flu' : 'gout'},${i % 2}`)
await writeFile(join(root, 'a.csv'), ['age,illness,ill', ...rows].join('\n'))

const settings = {
  model: 'table:hidden=4,layers=1',
  task: { data: 'own' },
  data: {
    kind: 'table',
    target: 'ill',
    classes: ['0', '1'],
    scales: { age: [60, 20] },
    levels: { illness: ['flu', 'gout'] },
  },
  // The canaries show most in few steps with little momentum, and a correct member then stays well below the limit.
  training: { steps: 4, momentum: 0.3 },
  agreement: { protocol: 'local-steps:local=5' },
  privacy: { epsilon: 8, sampling: 0.5 },
}
await writeFile(join(root, 'swarm.yaml'), JSON.stringify(settings))

function auditWith(fault?: string) {
  const cli = fileURLToPath(new URL('../../../../src/cli.ts', import.meta.url))
  const hooks = fault === undefined ? [] : ['--import', new URL(`faults.ts?${fault}`, import.meta.url).href]
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...hooks, cli, 'audit', '--swarm=swarm.yaml', '--dataset=a.csv', '--backend=cpu', '--json'],
    { cwd: root, encoding: 'utf8', env: { ...process.env, MEDOID_LEDGERS: join(root, 'ledgers') } },
  )
  assert.ok(stdout.startsWith('{'), stderr)
  return { status, stderr, tests: JSON.parse(stdout).tests }
}

test('the audit passes, finds the canaries and a clipped record, and leaves no ledger and no state', async () => {
  const { status, tests, stderr } = auditWith()
  assert.equal(status, 0, stderr)
  assert.ok(tests.canaries.epsilon > 5 && tests.canaries.epsilon < 8, tests.canaries.finding)
  assert.ok(tests.sensitivity.moved > 0.999, tests.sensitivity.finding)
  assert.deepEqual((await readdir(root)).sort(), ['a.csv', 'swarm.yaml'])
})

for (const [fault, failed] of Object.entries({
  'less-noise': 'canaries',
  'wrong-accountant': 'canaries',
  'no-clipping': 'canaries, sensitivity',
  'seeded-sampling': 'randomness',
  'seeded-learner': 'randomness',
}))
  test(`the audit fails with the fault ${fault}`, () => {
    const { status, stderr } = auditWith(fault)
    assert.equal(status, 1)
    assert.match(stderr, new RegExp(`PRIVACY_AUDIT_FAILED.*\\(${failed}\\)`))
  })

test('the audit refuses a swarm without privacy or with a script, a wrong epsilon, and missing data', async () => {
  const run = async (changes: object, flags: Partial<AuditFlags> = {}) => {
    const swarm = join(root, 'other.yaml')
    await writeFile(swarm, JSON.stringify({ ...settings, ...changes }))
    await audit(
      { swarm, backend: 'cpu', json: false, ...flags },
      { print: assert.fail, signal: new AbortController().signal },
    )
  }
  await assert.rejects(run({ privacy: undefined }), { code: 'PRIVACY_NOT_AUDITABLE' })
  await assert.rejects(run({ model: 10 }), { code: 'PRIVACY_NOT_AUDITABLE' })
  await assert.rejects(run({}, { epsilon: 0 }), { code: 'SWARM_BAD_VALUE' })
  await assert.rejects(run({}), { code: 'DAEMON_NO_DATASET' })
})

test("the epsilon of a Gaussian mechanism is the one that SciPy's normal distribution gives", () => {
  for (const [mu, epsilon] of [
    [0, 0],
    [0.1, 0.34067],
    [0.6, 2.44492],
    [2, 9.99726],
    [30, 577.01197],
  ] as const)
    assert.ok(Math.abs(gaussianEpsilon(mu, 1e-5) - epsilon) < 1e-4 * Math.max(1, epsilon), `${mu}`)
})
