import { existsSync } from 'node:fs'
import { recordPath } from '../../daemon/history/page.ts'
import { ownCurve } from '../../results/dashboard/member-view.ts'
import type { PlottedPoint } from '../../results/status/run-content.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import type { RehearsalMember } from './members.ts'

/** Returns the curve that a member has recorded. Polls of its status miss most rounds of a fast run. */
export function readMemberCurve({ name, data }: RehearsalMember): PlottedPoint[] {
  if (!existsSync(recordPath(data))) return []
  using record = new RunRecord(recordPath(data), { readOnly: true })
  const points = record.read(record.currentRun(undefined))?.points ?? []
  return points.flatMap((point) => (point.curve === ownCurve ? { ...point, curve: name } : []))
}
