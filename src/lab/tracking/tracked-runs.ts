/** Reads the runs of a peer or a study in the form that a tracker gets. */
import { hash } from 'node:crypto'
import { statSync } from 'node:fs'
import { unreadableRuns } from '../../daemon/history/last-run.ts'
import { recordPath } from '../../daemon/history/page.ts'
import { checkStateFormat } from '../../daemon/state/format.ts'
import { readMembership } from '../../daemon/state/state-directory.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { mergePoints } from '../../results/dashboard/figures.ts'
import { curveNames, namesIn } from '../../results/dashboard/member-view.ts'
import type { PlottedPoint, RecordedRun, RunNotes, SwarmState } from '../../results/status/run-content.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import { parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import {
  hasEnded,
  hasResult,
  readStudyHistory,
  type StudyHistory,
  type StudyRun,
} from '../../study/history.ts'
import { compareRun, siteLabel } from '../../study/results/compare-run.ts'
import { isStudyDirectory, runPaths, studyPaths } from '../../study/study-directory.ts'
import { type TrackedPoint, trackedPoints, withLateResults } from './tracked-curves.ts'
import { asParameters, type TrackedParameters, trackedParameters } from './tracked-parameters.ts'

export interface TrackedRun {
  /** Tells the run from all others, also from the same run at another site. It is a safe relative path. */
  readonly id: string
  /** The directory of the peer or the study. */
  readonly data: string
  /** The name of the swarm or the study. */
  readonly experiment: string
  readonly title: string
  /** The settings in one line. Unlike `parameters`, they may change during the run. */
  readonly description: string
  readonly parameters: TrackedParameters
  readonly startedMs: number
  readonly endedMs?: number | undefined
  readonly state: 'running' | 'finished' | 'failed' | 'cancelled'
  /** The members' names, by the labels of their curves. */
  readonly names: Readonly<Record<string, string>>
  readonly points: readonly TrackedPoint[]
}

/** A row of the record. `--rounds` adds a further one to the same tracked run. */
interface RunPart extends Omit<TrackedRun, 'points'> {
  readonly lastState: SwarmState
  readonly points: readonly PlottedPoint[]
}

/** The run of the swarm to which a state directory belongs now. */
interface CurrentRun {
  readonly id: number | undefined
  readonly settings: NonNullable<RunNotes['settings']>
}

/** One state directory. */
export interface RunFolder {
  readonly path: string
  /** Changes whenever `read` would return something else. */
  readonly version: string
  /** @throws COMMAND_BAD_OPTION if the curves are damaged, DAEMON_UNKNOWN_FORMAT */
  read(): Promise<TrackedRun[]>
}

/** Returns the state directories in `data` that have recorded something. @throws STUDY_DAMAGED */
export async function findRunFolders(data: string): Promise<RunFolder[]> {
  if (!isStudyDirectory(data)) return folderAt(data, data)
  // A study that is just starting has no history yet.
  if (versionOf(studyPaths(data).site) === undefined) return []
  const history = await readStudyHistory(data)
  return history.runs.flatMap((run) =>
    folderAt(data, runPaths(data, run.number).state).map((folder) => ({
      path: folder.path,
      version: `${folder.version} ${stateOfStudyRun(run)}`,
      read: async () => (await folder.read()).slice(-1).map((one) => asStudyRun(one, history, run)),
    })),
  )
}

function folderAt(data: string, path: string): RunFolder[] {
  const versions = [recordPath(path), `${recordPath(path)}-wal`].map(versionOf)
  if (versions[0] === undefined) return []
  return [{ path, version: versions.join(' '), read: () => readRuns(data, path) }]
}

/** Undefined if the file is absent or empty. */
function versionOf(path: string): string | undefined {
  const file = statSync(path, { throwIfNoEntry: false })
  return file?.size ? `${file.mtimeMs}:${file.size}` : undefined
}

const shortDigest = (...parts: readonly unknown[]) => hash('sha256', JSON.stringify(parts)).slice(0, 12)

