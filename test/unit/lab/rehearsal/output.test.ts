import assert from 'node:assert/strict'
import { test } from 'node:test'
import { daemonError } from '../../../../src/daemon/errors.ts'
import { findingError } from '../../../../src/daemon/status/errors.ts'
import { MemberLogs } from '../../../../src/lab/rehearsal/member-logs.ts'
import { demoResultLines, resultLines, resultTable } from '../../../../src/lab/rehearsal/output.ts'
import { statusSummary, statusTable, summaryFilter } from '../../../../src/lab/rehearsal/progress.ts'
import type { RehearsalReport } from '../../../../src/lab/rehearsal/report.ts'
import { ScriptWarnings } from '../../../../src/model/trainer/script-warnings.ts'
import { progressLine } from '../../../../src/results/dashboard/progress-line.ts'
import { viewSwarm } from '../../../../src/results/dashboard/swarm-view.ts'
import { poolScores } from '../../../../src/results/scores/pool-scores.ts'
import { allScoresOf } from '../../../../src/results/scores/site-scores.ts'
import { asStaged } from '../../../../src/results/status/finding-advice.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { sampleSwarm, statusOf } from '../../results/dashboard/sample-swarm.ts'
import { sampleCases } from '../../results/scores/sample-cases.ts'

const peer = {
  pid: 1,
  steps: 10,
  bytesIn: 0,
  bytesOut: 0,
  rssBytes: 0,
  stepMs: 100,
  ...{
    role: 'peer',
    dataset: null,
    loss: null,
    samples: 50,
    metrics: {},
    fromScript: null,
    warnings: [],
    backdoorSuccess: null,
    epsilon: null,
    verdict: null,
    ownModel: null,
    modelPath: null,
  },
}
const report: RehearsalReport = {
  swarm: { n: 3, f: 1, rule: 'nnm>trmean', modelRule: 'trmean', protocol: 'learn', steps: 10, model: 'mlp' },
  seconds: 61.6,
  spread: 0.00234,
  failure: null,
  peers: [
    { ...peer, peer: 'p1', honest: true, attack: null, accuracy: 0.95 },
    { ...peer, peer: 'p2', honest: true, attack: null, accuracy: 0.9612 },
    { ...peer, peer: 'p3', honest: false, attack: 'ipm:tau=2', accuracy: null },
  ],
}

const conclusionOf = (report: RehearsalReport) => resultLines(report).slice(-2).join('\n')

test('the result names unchecked labels, and mixes no figure of training into those of tests', () => {
  const untested = { fromScript: 'training', labelCheck: 'few-samples' } as const
  const peers = report.peers.map((one, i) => (i === 1 ? { ...one, ...untested } : one))
  const text = resultLines({ ...report, peers }).join('\n')
  assert.match(text, /^The labels of member 2 were not checked/m)
  assert.match(text, /honest member with this figure \(of 2\) got 0.9500 of their test samples right/)
})

test('a rare class gets its own line, and the mean F1 score says that it is one', () => {
  const pooledScores = poolScores([{ name: 'member 1', report: allScoresOf(sampleCases(1, [190, 10])) }], 0)
  const peers = report.peers.map((one) => ({ ...one, computed: { f1: 0.487 } }))
  const text = resultLines({ ...report, peers, pooledScores }).join('\n')
  assert.match(text, /^member .* macroF1 /m)
  assert.match(
    text,
    /^The class "class 1" is rare, so the accuracy says little\. Its pooled AUC is 0\.\d{3} /m,
  )
})

test('the last lines have the figures of the run', () => {
  assert.deepEqual(demoResultLines(report).slice(-2), [
    "1 of 3 members attacked (ipm:tau=2); the honest members' models differ by 0.23 % of their norm.",
    'Result: the 2 honest members got 0.9500 to 0.9612 of the test images right after 10 rounds in 62 s.',
  ])
  const honest = {
    ...report,
    spread: 0,
    peers: report.peers.slice(0, 2).map((one) => ({ ...one, accuracy: 0.95 })),
  }
  assert.match(
    conclusionOf(honest),
    /^All 2 members were honest; their models are equal\.\n.* got 0\.9500 of /,
  )
  assert.match(
    conclusionOf({ ...honest, peers: honest.peers.map((one) => ({ ...one, keepsWeights: true })) }),
    /; their exchanged weights are equal; the weights that stay at each site were not compared\.$/m,
  )
  assert.match(
    conclusionOf({ ...report, spread: null }),
    /learning diverged after 10 rounds in 62 s\.\nWhen last measured, the 2 honest members got .* right\.$/,
  )
})

