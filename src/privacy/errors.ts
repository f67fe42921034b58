/** Errors of private swarms. */
import { createErrorFactory, type Sentences } from '../util/coded-error.ts'

export type PrivacyProblem = {
  readonly code: 'PRIVACY_UNSUPPORTED'
  /** The setting or option that a private swarm cannot have. */
  readonly subject: string
  readonly remedy: string
}

export const privacySentences: Sentences<PrivacyProblem> = {
  PRIVACY_UNSUPPORTED: ({ subject, remedy }) => `A private swarm cannot use ${subject}. ${remedy}.`,
}

export const privacyError = createErrorFactory(privacySentences)
