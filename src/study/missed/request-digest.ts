import { sha256, toHex } from '../../util/digest.ts'
import type { StudyRequest } from '../history.ts'

/** Tells two runs with one number apart. A founder that was restored from a backup may use a number again. */
export function digestOfRequest({ set, from, evaluates, leftOut }: StudyRequest): string {
  const settings = Object.entries(set).sort(([a], [b]) => (a < b ? -1 : 1))
  return toHex(sha256(Buffer.from(JSON.stringify([settings, from, evaluates, leftOut]))))
}

export const isSameRequest = (one: StudyRequest, other: StudyRequest): boolean =>
  digestOfRequest(one) === digestOfRequest(other)