test('the table has a line for each peer, even if it does not answer', () => {
  const peers = [
    { name: 'member 1', attack: undefined },
    { name: 'member 2', attack: 'silent', hasStarted: true },
  ]
  const [, first, second] = statusTable(peers, [undefined, undefined])
  assert.match(first ?? '', /^member 1 +honest +starting$/)
  assert.match(second ?? '', /^member 2 +silent +ended or busy$/)
  assert.equal(statusSummary([undefined, undefined]), '0 of 2 members up')
})

test('a log gets a line when all peers are up, and then at most one a minute', () => {
  const isDue = summaryFilter(0)
  const statusesAt = (second: number) => {
    const status = statusOf(0, Math.min(second, 130))
    return [status, second < 8 ? undefined : status]
  }
  const seconds = Array.from({ length: 400 }, (_, i) => i)
  assert.deepEqual(
    seconds.filter((second) => isDue(statusesAt(second), 1000 * second)),
    [8, 68, 128, 188],
  )
})

test('a script gets a column for each of its metrics, and none for what it does not measure', () => {
  const scripted = (metrics: Record<string, number>, loss: number | null): RehearsalReport => ({
    ...report,
    peers: report.peers.map((one) => ({ ...one, accuracy: null, ...(one.honest && { metrics, loss }) })),
  })
  const [head, first, , attacker] = resultTable(scripted({ dice: 0.8 }, null))
  assert.deepEqual(head?.split(/ {2,}/), ['member', 'role', 'test samples', 'dice', 'sent', 'per round'])
  assert.match(first ?? '', /^member 1 +honest +50 +0\.8000 /)
  assert.doesNotMatch(attacker ?? '', /0\.8/)
  assert.match(conclusionOf(scripted({}, null)), /the 2 honest members reported no metrics after/)
  assert.match(
    conclusionOf(scripted({ dice: 0.8 }, null)),
    /the 2 honest members reported dice 0\.8000 after/,
  )
  assert.match(conclusionOf(scripted({}, 0.25)), /had a loss of 0\.2500 on their test samples after/)
})

test('the result repeats what seemed wrong with a script, and says if its figures come from training', () => {
  const warnings = [{ code: 'IDLE', message: 'IDLE: The model never changed.' }]
  const peers = report.peers.map((one, i) => ({
    ...one,
    fromScript: 'training' as const,
    warnings: i === 1 ? warnings : [],
  }))
  const [warning, , , sentence] = resultLines({ ...report, peers }).slice(-4)
  assert.equal(warning, 'member 2: warning: IDLE: The model never changed.')
  assert.match(sentence ?? '', /of their last training samples right/)
})

test("a member's own finding stands for the others' lines about it", () => {
  const peers = report.peers.map((one, i) => ({
    ...one,
    peer: `id${i}`,
    warnings: [{ code: `${i}`, message: `FINDING of ${i}`, about: 'id1' }],
  }))
  const lines = resultLines({ ...report, peers }).filter((line) => line.includes('FINDING'))
  assert.deepEqual(lines, ['member 2: warning: FINDING of 1'])
})

test('the advice of a finding that an earlier release has stored is replaced too', () => {
  const stored = 'The member got no weight. This accuses nobody: it may be honest.'
  assert.equal(asStaged(stored), 'The member got no weight. Its attack is staged.')
})

