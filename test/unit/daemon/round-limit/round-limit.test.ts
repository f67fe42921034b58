/** The limit on a round in `init`, `check`, `doctor` and rehearsals. Among four members, delta is 4 s and X at least 20 s. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkLine } from '../../../../src/cli/doctor/line.ts'
import { judgeWaiting, ScriptWatch, tryRound } from '../../../../src/cli/doctor/trainer.ts'
import { check } from '../../../../src/cli/swarm/check.ts'
import { init } from '../../../../src/cli/swarm/init.ts'
import { type InitStudyFlags, initStudy } from '../../../../src/cli/swarm/init-study.ts'
import { formatRoundLimit, roundLimitAssignments } from '../../../../src/daemon/round-limit/durations.ts'
import { longestRun } from '../../../../src/daemon/round-limit/longest-run.ts'
import { roundLimitAdvice } from '../../../../src/daemon/round-limit/suggest-limit.ts'
import { tableNotes } from '../../../../src/lab/report/summary.ts'
import { checkScenario } from '../../../../src/lab/scenarios/scenario.ts'
import type { Trainer } from '../../../../src/model/trainer/trainer.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const [second, minute, hour] = [1000, 60_000, 3_600_000]
const limited = `synchrony.roundLimitMs=${hour}`
const swarmOf = (...set: string[]) => newSwarm(['model=10', 'training.steps=10', ...set])

async function printedBy(command: (print: (line: string) => void) => Promise<void>): Promise<string> {
  const lines: string[] = []
  await command((line) => lines.push(line))
  return lines.join('\n')
}

async function initAndCheck(given: Partial<InitStudyFlags>) {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const file = join(folder.path, 'swarm.yaml')
  const flags = { file, data: join(folder.path, 'state'), set: [], vary: [], ...given }
  const checked = (json: boolean) => printedBy((print) => check({ file, json, outsideProof: false }, print))
  return {
    created: await printedBy((print) => (flags.study ? initStudy : init)(flags, print)),
    text: await readFile(file, 'utf8'),
    checked: await checked(false),
    run: JSON.parse(await checked(true)).longestRun,
  }
}

for (const kind of [{}, { script: true }, { study: true }])
  test(`init ${JSON.stringify(kind)} writes the limit, check uses it, and both warn if it is idle`, async () => {
    const { created, text, checked, run } = await initAndCheck({
      ...kind,
      roundLimit: '2h',
      set: ['training.steps=40'],
    })
    assert.match(text, /roundLimitMs: 7200000 +# .* such as 3h/)
    assert.deepEqual([run.roundLimitMs, run.trainingTimes], [2 * hour, 0])
    assert.match(checked, /^duration .* 40 rounds to at most 80\.4 h/m)
    assert.equal(/million parameters/.test(checked), Object.keys(kind).length > 0)
    assert.doesNotMatch(created + checked, /no effect/)

    const idle = await initAndCheck({ ...kind, roundLimit: '2h', set: ['f=0'] })
    for (const text of [idle.created, idle.checked]) assert.match(text, /roundLimitMs has no effect/)
    assert.equal(idle.run, null)
  })

test('check names the round limit, and init a bandwidth that has no effect', async () => {
  const plain = await initAndCheck({})
  assert.match(plain.checked, /^duration .* times the slowest site's training.*\n.*--round-limit/m)
  const { created } = await initAndCheck({
    set: ['synchrony.minMbitPerSecond=5', 'synchrony.deadlineMs=9000'],
  })
  assert.match(created, /minMbitPerSecond has no effect/)
})

test('the flag and the swarm file read a duration alike, and its spelling is not signed', () => {
  const settingsWith = (limit: string) => parseSwarmFile(`synchrony:\n  roundLimitMs: ${limit}`).settings
  const spellings = { '3h': 3, '3H': 3, '1h30m': 1.5, '1 h 30 min': 1.5, '03:00:00': 3, '1-12:00:00': 36 }
  for (const [text, hours] of Object.entries(spellings)) {
    assert.deepEqual(roundLimitAssignments(text), [`synchrony.roundLimitMs=${hours * hour}`])
    assert.deepEqual(settingsWith(text), settingsWith(`${hours * hour}`))
  }
  for (const text of ['03:00', '1h30', '30m1h', '1:60:00', '5000ms', '8d']) {
    assert.throws(() => roundLimitAssignments(text), /COMMAND_BAD_OPTION/, text)
    assert.throws(() => settingsWith(text), /SWARM_BAD_VALUE.*roundLimitMs/, text)
  }
})

test('a limit needs a unit, and lies between a second and a week', () => {
  for (const [text, ms] of Object.entries({ '1s': second, '1.5min': 90 * second, '7d': 168 * hour }))
    assert.deepEqual(roundLimitAssignments(text), [`synchrony.roundLimitMs=${ms}`])
  for (const text of ['', '3', '0.9s', '169h', '-1h', 'auto'])
    assert.throws(() => roundLimitAssignments(text), /COMMAND_BAD_OPTION/, text)
  assert.deepEqual([1, 2 * hour, 2 * hour + 1, 999 * hour].map(formatRoundLimit), [
    '1min',
    '120min',
    '3h',
    '168h',
  ])
})

const runOf = (...set: string[]) => longestRun(swarmOf(...set), true) ?? assert.fail()

test('the longest run has X + L + 3 delta for each round, and Y for each exchange of models', () => {
  const fixed = [limited, `synchrony.deadlineMs=${minute}`]
  const roundsMs = 2 * minute + 10 * (minute + hour + 12 * second) + minute
  const exchanges = (...set: string[]) => (runOf(...fixed, ...set).fixedMs - roundsMs) / minute
  const closing = exchanges()
  assert.equal(closing, 2)
  assert.equal(exchanges('agreement.protocol=local-steps:every=5'), 2 * closing)
  assert.equal(exchanges('agreement.serverOptimiser=adam'), (9 * 3 + 1) * closing)
})

test('without a limit it grows with the training time, and with the size of an unknown model', () => {
  assert.equal(runOf().trainingTimes, 1280)
  assert.equal(runOf('synchrony.deadlineMs=9000').trainingTimes, 10)
  assert.equal(runOf('synchrony.waitForSlow=false').trainingTimes, 1320)
  const { fixedMs, msPerMillionParameters } = runOf('model=mlp')
  const ratio = (fixedMs + 20 * msPerMillionParameters) / runOf('model=20000000').fixedMs
  assert.ok(ratio >= 1 && ratio < 1.01, `${ratio}`)
})

test('a rehearsal suggests twice the slowest honest training, plus the downloads', () => {
  const site = (minutes: number) => ({ longestTrainingMs: minutes * minute })
  const sites = [site(1), site(20), { ...site(90), attack: 'delay' }, {}]
  const advice = (...set: string[]) => roundLimitAdvice([{ swarm: swarmOf(...set), sites }]).join()
  assert.match(advice(), /needed 20 min .* --round-limit 41min .*: 2460000\)/)
  // Three updates of 5.16 MB take 124 s.
  assert.match(advice('model=10000000'), /--round-limit 43min/)
  for (const set of [limited, 'f=0', 'agreement.commitReveal=false']) assert.equal(advice(set), '')
})

test('doctor compares a round with the limit, and a link with the assumed bandwidth', () => {
  const judge = (minutes: number, ...set: string[]) =>
    judgeWaiting(swarmOf(...set), minutes * minute).join(': ')
  assert.match(judge(64), /^ok: .* at least 30 s for a round, .* 128 times as slow as the others$/)
  assert.match(judge(29, limited), /^ok: .* limit on a round is 60 min$/)
  assert.match(judge(30, limited), /^warning: .* after an outage.* members round-limit 61min$/)
  assert.match(judge(61, limited), /^warning: .* may not wait .* members round-limit 3h$/)
  assert.match(judge(5, 'synchrony.waitForSlow=false'), /^warning: .* members round-limit 11min$/)

  const onLink = (mbitPerSecond: number) => {
    const findings: string[] = []
    checkLine(swarmOf('model=10000000'), { mbitPerSecond, roundTripMs: 30 }, (...words) =>
      findings.push(words.join(': ')),
    )
    return findings.join('\n')
  }
  assert.match(onLink(0.5), /^warning: .* lower synchrony\.minMbitPerSecond/m)
  assert.doesNotMatch(onLink(2), /warning|pace/)
})

const learn = 'agreement.protocol=learn'

test('under LEARN, check, doctor and rehearsals use the limit, unless it cannot work', async () => {
  const given = { learn: 'mda', roundLimit: '1h' } as const
  const { created, checked } = await initAndCheck(given)
  assert.doesNotMatch(created + checked, /no effect/)
  assert.match(checked, /^duration .*\n.* within the limit of 60 min/m)
  for (const set of ['f=0', 'synchrony.policy=quorum', 'synchrony.policy=reliable'])
    assert.match((await initAndCheck({ ...given, set: [set] })).created, /roundLimitMs has no effect/, set)

  // With a deadline of a minute, delta is 15 s, X is 30 s, and Y is the minute.
  const roundMs = 30 * second + hour + 5 * 15 * second + minute
  const { fixedMs } = runOf(learn, limited, `synchrony.deadlineMs=${minute}`)
  assert.equal(fixedMs, 2 * minute + 10 * roundMs + 30 * second)
  assert.equal(longestRun(swarmOf(learn), true), null)

  assert.match(
    judgeWaiting(swarmOf(learn, limited), 29 * minute).join(),
    /^ok,.* limit on a round is 60 min$/,
  )
  assert.match(judgeWaiting(swarmOf(learn, limited), 61 * minute).join(), /^warning,.* round-limit 3h$/)
  const sites = [{ longestTrainingMs: 20 * minute }]
  assert.match(roundLimitAdvice([{ swarm: swarmOf(learn), sites }]).join(), /--round-limit 41min/)
})

test('a scenario warns of a limit that no arm uses', () => {
  const notes = (commitReveal: boolean) => {
    const agreement = { protocol: 'local-steps', commitReveal }
    const synchrony = { roundLimitMs: hour, minMbitPerSecond: 5, deadlineMs: 'auto' }
    return tableNotes(
      checkScenario({ defaults: 'plain', name: 'a', n: 4, f: 1, agreement, synchrony }),
      [],
    ).join()
  }
  assert.match(notes(false), /roundLimitMs has no effect.*minMbitPerSecond has no effect/)
  assert.equal(notes(true), '')
})

test("doctor's trial round includes the evaluation", async (t) => {
  let now = 0
  t.mock.method(performance, 'now', () => now)
  const taking = (ms: number) => async () => {
    now += ms
  }
  const trainer = { descend: taking(second), evaluate: taking(minute), whenReady: taking(0) }
  const swarm = swarmOf('agreement.protocol=local-steps:local=1')
  const { ms } = await tryRound(trainer as unknown as Trainer, swarm, { watch: new ScriptWatch(t.signal) })
  assert.equal(ms, second + minute)
})