/** Returns the oldest run first. A run that `--rounds` has continued is one run. */
async function readRuns(data: string, path: string): Promise<TrackedRun[]> {
  await checkStateFormat(path)
  // The curves stay readable although the membership is damaged.
  const swarm = await readCurrentSwarm(path).catch(() => undefined)
  try {
    using record = RunRecord.forReading(recordPath(path), { readOnly: true })
    const current = swarm && { id: record.lastRunOf(swarm.id), settings: swarm.settings }
    const runs = record.runs().flatMap((run) => readPart(data, record, run, current) ?? [])
    const byId = Map.groupBy(runs.toReversed(), ({ id }) => id)
    return [...byId.values()].flatMap((parts) => {
      const points = mergePoints(parts.flatMap(({ points }) => points))
      return parts.slice(-1).map(({ lastState, ...last }) => ({
        ...last,
        points: trackedPoints(points, lastState, last.state !== 'running'),
      }))
    })
  } catch (cause) {
    throw unreadableRuns(path, cause)
  }
}

async function readCurrentSwarm(path: string) {
  const { document } = (await readMembership(path)) ?? {}
  return (
    document && { id: swarmIdOf(document), settings: parseSwarmDescription(document.description).settings }
  )
}

/** Undefined for a sweep, whose curves are means that change with every seed. */
function readPart(
  data: string,
  record: RunRecord,
  run: RecordedRun,
  current: CurrentRun | undefined,
): RunPart | undefined {
  const content = record.read(run.id)
  if (content?.state.kind !== 'swarm') return undefined
  const lastState = { ...(run.id === current?.id && { settings: current.settings }), ...content.state }
  const { peers } = lastState
  const status = peers.find((peer) => peer.status !== undefined)?.status
  if (status === undefined) return undefined
  // A rehearsal watches all members, and belongs to none of them.
  const site = peers.length === 1 ? status.peer : undefined
  const { swarm, startedMs } = record.originOf(run.id)
  const time = new Date(startedMs).toISOString().slice(0, 19)
  return {
    id: `${time.replaceAll(':', '')}Z-${shortDigest(swarm, startedMs, site)}`,
    data,
    experiment: run.name,
    title: `${time}Z ${site === undefined ? 'rehearsal' : `at ${namesIn(status)(site)}`}`,
    description: run.settings,
    parameters: trackedParameters(lastState, status.swarm),
    startedMs,
    endedMs: run.endedMs,
    state: stateOfRun(run, lastState, current),
    names: Object.fromEntries(curveNames(lastState)),
    lastState,
    points: withLateResults(content.points, lastState, run.endedMs ?? Date.now()),
  }
}

/** A peer's interrupted run counts as running, because a restart continues it, until the peer joins another swarm. */
function stateOfRun(
  { id, endedMs }: RecordedRun,
  { peers, earlyEnd }: SwarmState,
  current: CurrentRun | undefined,
): TrackedRun['state'] {
  if (earlyEnd !== undefined) return earlyEnd
  // A rehearsal succeeds although one of its attackers fails.
  const judged = peers.filter(({ status }) => peers.length === 1 || status?.attack === undefined)
  if (judged.some(({ status }) => status?.failure !== undefined)) return 'failed'
  if (endedMs !== undefined && !peers.some(({ isUnfinished }) => isUnfinished)) return 'finished'
  return id < (current?.id ?? 0) ? 'cancelled' : 'running'
}

function asStudyRun(tracked: TrackedRun, history: StudyHistory, run: StudyRun): TrackedRun {
  const { study, self } = history
  const { settings, f, from, evaluates, heldOut } = compareRun(history, run, undefined)
  return {
    ...tracked,
    id: `study-${shortDigest(study.id, self)}/run-${`${run.number}`.padStart(3, '0')}`,
    experiment: study.settings.name,
    title: `run ${run.number} at ${siteLabel(study, self)}`,
    parameters: { ...tracked.parameters, ...asParameters({ ...settings, f, from, evaluates, heldOut }) },
    endedMs: tracked.endedMs ?? run.endedAt,
    state: stateOfStudyRun(run),
  }
}

function stateOfStudyRun(run: StudyRun): TrackedRun['state'] {
  if (hasResult(run)) return 'finished'
  if (!hasEnded(run.state)) return 'running'
  return run.state === 'cancelled' ? 'cancelled' : 'failed'
}