test('a finding about a staged attacker gives no advice', () => {
  const member = statusOf(1, 40).peer
  const evidence = { member, ratio: 34.5, rounds: 5, ignored: 9, oversized: 9, steps: 10, command: 'remove' }
  for (const code of [
    'FINDING_UPDATES',
    'FINDING_OVERSIZED',
    'FINDING_LEFT_OUT',
    'FINDING_FORGED_MODEL',
    'FINDING_ATTACKER',
  ] as const)
    for (const attack of ['alie', undefined]) {
      const { message } = findingError({ code, ...evidence, factor: 8.5, firstRound: 2, round: 5 })
      const warnings = [{ code, message, about: member }]
      const peers = report.peers.map((one, i) =>
        i === 1 ? { ...one, peer: member, attack: attack ?? null, honest: !attack } : { ...one, warnings },
      )
      const named = { peer: member, number: 2, name: 'member 2', attack }
      const logs = new MemberLogs([named])
      logs.add(named, JSON.stringify({ level: 'warn', time: '', code, msg: message }))
      const view = viewSwarm([
        ...sampleSwarm(40, { warnings }).slice(0, 1),
        { name: 'member 2', status: { ...statusOf(1, 40), ...(attack && { attack }) } },
      ])
      const [result, live] = [resultLines({ ...report, peers }), logs.takeLines()]
      if (attack) {
        assert.match(result.join('\n'), /^Member 2 attacked\.\n {2}Caught: it (?:got|has|differs) .*\w\.$/m)
        assert.doesNotMatch(result.join('\n'), /warning|FINDING|Ask|Compare|remove/)
        assert.deepEqual(live, [])
        assert.match(`${view?.findings.join('\n')}`, /\. Its attack is staged\.$/m)
        assert.doesNotMatch(`${view?.findings}`, /a mistake/)
      } else
        for (const lines of [result, live, view?.findings]) assert.match(`${lines}`, /Ask|[Cc]ompare|remove/)
    }
})

test('under a staged attack, the result says that a member with a finding is honest', () => {
  const resultWith = (about: string, honest: boolean) => {
    const warnings = [{ code: 'FINDING_REPORTED', message: `The member ${about} reports.`, about }]
    const peers = report.peers.map((one, i) => ({
      ...one,
      peer: `id${i}`,
      honest: honest || i < 2,
      warnings,
    }))
    return resultLines({ ...report, peers }).join('\n')
  }
  assert.match(
    resultWith('id1', false),
    /findings about member 2 concern honest members, and the staged attack/,
  )
  assert.doesNotMatch(resultWith('id2', false), /concern honest/)
  assert.doesNotMatch(resultWith('id1', true), /concern honest/)
})

test("an attacker's missed rounds are a warning, unless its attack explains them", () => {
  const missed = (who: string) => [{ code: 'DAEMON_MISSED_STEPS', message: `${who} missed 9 rounds.` }]
  const resultWith = (code: string) => {
    const seen = { warnings: missed('The member p3'), faults: [{ peer: 'p3', code, count: 9 }] }
    const peers = report.peers.map((one) => ({
      ...one,
      ...(one.honest ? seen : { warnings: missed('This member') }),
    }))
    return resultLines({ ...report, peers }).filter((line) => /caught|warning/i.test(line))
  }
  assert.deepEqual(resultWith('CODEC_NOT_FINITE'), [
    '  Caught: it sent a vector that contains NaN or an infinity.',
    '  Caught: it missed 9 rounds.',
  ])
  assert.deepEqual(resultWith('MESH_STALE'), [
    '  Not caught: no honest member reports it at the end of the run.',
    'member 3: warning: This member missed 9 rounds.',
  ])
})

test("the demo's equivocator gets no warning that it is late, once it is caught", () => {
  const warnsOf = (attack: string, code: string) => {
    const late = { attack, warnings: [{ code: 'ATTACK_LATE', message: 'It missed the commitments.' }] }
    const seen = { faults: [{ peer: 'p3', code, count: 9 }] }
    const peers = report.peers.map((one) => ({ ...one, ...(one.honest ? seen : late) }))
    return resultLines({ ...report, peers }).some((line) => line.includes('missed the commitments'))
  }
  assert.equal(warnsOf('equivocate:scale=10', 'MESH_EQUIVOCATION'), false)
  assert.equal(warnsOf('equivocate:scale=10', 'MESH_STALE'), true)
  assert.equal(warnsOf('own-script', 'MESH_EQUIVOCATION'), true)
})

test('beside a staged attack, the fault of an honest member and other trouble with the attacker still show', () => {
  const honest = { peer: 'p1', number: 1, name: 'member 1' }
  const logs = new MemberLogs([honest, { peer: 'p2', number: 2, name: 'member 2', attack: 'nan' }])
  const warn = (code: string, peer: string) =>
    logs.add(honest, JSON.stringify({ level: 'warn', time: '', msg: 'text', code, peer }))
  warn('CODEC_NOT_FINITE', 'p2')
  warn('CODEC_NOT_FINITE', 'p1')
  warn('PULL_STALLED', 'p2')
  assert.deepEqual(logs.takeLines(), [
    'member 1: warning: CODEC_NOT_FINITE: text peer=member 1',
    'member 1: warning: PULL_STALLED: text peer=member 2',
  ])
})

