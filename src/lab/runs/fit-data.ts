/** Refuses the data that `medoid up` would refuse, because a simulation on them would give the same wrong result. */
import { isCodedError } from '../../util/coded-error.ts'
import { scenarioError } from '../errors.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'

/** Reads each data set once, however many arms share it. @throws SCENARIO_UNFIT_DATA, DATA_* */
export async function requireFitData(arms: readonly ArmSettings[]): Promise<void> {
  const uses = arms.flatMap((arm) =>
    dataPaths(arm).map((path) => ({ path, settings: arm.data, isolated: arm.privacy !== undefined })),
  )
  const distinct = new Map(uses.map((use) => [JSON.stringify(use), use]))

  for (const { path, settings, isolated } of distinct.values()) {
    // Most sweeps need no reader of data in this process.
    const { inspectData } = await import('../../data/check-data.ts')
    const report = await inspectData(settings, path, { isolated }).catch((error: unknown) => {
      // Data that cannot be opened fail their own runs, and the others go on. But no run reads as a private daemon does.
      if (isolated || !isCodedError(error)) throw error
    })
    const failure = report?.findings.find(({ level }) => level === 'error')
    if (failure) throw scenarioError({ code: 'SCENARIO_UNFIT_DATA', path, reason: failure.text })
  }
}

/** A script reads its data itself. */
function dataPaths({ trainer, task }: ArmSettings): string[] {
  if (trainer !== undefined) return []
  return (task.datasets ?? [task.data]).filter((path) => path !== 'mnist' && path !== 'quadratic')
}
