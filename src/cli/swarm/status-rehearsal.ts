/** The members of a rehearsal or a demo, for `medoid status`. Their state directories are temporary. */

import { unreadableRuns } from '../../daemon/history/last-run.ts'
import { withModelFiles } from '../../daemon/history/model-files.ts'
import { recordPath } from '../../daemon/history/page.ts'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { checkStateFormat } from '../../daemon/state/format.ts'
import { hasIdentity } from '../../daemon/state/key-place.ts'
import { isInUse } from '../../daemon/state/state-directory.ts'
import { askStatus } from '../../daemon/status/control-socket.ts'
import { ownCurve } from '../../results/dashboard/member-view.ts'
import type { RunState, SwarmState } from '../../results/status/run-content.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import type { Shown, ShownStatus } from './shown-status.ts'

/**
 * Returns the members of each running rehearsal that is recorded in `directory`.
 *
 * @param orLatest whether to return those of the latest rehearsal if none runs
 * @throws COMMAND_BAD_OPTION if the record is damaged, DAEMON_UNKNOWN_FORMAT
 */
export async function rehearsedStatuses(directory: string, orLatest: boolean): Promise<Shown[]> {
  if (!isPresent(recordPath(directory)) || hasIdentity(directory)) return []
  await checkStateFormat(directory)
  const { running, latest } = readRehearsals(directory)
  const shown = running.length > 0 ? running : orLatest ? latest : []
  return (await Promise.all(shown.map((state) => membersOf(state, directory, running.length > 0)))).flat()
}

/** A member that has lost its key has a record too. */
const isOfRehearsal = (state: RunState | undefined): state is SwarmState =>
  state?.kind === 'swarm' && state.peers[0]?.name !== ownCurve

function readRehearsals(directory: string): Record<'running' | 'latest', SwarmState[]> {
  try {
    using record = RunRecord.forReading(recordPath(directory), { readOnly: true })
    const runs = record.runs()
    const statesOf = (some: typeof runs) => some.map(({ id }) => record.stateOf(id)).filter(isOfRehearsal)
    const open = statesOf(runs.filter(({ endedMs }) => endedMs === undefined))
    return {
      running: open.filter(
        ({ lockedDirectory }) => lockedDirectory !== undefined && isInUse(lockedDirectory),
      ),
      latest: statesOf(runs.slice(0, 1)),
    }
  } catch (cause) {
    throw unreadableRuns(directory, cause)
  }
}

async function membersOf(recorded: SwarmState, directory: string, isRunning: boolean): Promise<Shown[]> {
  const { peers } = await withModelFiles(recorded, directory)
  const names = Object.fromEntries(peers.flatMap(({ name, status }) => (status ? [[status.peer, name]] : [])))
  const members = peers.map(async ({ status: last, data, verdict, choice, models }): Promise<Shown[]> => {
    const current = isRunning && data !== undefined ? await askStatus(data).catch(() => undefined) : undefined
    const status = current ?? last
    if (status === undefined) return []
    const isDone = status.phase === 'done' && recorded.earlyEnd === undefined
    const end = isDone ? (status.failure ? 'failed' : 'finished') : 'stopped'
    const shown: ShownStatus = {
      ...status,
      names: { ...names, ...status.names },
      isRehearsed: true,
      ...(current === undefined && { ended: end, verdictText: verdict?.sentence, choice, models }),
    }
    return [[current && data ? data : directory, shown]]
  })
  return (await Promise.all(members)).flat()
}
