import assert from 'node:assert/strict'
import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { writeSite } from '../../../bench/real-data/rows.ts'
import { BuiltInTask } from '../../../bench/robustness/built-in-task.ts'
import { type Campaign, measure } from '../../../bench/robustness/campaign.ts'
import { type Finished, Journal } from '../../../bench/robustness/journal.ts'
import { changeSettings, parseMethod } from '../../../bench/robustness/methods.ts'
import { doubtsAbout, summarise } from '../../../bench/robustness/summary.ts'
import { formatTables } from '../../../bench/robustness/tables.ts'
import type { Task } from '../../../bench/robustness/task.ts'
import { tasks } from '../../../bench/robustness/tasks.ts'
import type { InitSettings } from '../../../src/lab/sweeps/init-settings.ts'
import { seededRandom } from '../../../src/util/prng.ts'

async function folderOf(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-robustness-test-'))
  t.after(() => rm(folder, { recursive: true }))
  return folder
}

/** The score of a run is `scores['METHOD ATTACK']`, plus a hundredth of the seed. The attacker of `zero` has a warning. */
function taskWith(scores: Readonly<Record<string, number>>, defaults = {}): Task {
  return {
    honestSites: 3,
    settings: ({ label }) => ({ label, ...(label === 'default' && defaults) }),
    async run({ method, seed, attack }) {
      const name = attack?.name ?? 'none'
      const score = (scores[`${method.label} ${name}`] ?? 0.9) + seed / 100
      const counts = { updates: 2, forged: 2, withheld: 0, honestSeen: 6, blind: 0 }
      const attackers = attack
        ? [{ member: 3, attack: name, ...counts, warnings: name === 'zero' ? ['It was blind.'] : [] }]
        : []
      return { score, curve: [[2, score]], attackers }
    },
    async close() {},
  }
}

function campaignOf(tasks: Readonly<Record<string, Task>>, changes: Partial<Campaign> = {}): Campaign {
  return {
    tasks: new Map(Object.entries(tasks)),
    methods: ['left-out', 'rule-only', 'default'].map((text) => parseMethod(text)),
    attacks: ['alie', 'sign-flip'],
    seeds: [1, 3],
    data: '',
    ...changes,
  }
}

/** Returns the runs that a new command measures. */
async function resume(campaign: Campaign, path: string): Promise<Finished[]> {
  const runs: Finished[] = []
  await measure({ ...campaign, onRun: (run) => runs.push(run) }, await Journal.open(path))
  return runs
}

test('a second command measures only new seeds, changed settings and changed attack files', async (t) => {
  const folder = await folderOf(t)
  const path = join(folder, 'runs.jsonl')
  const campaign = campaignOf({ a: taskWith({}, { x: 1, y: 2 }) })
  assert.equal((await resume(campaign, path)).length, 10)
  assert.deepEqual(await resume(campaignOf({ a: taskWith({}, { y: 2, x: 1 }) }), path), [])

  t.mock.method(console, 'error', () => {})
  await appendFile(path, '{"task":"a","sett')
  const more = { ...campaign, seeds: [1, 2, 3] }
  assert.deepEqual(
    (await resume(more, path)).map(({ seed }) => seed),
    [2, 2, 2, 2, 2],
  )
  assert.deepEqual(await resume(more, path), [])

  const changed = await resume(campaignOf({ a: taskWith({}, { x: 1, y: 3 }) }), path)
  assert.deepEqual(
    changed.map(({ method }) => method),
    ['default', 'default', 'default', 'default'],
  )
  assert.equal((await resume({ ...campaign, repeats: true }, path)).length, 10)

  const file = join(folder, 'attack.mjs')
  for (const [comment, runs] of [
    ['first', 4],
    ['first', 0],
    ['second', 4],
  ] as const) {
    await writeFile(file, `export const attack = () => ({ own }) => own // ${comment}`)
    assert.equal((await resume({ ...campaign, attacks: [file] }, path)).length, runs)
  }
})

