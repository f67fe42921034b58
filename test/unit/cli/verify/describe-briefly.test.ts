/** What `medoid verify` and the model card say about a record of 71 members. */
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { describeRecord, recordLines } from '../../../../src/cli/verify/describe-record.ts'
import { verifyRecord } from '../../../../src/cli/verify/verify.ts'
import { checkRecord } from '../../../../src/results/record/check-record.ts'
import type { Observation } from '../../../../src/results/record/statement.ts'
import { siteNames, troubled } from '../../results/dashboard/consortium.ts'
import { sealedBy, signedRun } from '../../results/record/signed-run.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-verify-'))
after(() => rm(directory, { recursive: true }))
const [file, card] = [join(directory, 'record.json'), join(directory, 'card.md')]

const run = await signedRun(71, { f: 14, training: { steps: 10 } })
const idsOf = (positions: readonly number[]) => run.peers.filter((_, i) => positions.includes(i))
const observations = run.peers.map((peer, i): Observation => {
  const trained = troubled.absentThroughout.includes(i) ? 0 : troubled.late.includes(i) ? 7 : 10
  return {
    ...{ peer, name: siteNames[i], size: 400 + i, trained, rounds: trained === 0 ? [] : [[1, trained]] },
    ...{ ignored: troubled.attackers.includes(i) ? 10 : 0, waitedMs: 1000 * i },
    faults: troubled.equivocators.includes(i) ? { MESH_EQUIVOCATION: 3 } : {},
  }
})
const attendance = {
  absentAtStart: idsOf(troubled.absentAtStart),
  absentThroughout: idsOf(troubled.absentThroughout),
  toleratedAttackers: 9,
}
// One attacker accuses everybody, and signs weights of its own.
const slander = observations.map((one) => ({ ...one, faults: { CODEC_BAD: 1 } }))
const envelopes = run.members.flatMap((member, i) => {
  if ([...troubled.absentThroughout, 68, 69, 70].includes(i)) return []
  const [weights, members] = i === 67 ? ['b', slander] : ['a', observations]
  return sealedBy(member, run.statement(weights.repeat(64), { members, attendance }))
})
const record = { ...run.id, envelopes }

test('the record of 71 members takes 45 lines, which name each member that stands out', async () => {
  await writeFile(file, JSON.stringify(record))
  const lines: string[] = []
  await verifyRecord(file, undefined, { json: false, roster: run.id.roster, card }, (line) =>
    lines.push(line),
  )
  const text = lines.join('\n')
  assert.ok(lines.length <= 45 && lines.every((line) => line.length < 400), text)
  for (const i of Object.values(troubled).flat()) assert.ok(text.includes(`${siteNames[i]}`), siteNames[i])
  assert.match(
    text,
    /Weights a{64}: signed by 64 members \(all but Dresden.*, Quebec Clinic\) \(64 of 71, more than f = 14\)/,
  )
  assert.match(text, /Other weights were signed by Nijmegen Clinic: 1 in all, of which 0 with more than f/)
  assert.match(text, /More than f members accuse Philadelphia Clinic, Quebec Clinic of MESH_EQUIVOCATION\./)
  assert.match(text, /Not more than f members, who may lie, accuse 69 members/)
  assert.match(text, /--all lists every member.*\nAccepted: 64 members vouch/)

  const [summary = '', appendix = ''] = (await readFile(card, 'utf8')).split('# Appendix: every member')
  assert.ok(summary.split('\n').length < 90)
  assert.match(summary, /## Verdict/)
  assert.ok(run.peers.every((peer) => appendix.includes(peer)))
})

test('--all lists every member', async () => {
  await writeFile(file, JSON.stringify(record))
  const lines: string[] = []
  await verifyRecord(file, undefined, { json: false, all: true, roster: run.id.roster }, (line) =>
    lines.push(line),
  )
  assert.ok(run.peers.every((peer) => lines.some((line) => line.includes(peer))))
})

test('the summary stays short if each member has its own weights and script', async () => {
  const own = run.members.map((member, i) => {
    const digest = `${i}`.padStart(64, '0')
    return sealedBy(member, run.statement(digest, { scripts: [digest] }))
  })
  const findings = await checkRecord({ ...run.id, envelopes: own }, file)
  const lines = recordLines(describeRecord(findings, true, true))
  assert.ok(lines.length <= 45, lines.join('\n'))
  assert.match(lines.join('\n'), /63 members +various/)
})
