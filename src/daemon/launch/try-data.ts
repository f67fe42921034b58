/** For `medoid data --swarm`: tries what `medoid up` does with the data before it trains. */
import { existsSync } from 'node:fs'
import { makeFirstModel } from '../../daemon/learner/first-model.ts'
import { tryModel } from '../../daemon/learner/try-model.ts'
import { requireOneBatch } from '../../daemon/start/preflight.ts'
import type { DataReport } from '../../data/check-data.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'

/** Returns `report` with a further finding if the swarm's model cannot compute a gradient on the data. */
export async function withModelTried(swarm: ResolvedSwarm, report: DataReport): Promise<DataReport> {
  const { findings, path, train } = report
  if (swarm.modelKind === 'own' || findings.some(({ level }) => level === 'error')) return report
  const warn = (text: string): DataReport => ({
    ...report,
    findings: [...findings, { level: 'warning', text }],
  })
  const { model, weights, data, task } = swarm.settings
  await using folder = await makeTemporaryDirectory('medoid-data-')
  try {
    requireOneBatch(swarm, report)
    const files = [...(isModelFile(`${model}`) ? [`${model}`] : []), ...(weights === 'none' ? [] : [weights])]
    const absent = files.find((file) => !existsSync(file))
    if (absent !== undefined)
      return warn(
        `The model was not tried on the data, because ${absent} is not there. The founder needs this file; the other members receive it.`,
      )
    if (task.data === 'own' && train?.classes.length === 1 && data.classes.length === 0)
      return warn(
        'With one class, these data can join the swarm but not found it. To found it, list the classes under data.classes.',
      )
    const backend = swarm.protocol.data === 'own' ? 'cpu' : 'auto'
    const options = { dataset: path, backend, signal: new AbortController().signal } as const
    // Making a model file includes one gradient, and each further trial would read the data again.
    if (swarm.modelKind === 'file') await makeFirstModel(swarm, { ...options, data: folder.path })
    else await tryModel(swarm, { ...options, directory: folder.path })
    return report
  } catch (error) {
    if (!isCodedError(error)) throw error
    return { ...report, findings: [{ level: 'error', text: error.message }, ...findings] }
  }
}
