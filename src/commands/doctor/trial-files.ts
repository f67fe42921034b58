/**
 * Finds the files that a script's trial has made with a guessed number, or without the common statistics. `up` would
 * take them for the user's own, because they are older than its first start.
 */
import { addedEntries, listFolders } from '../../baseline/folder-listing.ts'
import { mayHoldData, watchedRoots } from '../../baseline/provisional-files.ts'
import type { CheckedStart } from '../../daemon/daemon.ts'
import { hasScriptStatistics } from '../../daemon/learner/script-statistics.ts'
import { ownName } from '../../daemon/membership/member-names.ts'
import { listedNumber } from '../../daemon/membership/member-number.ts'
import { modelError } from '../../model/errors.ts'
import { chosenIdentity } from '../../model/trainer/script-environment.ts'
import { realPathOf, shownPath } from '../../project/paths.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { ownFilesAmong, scriptFolders } from '../swarm/up-trainer.ts'
import type { DoctorFlags } from './checks.ts'

/** Returns the warning, if the trial with the state directory `data` has left such files. */
type CheckTrialFiles = (start: CheckedStart, data: string) => Promise<CodedError | undefined>

/** Call it before the script starts, and the returned function after the script has ended. */
export async function watchTrialFiles({ dataset, name }: DoctorFlags): Promise<CheckTrialFiles> {
  const roots = watchedRoots(scriptFolders(dataset))
  const before = await listFolders(roots)

  return async (start, data) => {
    const causes = provisionalValues(start)
    if (causes.length === 0) return undefined
    const added = addedEntries(before, await listFolders(roots))
      .filter(({ path, isFolder }) => !isFolder && mayHoldData(path))
      .map(({ path }) => path)
    const member = (await ownName(data, start.swarm.settings, start.peer, name)) ?? start.peer
    const files = ownFilesAmong(added, member).map((path) => shownPath(realPathOf(process.cwd()), path))
    if (files.length === 0) return undefined
    return modelError({ code: 'MODEL_TRAINER_PROVISIONAL_FILES', files, causes })
  }
}

function provisionalValues({ swarm, peer }: CheckedStart): ('number' | 'statistics')[] {
  const { settings, membership, document } = swarm
  const hasNumber =
    peer === document.founder ||
    membership !== undefined ||
    (chosenIdentity().member ?? listedNumber(settings, document.founder, peer)) !== undefined
  return [
    ...(hasNumber ? [] : ['number' as const]),
    ...(hasScriptStatistics(settings) ? ['statistics' as const] : []),
  ]
}
