/** The warnings at the end of a run about names that both medoid and the user's program have used. */
import { daemonError } from '../../daemon/errors.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import type { CodedError } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { isForeignModel, keptForeignFiles } from '../state/foreign-files.ts'

/** Returns a warning if the script has saved a file of its own over the swarm's model. */
export async function overwrittenModelWarning(
  { modelPath }: DaemonReport,
  data: string,
): Promise<CodedError | undefined> {
  if (modelPath === undefined || !(await isForeignModel(data, 'model.safetensors'))) return undefined
  return daemonError({ code: 'DAEMON_MODEL_OVERWRITTEN', path: modelPath })
}

export function warnOfKeptFiles(data: string, log: Log): void {
  for (const path of keptForeignFiles(data))
    log.warn(
      'medoid needed the name of a file that it did not recognise as its own, and has kept that file',
      { path },
    )
}
