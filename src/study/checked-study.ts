/** Lets `medoid check` and `medoid doctor` take a study file in place of a swarm file. */
import { readFile } from 'node:fs/promises'
import { stringify } from 'yaml'
import { parseSettingsYaml } from '../settings/swarm-file/swarm-file.ts'
import { valueAt } from '../util/settings-table.ts'
import { readStudyDraft, withNewSites } from './rehearsed-study.ts'
import { readStudyFile, type Study } from './study-file.ts'

export interface CheckedStudy {
  /** Its sites are stand-ins. */
  readonly study: Study
  /** The swarm file of a run that varies nothing. Any key can found it. */
  readonly swarmText: string
  /** Tells the user what is being checked. */
  readonly note: string
}

/** Returns undefined unless `path` is a study file. @throws SWARM_* */
export async function readStudyToCheck(path: string): Promise<CheckedStudy | undefined> {
  // The reader of swarm files reports a file that is missing or no YAML.
  const value = await readFile(path, 'utf8')
    .then(parseSettingsYaml)
    .catch(() => undefined)
  if (valueAt(value, ['study']) === undefined) return undefined
  const draft = await readStudyDraft(path)
  const isListed = draft.membership?.policy === 'listed'
  // Stand-ins would hide a mistake in the list of sites.
  if (isListed) await readStudyFile(path)
  const study = await withNewSites(draft)
  const waitForAbsentMs = draft.membership?.waitForAbsentMs
  const membership = { policy: 'listed', peers: study.sites.slice(1), waitForAbsentMs }
  const subject = "this checks one run with the study's default settings"
  return {
    study,
    swarmText: stringify({ ...draft, membership, study: undefined }),
    note: isListed ? subject : `${subject}; the file is a draft until it lists the sites`,
  }
}
