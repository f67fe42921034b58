/** Continues a run that began with the behaviour of an earlier edition. Its signed settings stay as they are. */

import { currentEdition, editionOf } from '../../settings/edition.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { CodedError, isCodedError } from '../../util/coded-error.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { removeSavedRound } from '../saved-rounds/round-file.ts'
import { checkStateFormat } from '../state/format.ts'
import { readMembership } from '../state/state-directory.ts'

/** The last format in which a saved round followed the run's edition. */
const lastFormatWithEditions = 4

/** The errors of a script whose tensors, tables or facts are not those that the founder has signed. */
const misfits: ReadonlySet<string> = new Set([
  'DAEMON_ANOTHER_SWARM',
  'DAEMON_OTHER_EXACT_TENSORS',
  'DAEMON_OTHER_FACT',
  'DAEMON_OTHER_FIRST_MODEL',
  'DAEMON_OTHER_FROZEN_WEIGHTS',
  'DAEMON_UNFIT_SCRIPT',
  'DAEMON_WRONG_DIMENSION',
])

/** False if the directory has no run, or a damaged one. The daemon reports the damage. */
async function hasEarlierEdition(data: string): Promise<boolean> {
  try {
    const description = (await readMembership(data))?.document.description
    return description !== undefined && editionOf(decodeSwarmDescription(description)) !== currentEdition
  } catch (error) {
    if (isCodedError(error)) return false
    throw error
  }
}

/**
 * Removes a saved round whose signed messages have an earlier edition's format. The others would blame this member for
 * them. The member then resumes from its checkpoint, after the rounds that it has reserved, and a private one releases
 * its withheld round. Call this before the directory's format is recorded, so that a crash repeats it.
 */
export async function removeOutdatedRound(data: string): Promise<void> {
  const format = (await checkStateFormat(data)) ?? lastFormatWithEditions
  if (format <= lastFormatWithEditions && (await hasEarlierEdition(data))) await removeSavedRound(data)
}

/** Today's rules can give an unchanged script other tensors or facts. Its error then names the way to keep the model. */
export async function withWayToContinue(error: unknown, data: string): Promise<unknown> {
  if (!isCodedError(error) || !misfits.has(error.code) || !(await hasEarlierEdition(data))) return error
  const sentence = error.message.slice(`${error.code}: `.length)
  const command = medoidCommand('init', 'next.yaml', '--from', data)
  const remedy = `The stored run began under an earlier medoid's rules. If it cannot go on, its founder continues from its model with: ${command}`
  return new CodedError(error.problem, `${sentence} ${remedy}`, { cause: error })
}
