/** Finds the mistakes in a study file that would otherwise show only at a later run, when the file can no longer change. */

import { requireGuarantee } from '../daemon/start/check-settings.ts'
import { swarmError } from '../settings/swarm-file/errors.ts'
import { idleSettingWarnings } from '../settings/swarm-file/idle-settings.ts'
import { checkPrivateSettings } from '../settings/swarm-file/private-swarm.ts'
import { parseSettingsYaml } from '../settings/swarm-file/swarm-file.ts'
import { CodedError, isCodedError } from '../util/coded-error.ts'
import { valueAt } from '../util/settings-table.ts'
import { hasExpired } from './acceptance.ts'
import { idleVariations } from './fidelity/varied-settings.ts'
import type { StudyRequest } from './history.ts'
import { swarmOfRun } from './run-settings.ts'
import type { Study } from './study-file.ts'
import { listedValues } from './terms.ts'

/** Returns the warnings about varied settings. @throws SWARM_*, GAR_*, AGREEMENT_*, PRIVACY_* */
export function checkFeasible(study: Study, outsideProof: boolean): CodedError[] {
  const { leaveOneOut, evaluations, founder } = study.terms
  const swarmOf = (request: StudyRequest) => swarmOfRun(study, { number: 1, request })
  const plain = swarmOf({ set: {} })
  checkPrivateSettings(plain)
  requireGuarantee(plain, outsideProof)
  if (leaveOneOut !== undefined)
    blaming('study.leaveOneOut', () => requireGuarantee(swarmOf({ set: {}, leftOut: founder }), outsideProof))
  if (evaluations && plain.settings.privacy !== undefined) {
    const allowed = 'absent in a private study, because metrics have no noise'
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'study.evaluations', value: 'true', allowed })
  }
  return checkVariations(study)
}

/**
 * Checks that each varied setting has valid values. A value needs no proof, because it may have one only together
 * with another value, such as a plain average with f = 0. Returns warnings about the settings without effect.
 *
 * @throws SWARM_*, GAR_*, AGREEMENT_*
 */
export function checkVariations(study: Study): CodedError[] {
  const warnings = idleVariations(study)
  for (const [path, choices] of Object.entries(study.terms.vary)) {
    if (path.startsWith('config.')) continue
    for (const value of listedValues(choices))
      blaming(`${path} under study.vary`, () =>
        swarmOfRun(study, { number: 1, request: { set: { [path]: value } } }),
      )
  }
  return warnings
}

/** Returns the warnings about the settings that the study file states in vain. */
export function idleStudyWarnings(study: Study): CodedError[] {
  const plain = swarmOfRun(study, { number: 1, request: { set: {} } })
  const file = parseSettingsYaml(study.text)
  const written = valueAt(file, ['format']) === 'script-1' ? file : undefined
  return idleSettingWarnings({ ...plain, written })
}

/** This is no error, because a run that has begun may still finish. */
export function expiryWarnings({ terms }: Study): string[] {
  if (!hasExpired(terms, Date.now())) return []
  return [
    `study.until is ${terms.until}, which has passed, so no new run can start. Agree on a study with a later date`,
  ]
}

function blaming(term: string, check: () => unknown): void {
  try {
    check()
  } catch (cause) {
    if (!isCodedError(cause)) throw cause
    const sentence = cause.message.slice(`${cause.code}: `.length)
    throw new CodedError(cause.problem, `Change ${term} in the study file. ${sentence}`, { cause })
  }
}
