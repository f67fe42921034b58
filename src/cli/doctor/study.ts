/** The check of a study file. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readStudyToCheck } from '../../study/checked-study.ts'
import { checkFeasible, expiryWarnings } from '../../study/feasibility.ts'
import type { DoctorFlags, ReportFinding } from './checks.ts'

/** If `--swarm` names a study file, checks it, and replaces it by the swarm file of one run, in the folder `scratch`. */
export async function withRunOfStudy(
  flags: DoctorFlags,
  scratch: string,
  say: ReportFinding,
): Promise<DoctorFlags> {
  const checked = flags.swarm === undefined ? undefined : await readStudyToCheck(flags.swarm)
  if (checked === undefined) return flags
  checkFeasible(checked.study, flags.outsideProof)
  say('ok', `${checked.note}; this machine acts as its founder, and contacts no site`)
  for (const warning of expiryWarnings(checked.study)) say('warning', warning)
  const swarm = join(scratch, 'study-run.yaml')
  await writeFile(swarm, checked.swarmText)
  return { ...flags, swarm }
}
