/** What the terminal shows of a swarm with 71 members. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { conclusionLines } from '../../../../src/cli/shared/peer-lines.ts'
import { formatMembers } from '../../../../src/cli/swarm/members.ts'
import { formatStatus } from '../../../../src/cli/swarm/status.ts'
import { introduction } from '../../../../src/lab/rehearsal/output.ts'
import { statusTable } from '../../../../src/lab/rehearsal/progress.ts'
import { progressFilter, progressLine } from '../../../../src/results/dashboard/progress-line.ts'
import type { DaemonReport, DaemonStatus } from '../../../../src/results/status/status.ts'
import { consortiumAt, lastRound, siteNames, troubled } from '../../results/dashboard/consortium.ts'

const screens = {
  status: { most: 40, linesOf: (report: DaemonReport) => formatStatus('state', report) },
  members: { most: 20, linesOf: (report: DaemonReport) => formatMembers(report) },
  'the end of up': { most: 30, linesOf: conclusionLines },
}
const unnamedIn = (lines: readonly string[], names: readonly string[]) =>
  names.filter((name) => !lines.some((line) => line.includes(name)))

for (const [screen, { most, linesOf }] of Object.entries(screens)) {
  test(`${screen} counts the members, and names each that needs attention, in ${most} lines`, () => {
    const lines = linesOf(consortiumAt(screen === 'the end of up' ? lastRound : 30))
    assert.ok(lines.length <= most, lines.join('\n'))
    const needy = siteNames.filter((_, i) => Object.values(troubled).flat().includes(i))
    assert.deepEqual(unnamedIn(lines, needy), [])
    assert.ok(unnamedIn(lines, siteNames).length > 45)
    assert.match(lines.join('\n'), /71 in all, .*3 away[\s\S]*--all lists every member/)
  })

  test(`${screen} stays short if all members are in trouble, and still names the attackers`, () => {
    const report = consortiumAt(lastRound)
    const strangers = Array.from({ length: 500 }, (_, i) => ({
      ...{ peer: `stranger ${i}`, code: 'MESH_EQUIVOCATION', message: 'lied', count: 1 },
    }))
    const lines = linesOf({
      ...report,
      members: report.members.map((one) => ({ ...one, connected: false, lastHeardStep: 3, missed: 57 })),
      faults: [...report.faults, ...strangers],
    })
    assert.ok(lines.length <= most + 5, lines.join('\n'))
    assert.ok(lines.every((line) => line.length < 500))
    const attackers = siteNames.filter((_, i) => troubled.attackers.includes(i))
    assert.deepEqual(unnamedIn(lines, attackers), [])
  })

  test(`${screen} has a line for each member among 16 members`, () => {
    const lines = linesOf(consortiumAt(lastRound, { n: 16 }))
    assert.ok(lines.length > 71)
    assert.doesNotMatch(lines.join('\n'), /--all|in all,/)
  })
}

test('--all has a line for every member', () => {
  const report = consortiumAt(lastRound)
  for (const lines of [formatStatus('state', report, true), formatMembers(report, true)])
    assert.deepEqual(unnamedIn(lines, siteNames), [])
})

test("the summary keeps the worst site, the pooled result, the done line and this peer's own warnings", () => {
  const report = consortiumAt(lastRound)
  const own = ['first', 'second'].map((text) => ({
    code: 'FINDING_LEFT_OUT',
    message: text,
    about: report.peer,
  }))
  const lines = conclusionLines({ ...report, warnings: [...(report.warnings ?? []), ...own] })
  assert.equal(lines[0], conclusionLines(consortiumAt(lastRound, { n: 16 }))[0])
  assert.deepEqual(unnamedIn(lines, [`${siteNames[40]}`, 'pooled over 63 of 71 sites']), [])
  assert.deepEqual(unnamedIn(lines, ['warning first', 'warning second']), [])
  assert.ok(lines.includes('warning FINDING_ATTACKER also concerns Quebec Clinic.'))
})

test('the first 79 columns of the progress line have the members, the result and the time to the start', () => {
  assert.match(
    progressLine(consortiumAt(30)).slice(0, 79),
    /^round 30\/60 \| 68\/71 connected \| accuracy 0\.8522 at round 30 \| 13 need attention/,
  )
  const withRoster = { ...gathering(66), members: consortiumAt(0).members }
  assert.match(progressLine(withRoster).slice(0, 79), /66 of 71 are here; starts within 9 min/)
})

function gathering(present: number, swarm = {}): DaemonStatus {
  const { evaluation: _evaluation, ...status } = consortiumAt(0, swarm)
  const doing = `waiting for members: ${present} of 71 are here`
  const waitingFor = status.members.slice(present).map(({ peer }) => peer)
  return { ...status, phase: 'admission', doing, waitingFor, members: [], startsInMs: 540_000 }
}

test('members that come and go make few progress lines, but the loss of more than f makes one at once', () => {
  const countLines = (statuses: readonly DaemonStatus[]) => statuses.filter(progressFilter()).length
  const arrivals = (swarm = {}) => Array.from({ length: 70 }, (_, i) => gathering(i + 1, swarm))
  assert.equal(countLines(arrivals()), 4)
  assert.equal(countLines(arrivals({ n: 16 })), 70)
  const status = consortiumAt(30)
  const without = (away: number) => ({
    ...status,
    members: status.members.map((one, i) => ({ ...one, connected: i >= away })),
  })
  assert.equal(countLines([3, 4, 3, 9, 14, 5].map(without)), 1)
  assert.equal(countLines([3, 4, 25, 24, 5].map(without)), 3)
})

test('a waiting founder can list all that are not there yet', () => {
  assert.deepEqual(unnamedIn(formatStatus('state', gathering(1), true), siteNames), [])
})

test("a rehearsal's live table fits a terminal, and keeps the member that lags", () => {
  const members = siteNames.map((_, i) => ({ name: `member ${i + 1}`, attack: undefined }))
  const status = consortiumAt(30)
  const lines = statusTable(
    members,
    members.map((_, i) => (i === 60 ? { ...status, step: 12 } : status)),
  )
  assert.equal(lines.length, 18)
  assert.match(
    lines.join('\n'),
    /^member 61 +honest +12\/60.*\nand 55 more; 71 of 71 members up, rounds 12 to 30/m,
  )
  assert.match(introduction(71, Array(14).fill('ipm'), 'mlp'), /14 of which attack \(ipm\),/)
})
