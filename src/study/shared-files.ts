/** What a run of a study reaches through the links of its code, or as its data set, is the same for all runs. */
import { delimiter } from 'node:path'
import { findChanges } from '../daemon/project/find-changes.ts'
import { type PackageTools, variablesInCopy } from '../daemon/project/package-tools.ts'
import { isWithin, realPathOf } from '../daemon/project/paths.ts'
import { changeWarnings } from '../daemon/project/warnings.ts'
import { sharedOriginals } from './frozen-code.ts'

export interface SharedPlaces {
  /** The study's directory. */
  readonly data: string
  /** The digest of the run's code. */
  readonly code: string
  readonly dataset?: string | undefined
}

/** Returns warnings on the shared files that have changed. @param sinceMs a result of `startOfWatch` */
export async function checkSharedFiles(
  { data, code, dataset }: SharedPlaces,
  sinceMs: number,
): Promise<string[]> {
  const study = realPathOf(data)
  const places = [...(await sharedOriginals(data, code)), ...(dataset === undefined ? [] : [dataset])]
  const { changed, unsearched } = await findChanges(places, {
    sinceMs,
    followsLinks: true,
    isIgnored: (path) => isWithin(study, path),
  })
  return changeWarnings(process.cwd(), [...changed.keys()], unsearched)
}

/** Returns the variables with which a run in `work` uses the project's installed packages, and does not change them. */
export function variablesOfRun(tools: PackageTools, work: string): Record<string, string> {
  const variables = variablesInCopy(tools, work)
  if (variables.PYTHONPATH === undefined || !process.env.PYTHONPATH) return variables
  return { ...variables, PYTHONPATH: `${variables.PYTHONPATH}${delimiter}${process.env.PYTHONPATH}` }
}