test('only an honest peer warns that a round is outside the proof', () => {
  const members = [
    { peer: 'p1', number: 1, name: 'member 1' },
    { peer: 'p2', number: 2, name: 'member 2', attack: 'ipm' },
  ]
  const logs = new MemberLogs(members)
  for (const member of members)
    logs.add(member, JSON.stringify({ level: 'warn', time: '', msg: 'text', code: 'DAEMON_UNPROVEN_ROUND' }))
  assert.deepEqual(logs.takeLines(), ['member 1: warning: DAEMON_UNPROVEN_ROUND: text'])
})

test('two sites that stopped early get one warning each, which does not mention privacy', () => {
  const stopped = ['p1', 'p2']
  const warning = (member: string | undefined) => {
    const details = { member, missed: 4, steps: 10, missedBy: { left: 4 }, advice: undefined }
    const { code, message } = daemonError({ code: 'DAEMON_MISSED_STEPS', ...details })
    return { code, message }
  }
  const peers = report.peers.map((one) => ({
    ...{ ...one, honest: true, attack: null },
    warnings: stopped.map((member) => warning(member === one.peer ? undefined : member)),
  }))
  assert.deepEqual(
    resultLines({ ...report, peers }).filter((line) => line.includes('warning')),
    [1, 2].map(
      (k) =>
        `member ${k}: warning: DAEMON_MISSED_STEPS: This member missed 4 of 10 rounds: in 4 it did not train.`,
    ),
  )
})

test('a late return shows no step past the last one', () => {
  const status = { ...statusOf(0, 40), step: 183 }
  assert.match(progressLine(status), /^round 180\/180 /)
  assert.match(statusSummary([status]), /round 180 of 180/)
})

test('a member that missed steps is named once, although the others count differently', () => {
  const absent = report.peers.length - 1
  const peers = report.peers.map((one, i) => ({
    ...one,
    peer: `id${i}`,
    warnings:
      i === absent
        ? []
        : [{ code: 'MISSED', message: `MISSED: The member id${absent} missed ${9 - i} rounds` }],
  }))
  const lines = resultLines({ ...report, peers }).filter((line) => line.includes('MISSED'))
  assert.deepEqual(lines, [`warning: MISSED: Member ${absent + 1} missed 9 rounds`])
})

test('a later warning of a script does not replace an earlier one in the summary', () => {
  const script = new ScriptWarnings(silentLog)
  for (const text of ['First.', 'Second.', 'Second.']) script.addOutput(`medoid: warning: ${text}`)
  const peers = report.peers.map((one, i) => ({ ...one, warnings: i === 0 ? script.all : [] }))
  const summary = resultLines({ ...report, peers }).join()
  assert.deepEqual(summary.match(/First|Second/g), ['First', 'Second'])
  for (let i = 0; i < 100; i++) script.addOutput(`medoid: warning: ${i}`)
  assert.equal(script.all.length, 33)
})

test("the result quotes a script's metric of held-out data, not its first one", () => {
  const resultOf = (metrics: Record<string, number>) =>
    conclusionOf({ ...report, peers: report.peers.map((one) => ({ ...one, accuracy: null, metrics })) })
  assert.match(resultOf({ 'train/loss': 1, interval: 3, 'val/loss': 2 }), /reported val\/loss 2\.000/)
  assert.match(resultOf({ loss_train: 1, dice: 2 }), /reported dice 2\.000/)
})

test('split models are a result of a staged attack, and otherwise a warning', () => {
  const honest = { peer: 'ID1', number: 1, name: 'member 1' }
  for (const attack of ['equivocate', undefined]) {
    const logs = new MemberLogs([honest, { peer: 'ID2', number: 2, name: 'member 2', attack }])
    logs.add(honest, JSON.stringify({ level: 'warn', time: '', code: 'DAEMON_MODELS_SPLIT', msg: '' }))
    assert.match(
      `${logs.takeLines()}`,
      attack ? /^member 1: the members' models differ/ : /warning: DAEMON_MODELS_SPLIT/,
    )
  }
})
