/** Finds the mistakes in a study file that would otherwise show only at a later run, when the file can no longer change. */
import { requireGuarantee } from '../../daemon/start/preflight.ts'
import { checkPrivateSettings } from '../../daemon/swarm/private-swarm.ts'
import type { StudyRequest } from '../../study/history.ts'
import { swarmOfRun } from '../../study/run-settings.ts'
import type { Study } from '../../study/study-file.ts'
import { CodedError, isCodedError } from '../../util/coded-error.ts'

/** @throws SWARM_*, GAR_*, AGREEMENT_*, PRIVACY_* */
export function checkFeasible(study: Study, outsideProof: boolean): void {
  const { vary, leaveOneOut, founder } = study.terms
  const swarmOf = (request: StudyRequest) => swarmOfRun(study, { number: 1, request })
  const plain = swarmOf({ set: {} })
  checkPrivateSettings(plain)
  requireGuarantee(plain, outsideProof)
  if (leaveOneOut !== undefined)
    blaming('study.leaveOneOut', () => requireGuarantee(swarmOf({ set: {}, leftOut: founder }), outsideProof))
  // A value may have a proof only together with another one, such as a plain average with f = 0.
  for (const [path, choices] of Object.entries(vary)) {
    if (path.startsWith('config.')) continue
    const values = Array.isArray(choices) ? choices : [choices.min, choices.max]
    for (const value of values) blaming(`${path} under study.vary`, () => swarmOf({ set: { [path]: value } }))
  }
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
