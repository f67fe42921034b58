/** Reads what the state directory of one run knows about it. It takes no lock, so the run may be in progress. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type ColumnUses, readColumnUses } from '../../daemon/learner/script-statistics.ts'
import { requireUndamaged } from '../../daemon/state/damage/damaged-files.ts'
import { findLocalTensors } from '../../daemon/state/local-tensors.ts'
import { readRunState } from '../../daemon/state/run-state.ts'
import { jsonFile } from '../../daemon/state/stored-file.ts'
import { pooledStatusOf, scoresFile } from '../../daemon/state/stored-scores.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { withLatestSpending } from '../../results/dashboard/latest-spending.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import { attendanceOf } from '../../results/record/attendance.ts'
import { openEnvelope, signerOf } from '../../results/record/envelope.ts'
import { journalName, journalSchema } from '../../results/record/journal.ts'
import {
  parseStatement,
  type RunId,
  recordName,
  recordSchema,
  runIdOf,
  type Statement,
  weightsOf,
} from '../../results/record/statement.ts'
import type { PlottedPoint } from '../../results/status/run-content.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { studyError } from '../errors.ts'
import { hasFlowerState } from '../missed/continuation.ts'

/** The rounds that one member has observed, and who trained in them. */
export type Testimony = Pick<Statement['predicate'], 'watched' | 'members'>

type SignedEnd = Pick<Statement['predicate'], 'attendance' | 'pastRuns'> & { readonly weights: string }

export interface RunEvidence {
  /** Whether this site's script has saved tensors under `local=`, or the state of a Flower app. */
  readonly hasLocalTensors?: boolean
  /** Absent if the script has no common statistics. */
  readonly columnUses?: ColumnUses | undefined
  /** The last recorded status. Its counts begin anew at each restart, unlike those of the other fields. */
  readonly status: DaemonStatus
  /** This member's own observations. A run that has not finished has no others. */
  readonly journal: Testimony | undefined
  /** What the members have signed at the end, with the digest of their final weights. */
  readonly signed: ReadonlyMap<PeerId, Testimony & SignedEnd>
}

/** Returns the members, without those that were absent from the whole run. */
export function presentMembers({ status: { members, attendance } }: RunEvidence): PeerId[] {
  return members.map(({ peer }) => peer).filter((peer) => !attendance?.absentThroughout.includes(peer))
}

export const runDatabasePath = (directory: string): string => join(directory, 'runs.sqlite')

/** Returns undefined if the members have not met. Throws if a file is damaged. */
export async function readRunEvidence(directory: string): Promise<RunEvidence | undefined> {
  const state = await readRunState(directory)
  if (state.kind === 'damaged') throw state.error
  if (state.lastStart instanceof Error)
    throw studyError({
      code: 'STUDY_DAMAGED',
      path: runDatabasePath(directory),
      reason: state.lastStart.message,
    })
  const recorded = state.lastStart?.peer.status
  if (state.run === undefined || recorded === undefined) return undefined
  const status = recorded.phase === 'done' ? recorded : await withLatestSpending(recorded)
  const { document: swarm, signed: roster } = state.run.membership
  const run = runIdOf({ swarm, roster })
  await requireUndamaged(directory, ['journal.json', 'changes.json'])
  const journal = await jsonFile(directory, journalName, journalSchema).read()
  const signed = await readSigned(directory, run)
  const stated = Array.from(signed.values(), (predicate) => ({ predicate }))
  const attendance = attendanceOf(stated, status.swarm.f) ?? status.attendance
  return {
    // After a crash, the saved model may be newer than the recorded status.
    status: {
      ...status,
      ...(await readExactScores(directory)),
      attendance,
      step: Math.max(status.step, state.run.modelStep ?? 0),
    },
    journal: journal?.roster === run.roster ? journal : undefined,
    signed,
    columnUses: await readColumnUses(directory),
    hasLocalTensors: (await findLocalTensors(directory)) !== undefined || hasFlowerState(directory),
  }
}

/** A rehearsal adds the other sites' single cases after the run, so the recorded status has only estimates. */
async function readExactScores(directory: string): Promise<Pick<DaemonStatus, 'pooledScores'>> {
  const stored = await scoresFile(directory).read()
  return stored?.sites.some(({ allScores }) => allScores) ? pooledStatusOf(stored) : {}
}

async function readSigned(directory: string, run: RunId): Promise<RunEvidence['signed']> {
  const { envelopes = [] } = (await jsonFile(directory, recordName, recordSchema).read()) ?? {}
  const entries = envelopes.flatMap((envelope) => {
    const statement = parseStatement(openEnvelope(envelope) ?? '', run)
    if (statement === undefined) return []
    const { watched, members, attendance, pastRuns } = statement.predicate
    return [
      [
        signerOf(envelope),
        { watched, members, attendance, pastRuns, weights: weightsOf(statement) },
      ] as const,
    ]
  })
  return new Map(entries)
}

/** Enough for the width of a plot. The dashboard loads the curves of all runs at once. */
const maxCurvePoints = 200

/** Returns the measurements of `site`, thinned evenly. The last one always stays. */
export function readSiteCurve(directory: string, site: PeerId): PlottedPoint[] {
  if (!existsSync(runDatabasePath(directory))) return []
  using record = RunRecord.forReading(runDatabasePath(directory))
  const { state, points = [] } = record.read(record.currentRun(undefined)) ?? {}
  const own = state?.kind === 'swarm' ? state.peers[0] : undefined
  const label = own?.status?.peer === site ? own.name : shortPeer(site)
  const measured = points
    .filter(({ curve }) => curve === label)
    .map(({ figures: { spread, bytesOut, ...figures }, ...point }) => ({ ...point, figures }))
    .filter(({ figures, training }) => Object.keys({ ...figures, ...training }).length > 0)
  // Tests may be much rarer than the figures of training, so each kind of point is thinned by itself.
  const kinds = Map.groupBy(measured, ({ figures }) => Object.keys(figures).sort().join())
  return [...kinds.values()].flatMap((kind) => {
    const stride = Math.ceil(kind.length / maxCurvePoints)
    return kind.filter((_, i) => (kind.length - 1 - i) % stride === 0)
  })
}
