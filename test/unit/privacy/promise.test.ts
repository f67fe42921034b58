/** Whatever the founder signs, and however a member starts again, the member spends at most what it has chosen. */
import assert from 'node:assert/strict'
import {
  appendFile,
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  realpath,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import type { KnownSwarm } from '../../../src/daemon/membership/find-swarm.ts'
import { openPrivacy } from '../../../src/daemon/start/open-privacy.ts'
import { completeOptions, type DaemonOptions } from '../../../src/daemon/start/options.ts'
import { type Learner, wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { accountFor, type GaussianSteps } from '../../../src/privacy/accountant.ts'
import { placesOf, readBookmark, writeBookmark } from '../../../src/privacy/bookmarks.ts'
import type { PrivacyStatus } from '../../../src/results/status/status.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../src/settings/swarm-file/swarm-file.ts'
import type { SwarmInput } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { Cleanup } from '../../../src/util/cleanup.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'
import { silentLog } from '../../../src/util/log.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const data = { kind: 'table', classes: ['0', '1'], scales: { age: [60, 20] } } satisfies SwarmInput['data']
const swarm = {
  task: { data: 'own' },
  data,
  model: 'table',
  training: { steps: 4 },
  agreement: { protocol: 'local-steps:local=2' },
  privacy: { epsilon: 3 },
} satisfies SwarmInput
const plain = { ...swarm, privacy: undefined }

interface Start extends Partial<DaemonOptions> {
  /** The gradients that the protocol asks for. @default more than any run has */
  readonly asks?: number
  readonly isMember?: boolean
  readonly isContinuing?: boolean
  readonly during?: (status: PrivacyStatus, learner: Learner) => Promise<unknown>
}

/** A machine with one data set. `releases` is what really left it, as seen from below the ledger. */
async function site(t: TestContext) {
  const root = await realpath(await mkdtemp(join(tmpdir(), 'medoid-promise-')))
  t.after(() => rm(root, { recursive: true }))
  process.env.MEDOID_LEDGERS = join(root, 'ledgers')
  const at = (name: string) => join(root, name)
  await mkdir(at('records'))
  await writeFile(at('records/a.csv'), '')
  const releases: GaussianSteps[] = []
  const start = async (
    input: SwarmInput,
    { asks = 50, isMember, isContinuing, during, ...given }: Start = {},
  ) => {
    const resolved = resolveSwarm({ defaults: 'plain', ...input })
    const id = toHex(sha256(formatSwarmDescription(resolved.settings)))
    const known = { ...resolved, id, isContinuing, ...(isMember && { membership: {} }) } as KnownSwarm
    const options = completeOptions({
      data: at('state'),
      dataset: at('records'),
      origin: { kind: 'resume' },
      ...given,
    })
    await mkdir(options.data, { recursive: true })
    const cleanup = new Cleanup()
    try {
      const privacy = await openPrivacy({ options, data: options.data, log: silentLog, cleanup }, known)
      if (privacy === undefined) return assert.fail('trains without noise')
      const { sampling, noise, countNoise, counts } = privacy.mechanism
      let computed = 0
      const inner = quadraticLearner({ center: new Float32Array(1), schedule: { kind: 'constant', rate: 1 } })
      const gradient = async () => new Float32Array([++computed])
      const unpaid = {
        evaluate: () => assert.fail('fails on a test record'),
        takeSteps: () => assert.fail('unpaid'),
      }
      const learner = privacy.guard(wrapLearner(inner, { gradient, ...unpaid }), counts ?? [100, 200])
      await during?.(privacy.status() ?? assert.fail(), learner)
      for (let step = 1; step <= asks; step++) await learner.gradient({ step })
      releases.push({ sampling, noise, steps: computed })
      if (computed > 0 && counts === undefined) releases.push({ sampling: 1, noise: countNoise, steps: 1 })
      return { ...(privacy.status() ?? assert.fail()), computed, counts }
    } finally {
      await cleanup.run()
    }
  }
  return { at, start, spent: () => accountFor(releases, 1e-5).epsilon }
}

test("a member uses the smaller of its epsilon and the swarm's, and computes only the planned steps", async (t) => {
  for (const [epsilon, limit] of [
    [1, 1],
    [8, 3],
    [undefined, 3],
  ] as const) {
    const { start, spent } = await site(t)
    const status = await start(swarm, { epsilon })
    assert.deepEqual([status.computed, status.limit, status.budget], [8, limit, limit])
    assert.ok(spent() <= limit && spent() > 0.999 * limit && Math.abs(status.epsilon - spent()) < 1e-9)
    assert.equal((await stat(status.ledger)).mode & 0o077, 0)
  }
})

test('a restart keeps the noise and the counts, pays again for a broken round, and cannot raise epsilon', async (t) => {
  const { start, spent } = await site(t)
  const first = await start(swarm, { epsilon: 1, budget: 10, asks: 3 })
  const second = await start(swarm, { isMember: true, asks: 1 })
  const third = await start(swarm, { isMember: true, epsilon: 20 })
  assert.deepEqual([first.steps, second.steps, third.steps, third.computed], [4, 6, 8, 2])
  assert.deepEqual([third.noise, third.counts, third.limit], [first.noise, [100, 200], 1])
  assert.equal((await start(swarm, { isMember: true })).computed, 0)
  assert.ok(spent() <= 1)
})

test('an epsilon that was given before the first round, or lowered later, holds without the option', async (t) => {
  const { start, spent } = await site(t)
  await start(swarm, { epsilon: 2, budget: 10, asks: 0 })
  const { limit, epsilon } = await start(swarm, { asks: 2 })
  assert.equal(limit, 2)
  await start(swarm, { isMember: true, epsilon: epsilon + 0.001, asks: 0 })
  assert.equal((await start(swarm, { isMember: true })).computed, 0)
  assert.ok(spent() <= epsilon + 0.001)
})

test('a continued run keeps the epsilon and the ledger of data that have moved', async (t) => {
  const { at, start } = await site(t)
  const first = await start(swarm, { epsilon: 0.5, budget: 10 })
  await rename(at('records'), at('moved'))
  const [next, moved] = [
    { ...swarm, name: 'next' },
    { dataset: at('moved'), isContinuing: true },
  ]
  await assert.rejects(start(next, moved), { code: 'PRIVACY_LEDGER_UNCLEAR' })
  const { limit, total } = await start(next, { ...moved, ledger: first.ledger })
  assert.ok(limit === 0.5 && total > first.total, `${limit} ${total}`)
})

test('a start that has charged nothing leaves its budget only if the member chose it', async (t) => {
  for (const [budget, expected] of [
    [undefined, 1],
    [20, 20],
  ] as const) {
    const { start } = await site(t)
    const lax = { ...swarm, privacy: { epsilon: 20 } }
    await start(lax, { asks: 0 })
    await start(lax, { budget, asks: 0 })
    assert.equal((await start(lax, { epsilon: 1 })).budget, expected)
  }
})

test('a further run finds the ledger from any state directory, by any name of the data', async (t) => {
  const { at, start } = await site(t)
  await start(swarm, { ledger: at('own.ledger') })
  await symlink(at('records'), at('link'))
  const next = { ...swarm, name: 'next' }
  const fresh = { data: at('fresh') }
  await assert.rejects(start(next, { ...fresh, dataset: at('link') }), { code: 'PRIVACY_OVER_BUDGET' })
  await assert.rejects(start(next, { ...fresh, budget: 6 }), {
    code: 'PRIVACY_BUDGET_FIXED',
    message: /Pass --budget \d/,
  })
  await assert.rejects(start(swarm, fresh), { code: 'PRIVACY_RUN_SPENT' })
  for (const dataset of [at('records/a.csv'), at('.')])
    await assert.rejects(start(next, { ...fresh, dataset }), { code: 'PRIVACY_LEDGER_UNCLEAR' })
})

test('the error of a run that does not fit names the largest epsilon that does', async (t) => {
  const { start, spent } = await site(t)
  await start(swarm, { budget: 3.3 })
  const next = { ...swarm, name: 'next' }
  const message = await start(next).then(() => '', String)
  const epsilon = Number(/PRIVACY_OVER_BUDGET.*3\.00 of 3\.3 .*--epsilon ([\d.]+)\./.exec(message)?.[1])
  assert.ok(epsilon > 0, message)
  await assert.rejects(start(next, { epsilon: epsilon + 0.1 }), { code: 'PRIVACY_OVER_BUDGET' })
  const { total } = await start(next, { epsilon })
  assert.ok(spent() <= total + 1e-9 && total <= 3.3 && total > 3.2, `${total}`)
})

test('a swarm without privacy is refused by every option, and on data with a ledger', async (t) => {
  const { at, start } = await site(t)
  for (const given of [{ epsilon: 1 }, { budget: 1 }, { ledger: at('l') }, { unit: 'patient' }])
    await assert.rejects(start(plain, given), { code: 'PRIVACY_NOT_OFFERED' })
  await assert.rejects(start(plain), /trains without noise/)
  await start(swarm, { asks: 0 })
  for (const given of [{}, { data: at('fresh') }, { data: at('fresh'), dataset: at('records/a.csv') }])
    await assert.rejects(start(plain, given), { code: 'PRIVACY_NOT_OFFERED' })
  // A member of an ordinary swarm may return with other data than it joined with.
  const member = { data: at('fresh'), isMember: true }
  await assert.rejects(start(plain, member), { code: 'PRIVACY_NOT_OFFERED' })
  for (const given of [{}, member])
    await assert.rejects(start(plain, { ...given, ledger: false }), /trains without noise/)
})

test('a damaged bookmark or an unreadable folder of ledgers does not lift that refusal', async (t) => {
  const { at, start } = await site(t)
  const startPlain = (dataset: string) => start(plain, { data: at('fresh'), dataset: at(dataset) })
  await start(swarm, { asks: 0 })
  await writeFile(placesOf(at('records')).bookmark, '{')
  for (const overlapping of ['records', 'records/a.csv', '.'])
    await assert.rejects(startPlain(overlapping), { code: 'PRIVACY_LEDGER_DAMAGED' })
  await writeFile(at('other.csv'), '')
  await assert.rejects(startPlain('other.csv'), /trains without noise/)
  // Permissions do not bind root, but nobody can read a link to itself.
  await rm(at('ledgers'), { recursive: true })
  await symlink('ledgers', at('ledgers'))
  await assert.rejects(startPlain('records'), { code: 'PRIVACY_LEDGER_FAILED' })
  await assert.rejects(start(plain, { data: at('fresh'), ledger: false }), /trains without noise/)
})

test('settings and options that would send something without noise are refused', async (t) => {
  const { start } = await site(t)
  const learner = quadraticLearner({ center: new Float32Array(1), schedule: { kind: 'constant', rate: 1 } })
  const declared = Object.assign(wrapLearner(learner, {}), { startPrivate: async () => [1] })
  const unsupported: readonly (readonly [SwarmInput, Start?])[] = [
    [{ agreement: { protocol: 'learn' } }],
    [{ agreement: { protocol: 'local-sgd' } }],
    [{ task: { data: 'own', split: 'iid' } }],
    [{ task: { data: 'mnist' }, model: 'mlp' }],
    [{ data: { ...data, reading: 1 } }],
    [{ data: { kind: 'text', tokens: 'words' } }],
    [{ data: { kind: 'images', classes: ['a', 'b'], normalise: 'all' } }],
    [{ training: { steps: 100_001 } }],
    [{}, { publishMetrics: true }],
    [{}, { publishScores: true }],
    [{}, { publishOwn: true }],
    [{}, { ledger: false }],
    [{ model: 1 }, { learner }],
    [{ data: { ...data, group: 'patient' } }, { learner: declared, unit: 'patient' }],
  ]
  for (const [change, given] of unsupported)
    await assert.rejects(start({ ...swarm, ...change }, given), { code: 'PRIVACY_UNSUPPORTED' })
  for (const change of [{ classes: [] }, { scales: undefined }])
    await assert.rejects(start({ ...swarm, data: { ...data, ...change } }), { code: 'PRIVACY_NO_FACTS' })
  await assert.rejects(start({ ...swarm, privacy: { epsilon: 1, delta: 0.01 } }), { code: 'SWARM_BAD_VALUE' })
  for (const given of [{ epsilon: 0 }, { epsilon: Number.NaN }, { budget: Number.POSITIVE_INFINITY }])
    await assert.rejects(start(swarm, given), { code: 'SWARM_BAD_VALUE' })
})

test('the founder cannot change what counts as a record', async (t) => {
  const { at, start } = await site(t)
  await assert.rejects(start(swarm, { unit: 'patient' }), { code: 'PRIVACY_OTHER_UNIT' })
  await start({ ...swarm, data: { ...data, group: 'patient' } }, { budget: 10 })
  for (const group of [undefined, 'visit'])
    await assert.rejects(start({ ...swarm, data: { ...data, group } }, { data: at('fresh') }), {
      code: 'PRIVACY_OTHER_UNIT',
    })
})

test('PRIVACY_OTHER_UNIT recommends only what lets the member start', async (t) => {
  const grouped = { ...swarm, data: { ...data, group: 'patient' } }
  const scripted = { ...grouped, model: 1 }
  const text = { ...swarm, model: 'gpt', data: { kind: 'text', tokens: 'bytes' } } satisfies SwarmInput
  const inner = quadraticLearner({ center: new Float32Array(1), schedule: { kind: 'constant', rate: 1 } })
  const learner = Object.assign(inner, { startPrivate: () => {} })

  const fresh = await site(t)
  const unit = 'patient'
  await assert.rejects(fresh.start(swarm, { unit }), /Ask the founder to set data\.group to patient\.$/)
  await assert.rejects(fresh.start(text, { unit }), /one sample or one text file, and leave out --unit\.$/)
  await assert.rejects(fresh.start(scripted, { learner, unit }), /one record, and leave out --unit\.$/)
  await fresh.start(scripted, { learner, budget: 10 })
  await assert.rejects(fresh.start(grouped), /only in a swarm of scripts, or in one without data\.group\.$/)
  await fresh.start(swarm)

  const unspent = await site(t)
  await unspent.start(grouped, { unit, asks: 0 })
  await assert.rejects(unspent.start(scripted, { learner }), /without --unit in a new --data directory\.$/)
  await unspent.start(scripted, { learner, data: unspent.at('new') })

  const spent = await site(t)
  await spent.start(grouped, { budget: 10 })
  await assert.rejects(
    spent.start(scripted, { learner }),
    /only in a swarm with data\.group: patient and a built-in or ONNX model\.$/,
  )
  await spent.start({ ...grouped, name: 'second' })
})

test('a ledger that is missing, changed, shortened or older is an error, and a torn last line is none', async (t) => {
  const { at, start } = await site(t)
  const { ledger } = await start(swarm, { asks: 6 })
  const text = await readFile(ledger, 'utf8')
  const lines = text.split(/(?<=\n)/)
  const damaged = [
    '',
    text.replace('"budget":3', '"budget":9'),
    text.slice(0, -1),
    `${text.slice(0, -1)}\v`,
    lines.slice(0, -1).join(''),
    lines.toSpliced(2, 1).join(''),
  ]
  for (const given of [{ isMember: true }, { data: at('fresh') }]) {
    for (const contents of damaged) {
      await writeFile(ledger, contents)
      await assert.rejects(start(swarm, given), { code: 'PRIVACY_LEDGER_DAMAGED' })
    }
    await rm(ledger)
    await assert.rejects(start(swarm, given), { code: 'PRIVACY_LEDGER_MISSING' })
  }
  await writeFile(ledger, text)
  await appendFile(ledger, '{"time":"20')
  assert.equal((await start(swarm, { isMember: true })).computed, 2)
  assert.equal((await start(swarm, { isMember: true })).steps, 8)
})

test('a member cannot move to a new ledger, but can move its data and its ledger', async (t) => {
  const { at, start } = await site(t)
  const { ledger } = await start(swarm, { asks: 2 })
  const member = { isMember: true, dataset: at('copy') }
  await cp(at('records'), at('copy'), { recursive: true })
  await assert.rejects(start(swarm, member), { code: 'PRIVACY_LEDGER_UNCLEAR' })
  await assert.rejects(start(swarm, { ...member, ledger: at('new') }), { code: 'PRIVACY_LEDGER_MISSING' })
  await assert.rejects(start(swarm, { ...member, data: at('emptied') }), { code: 'PRIVACY_LEDGER_MISSING' })
  await rename(ledger, at('moved'))
  assert.equal((await start(swarm, { ...member, ledger: at('moved') })).computed, 6)
  await assert.rejects(start({ ...swarm, name: 'next' }, { data: at('fresh'), dataset: at('copy') }), {
    code: 'PRIVACY_OVER_BUDGET',
  })
})

test('two peers cannot use one ledger, and a ledger that vanishes during a run stops it', async (t) => {
  const { at, start, spent } = await site(t)
  const during = async ({ ledger }: PrivacyStatus) => {
    await assert.rejects(start(swarm, { data: at('second') }), { code: 'PRIVACY_LEDGER_IN_USE' })
    await rm(ledger)
  }
  await assert.rejects(start(swarm, { during }), { code: 'PRIVACY_LEDGER_FAILED' })
  assert.equal(spent(), 0)
})

test('random swarms and restarts never spend more than the budget, or than the ledger says', async (t) => {
  const random = seededRandom(1, 'hostile founder')
  const pick = <T>(...values: T[]) => values[random.below(values.length)] as T
  const { at, start, spent } = await site(t)
  const swarms = Array.from({ length: 8 }, (_, seed) => ({
    ...swarm,
    seed,
    training: { steps: pick(1, 3, 1000) },
    agreement: { protocol: `local-steps:local=${pick(1, 5)}` },
    privacy: {
      epsilon: pick(1, 2, 20),
      sampling: pick(0.001, 0.3, 1),
      delta: pick(1e-5, 1e-12),
      clip: pick(0.001, 1000),
    },
  }))
  await start(swarm, { epsilon: 1, budget: 3 })
  const outcomes = new Set<unknown>()
  for (let i = 0; i < 30; i++) {
    const given = {
      data: at(`state-${random.below(3)}`),
      epsilon: pick(undefined, 1, 20),
      isMember: pick(true, false),
      asks: pick(1, 7),
    }
    const status = await start(pick(...swarms), given).catch((error) => {
      assert.ok(isCodedError(error), error)
      outcomes.add(error.code)
    })
    if (status) assert.ok(spent() <= status.total + 1e-9 && status.total <= 3)
    if (status) outcomes.add(status.computed > 0)
  }
  assert.ok(
    outcomes.has(true) && outcomes.has('PRIVACY_OVER_BUDGET') && spent() > 1.5,
    `${[...outcomes]} ${spent()}`,
  )
})

test('files that an earlier swarm has left in the state directory are not there to be served', async (t) => {
  const { at, start } = await site(t)
  await mkdir(at('state'))
  for (const name of ['data-facts.json', 'first-model.onnx']) await writeFile(at(`state/${name}`), 'old')
  await start(swarm, { asks: 0 })
  assert.deepEqual(await readdir(at('state')), ['privacy.json'])
})

test('a protocol has no way to train beside the paid gradients, and a failing measurement does not end the run', async (t) => {
  const { start } = await site(t)
  const during = async (_: PrivacyStatus, learner: Learner) => {
    const methods = Object.entries(learner).flatMap(([name, value]) =>
      typeof value === 'function' ? name : [],
    )
    assert.deepEqual(methods.sort(), ['apply', 'close', 'evaluate', 'gradient', 'load', 'parameters'])
    assert.equal((await learner.evaluate()).samples, 0)
  }
  await start(swarm, { during })
})

test('an attack that trains without noise is refused on data with a ledger', async (t) => {
  const { start } = await site(t)
  await start(swarm, { asks: 2 })
  const attack = { kind: parseAttack('in-noise'), colluders: [] }
  await assert.rejects(start(swarm, { attack, isMember: true }), { code: 'PRIVACY_NOT_OFFERED' })
})

test('a founder weakens no privacy option of a member', async (t) => {
  const { at, start } = await site(t)
  for (const given of [{ epsilon: 1 }, { budget: 1 }, { unit: 'patient' }, { ledger: at('own.ledger') }])
    await assert.rejects(start(plain, given), { code: 'PRIVACY_NOT_OFFERED' })
  await assert.rejects(start(swarm, { unit: 'patient' }), { code: 'PRIVACY_OTHER_UNIT' })
  await assert.rejects(start(swarm, { budget: 1, epsilon: 2 }), /budget/)
})

test('records that are renamed or copied get no second budget, and do not train without noise', async (t) => {
  const { at, start } = await site(t)
  await writeFile(at('records/a.csv'), 'age,label\n61,1\n')
  const { ledger } = await start(swarm)
  await cp(at('records/a.csv'), at('copy.csv'))
  await rename(at('records'), at('renamed'))
  const next = { ...swarm, name: 'next' }
  for (const name of ['copy.csv', 'renamed', 'renamed/a.csv']) {
    const moved = { data: at('fresh'), dataset: at(name) }
    await assert.rejects(start(next, moved), { code: 'PRIVACY_LEDGER_UNCLEAR' })
    await assert.rejects(start(plain, moved), { code: 'PRIVACY_NOT_OFFERED' })
  }
  await assert.rejects(start(next, { data: at('fresh'), dataset: at('renamed'), ledger }), {
    code: 'PRIVACY_OVER_BUDGET',
  })
  await writeFile(at('other.csv'), 'age,label\n47,0\n')
  assert.equal((await start(next, { data: at('other'), dataset: at('other.csv') })).computed, 8)
})

test('a bookmark without digests, as 0.13.0 wrote it, protects a copy and moved data', async (t) => {
  const { at, start } = await site(t)
  await writeFile(at('records/a.csv'), 'age,label\n61,1\n')
  await start(swarm)
  const { path, contents, sketches, ...earlier } =
    (await readBookmark(placesOf(at('records')).bookmark)) ?? assert.fail()
  await writeBookmark(path, earlier)
  const copied = { data: at('fresh'), dataset: at('copy') }
  await cp(at('records'), at('copy'), { recursive: true })
  await assert.rejects(start(swarm, copied), { code: 'PRIVACY_LEDGER_UNCLEAR', message: /same records/ })
  await rm(at('records'), { recursive: true })
  await assert.rejects(start(swarm, copied), { code: 'PRIVACY_LEDGER_UNCLEAR', message: /moved or deleted/ })
})

test('an edited copy gets no second budget, also under a bookmark of 0.13.0', async (t) => {
  const { at, start } = await site(t)
  const rows = Array.from({ length: 200 }, (_, row) => `${row / 8},${row % 2}`)
  await writeFile(at('records/a.csv'), ['age,label', ...rows].join('\n'))
  await start(swarm)
  await writeFile(at('edited.csv'), ['age,label', '99,1', ...rows.toReversed()].join('\r\n'))
  const edited = { data: at('fresh'), dataset: at('edited.csv') }
  const requireRefusals = async () => {
    await assert.rejects(start({ ...swarm, name: 'next' }, edited), { code: 'PRIVACY_LEDGER_UNCLEAR' })
    await assert.rejects(start(plain, edited), { code: 'PRIVACY_NOT_OFFERED' })
  }
  await rename(at('records'), at('archive'))
  await requireRefusals()

  await rename(at('archive'), at('records'))
  const { path, contents, sketches, ...earlier } =
    (await readBookmark(placesOf(at('records')).bookmark)) ?? assert.fail()
  await writeBookmark(path, earlier)
  await requireRefusals()
})
