/** Checks the attendance in each honest site's record against the updates that have arrived. */
import assert from 'node:assert/strict'
import { recordOf } from '../../virtual/listed-swarm.ts'
import type { VirtualSwarm } from '../../virtual/swarm.ts'
import { sitesWith } from './consortium.ts'
import type { RunLog } from './run-log.ts'

/** Call this inside the simulation, where its signatures verify. Only a swarm of listed members states its attendance. */
export async function readRecords(log: RunLog, swarm: VirtualSwarm): Promise<void> {
  if (!log.consortium.isListed) return
  for (const site of log.trainers)
    if (swarm.at(site).lives.at(-1)?.outcome === 'done') log.records.set(site, await recordOf(swarm.at(site)))
}

/** Returns a name for each check that applied. */
export function checkAttendance(log: RunLog): string[] {
  const { f, accidents } = log.consortium
  // With f = 0, no round ends without a member, so a record states no attendance.
  if (f === 0) return []
  const late = accidents.flatMap(({ kind, sites }) => (kind === 'lateStart' ? sites : []))
  const { least, most, heard } = countMissing(log)
  const [lowest, highest] = [Math.max(0, f - Math.max(most, late.length)), Math.max(0, f - least)]
  const checks: string[] = []
  for (const [site, record] of log.records) {
    const subject = `attendance: the record of m${site}`
    const { attendance, members } = record
    if (members.filter(({ stated }) => stated).length <= 2 * f) continue
    const { toleratedAttackers, absentAtStart, absentThroughout } =
      attendance ?? assert.fail(`${subject} has none`)
    assert.ok(
      lowest <= toleratedAttackers && toleratedAttackers <= highest,
      `${subject} tolerates ${toleratedAttackers} attackers, and the updates allow ${lowest} to ${highest}`,
    )
    for (const [other, peer] of log.peers.entries()) {
      if (absentAtStart.includes(peer)) assert.ok(late.includes(other), `${subject} calls m${other} late`)
      if (absentThroughout.includes(peer)) assert.ok(!heard.has(other), `${subject} calls m${other} absent`)
    }
    checks.push(`checked: records with ${toleratedAttackers < f ? 'reduced' : 'full'} tolerance`)
  }
  return checks
}

/**
 * Returns the most updates of one round that all its honest witnesses lack (`least`), and that any of them lacks (`most`).
 * `heard` has the sites of which an update has reached all honest sites.
 */
function countMissing(log: RunLog) {
  const { consortium } = log
  const senders = sitesWith(consortium, 'trainer', 'casualty', 'attacker')
  const honest = sitesWith(consortium, 'trainer', 'evaluator')
  const heard = new Set<number>()
  let least = 0
  // A killed process may forget that it took part in its last round.
  let most = consortium.accidents.some(({ kind }) => kind === 'restart') ? 1 : 0
  for (const round of log.beginnings.keys()) {
    const views = honest.flatMap((site) => log.result(site, round) ?? [])
    const copiesOf = (sender: number) => views.filter(({ arrived }) => arrived.includes(sender)).length
    const isDoubtful = (sender: number) => copiesOf(sender) < views.length || !log.result(sender, round)
    if (views.length > consortium.f)
      least = Math.max(least, senders.filter((one) => copiesOf(one) === 0).length)
    most = Math.max(most, senders.filter(isDoubtful).length)
    for (const sender of senders) if (copiesOf(sender) === honest.length) heard.add(sender)
  }
  return { least, most, heard }
}
