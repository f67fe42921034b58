/** Why a member added nothing to a step. docs/WAITING.md explains each. */
export const missCauses = ['away', 'silent', 'invalid', 'late', 'slow', 'failed', 'behind'] as const
export type MissCause = (typeof missCauses)[number]