test('harm is FedAvg without the attackers minus the worst mean over the seeds', async (t) => {
  const path = join(await folderOf(t), 'runs.jsonl')
  const campaign = campaignOf({
    a: taskWith({
      'left-out none': 0.8,
      'rule-only alie': 0.3,
      'rule-only sign-flip': 0.5,
      'default sign-flip': 0.7,
    }),
    b: taskWith({ 'left-out none': 0.6, 'rule-only alie': 0.3, 'default alie': 0.5, 'default ipm': 0 }),
  })
  const runs = await resume(campaign, path)
  // An attack that lacks a seed does not count.
  runs.push(...(await resume({ ...campaign, attacks: ['ipm'], seeds: [1] }, path)))
  runs.push(...(await resume({ ...campaign, attacks: ['zero'] }, path)))
  const lines = formatTables(summarise(campaign, runs)).split('\n')
  for (const line of [
    '| a | rule-only | `alie` | 3 | 0.320 (0.310 to 0.330) | 0.500 |',
    '| a | default | `sign-flip` | 3 | 0.720 (0.710 to 0.730) | 0.100 |',
    '| b | 0.300 | 0.100 |',
    '| mean | 0.400 | 0.100 |',
    '| ratio to rule-only | 1.00 | 0.25 |',
    '| b | default | zero | 3 | It was blind. |',
  ])
    assert.ok(lines.includes(line), `${line} is not in\n${lines.join('\n')}`)
})

test('rule-only and FedAvg lack the later defences, which the other rules keep', () => {
  const written = {
    f: 1,
    training: { steps: 9, softMask: 4 },
    agreement: { rule: 'new', commitReveal: true, serverOptimiser: 'nesterov' },
    synchrony: { waitForSlow: true },
  }
  const of = (name: string) => changeSettings(written, parseMethod(name))
  const plain = { rule: 'lenient', modelRule: 'median' }
  assert.deepEqual(of('rule-only'), {
    f: 1,
    training: { steps: 9 },
    agreement: { rule: 'lenient>clamp' },
  })
  assert.deepEqual(of('fedavg'), { f: 0, training: { steps: 9 }, agreement: plain })
  const optimised = { f: 0, training: written.training, agreement: { ...plain, serverOptimiser: 'nesterov' } }
  assert.deepEqual(of('fedavg-optimised'), optimised)
  assert.deepEqual(of('krum'), { ...written, agreement: { ...written.agreement, rule: 'krum' } })
})

test('a built-in task runs the protocol with its attacker, and without that site', async (t) => {
  const random = seededRandom(1, 'rows')
  const rows = Array.from({ length: 500 }, (_, i) => {
    const x = random.normal()
    return { site: 'all', isTest: i < 100, cells: [`${x}`, x > 0 ? 'high' : 'low'] }
  })
  const task = new BuiltInTask({
    set: ['n=4', 'f=1', 'model=table', 'data.kind=table', 'data.target=outcome', 'training.steps=4'],
    split: { split: 'iid' },
    prepare: async (_, scratch) => ({ data: await writeSite(join(scratch, 'all'), rows) }),
  })
  const methods = [parseMethod('left-out'), parseMethod('rule-only')]
  const campaign = campaignOf({ task }, { methods, attacks: ['sign-flip', 'sign-flip:from=9'], seeds: [1] })
  const [leftOut, attacked, idle] = await resume(campaign, join(await folderOf(t), 'runs.jsonl'))
  assert.deepEqual(
    leftOut?.curve.map(([round]) => round),
    [2, 4],
  )
  assert.deepEqual(leftOut?.attackers, [])
  assert.deepEqual(
    attacked?.attackers.map(({ member, forged }) => [member, forged]),
    [[3, 4]],
  )
  assert.deepEqual(
    attacked?.rounds?.map(({ sizes, influences }) => [sizes?.length, influences.length]),
    Array(4).fill([4, 4]),
  )
  assert.deepEqual(doubtsAbout(attacked as Finished), [])
  assert.match(doubtsAbout(idle as Finished).join(), /^ATTACK_DID_NOTHING/)
  for (const run of [leftOut, attacked]) assert.ok(Number(run?.score) > 0.9, `${run?.score}`)
})

test('fedavg-optimised keeps the optimiser that `auto` means with attackers', () => {
  const optimiserOf = (name: string) => {
    const { agreement } = (tasks.fashion as Task).settings(parseMethod(name)) as InitSettings
    return agreement.serverOptimiser
  }
  assert.match(`${optimiserOf('default')}`, /^nesterov:momentum=/)
  assert.equal(optimiserOf('fedavg-optimised'), optimiserOf('default'))
  assert.equal(optimiserOf('fedavg'), undefined)
})
