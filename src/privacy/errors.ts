/** Errors of private swarms. */
import { createErrorFactory, printable, reasonOf, type Sentences } from '../util/coded-error.ts'

export type PrivacyProblem =
  /** `subject` is the setting or option that a private swarm cannot have. */
  | { readonly code: 'PRIVACY_UNSUPPORTED'; readonly subject: string; readonly remedy: string }
  | { readonly code: 'PRIVACY_NO_FACTS'; readonly missing: readonly string[]; readonly remedy: string }
  /** `subject` says what adds no noise, and `cause` why this member expects privacy. */
  | {
      readonly code: 'PRIVACY_NOT_OFFERED'
      readonly subject: string
      readonly cause: string
      readonly remedy: string
    }
  | {
      readonly code: 'PRIVACY_OTHER_UNIT'
      readonly found: string
      readonly expected: string
      readonly remedy: string
    }
  | {
      readonly code: 'PRIVACY_OVER_BUDGET'
      readonly ledger: string
      readonly budget: number
      readonly spent: string
      readonly epsilon: number
      /** The largest epsilon of a run that still fits; undefined if none does. */
      readonly fitting: number | undefined
    }
  | { readonly code: 'PRIVACY_BUDGET_FIXED'; readonly ledger: string; readonly budget: number }
  | { readonly code: 'PRIVACY_RUN_SPENT'; readonly ledger: string }
  | { readonly code: 'PRIVACY_STEPS_SPENT'; readonly steps: number }
  | { readonly code: 'PRIVACY_LEDGER_UNCLEAR'; readonly reason: string }
  | { readonly code: 'PRIVACY_LEDGER_MISSING'; readonly ledger: string; readonly namedBy: string }
  | { readonly code: 'PRIVACY_LEDGER_DAMAGED'; readonly path: string; readonly reason: string }
  | { readonly code: 'PRIVACY_LEDGER_IN_USE'; readonly ledger: string }
  | { readonly code: 'PRIVACY_LEDGER_FAILED'; readonly path: string; readonly reason: string }
  | { readonly code: 'PRIVACY_NOT_AUDITABLE'; readonly reason: string }
  | { readonly code: 'PRIVACY_AUDIT_FAILED'; readonly failed: readonly string[] }

export const privacySentences: Sentences<PrivacyProblem> = {
  /** A setting or an option would reveal information about records without noise. */
  PRIVACY_UNSUPPORTED: ({ subject, remedy }) => `A private swarm cannot use ${subject}. ${remedy}.`,
  /** A private swarm's file must state the classes and columns. */
  PRIVACY_NO_FACTS: ({ missing, remedy }) =>
    `A private swarm takes no statistics from the members' data, so its file must state ${missing.join(', and ')}. ${remedy}.`,
  /** The run adds no noise, but an option or a ledger asks for privacy. */
  PRIVACY_NOT_OFFERED: ({ subject, cause, remedy }) => `${subject}, but ${cause}. ${remedy}.`,
  /**
   * `data.group` differs from `--unit`, or from that of earlier runs.
   *
   * A script makes its records itself, so medoid cannot check a unit for it.
   */
  PRIVACY_OTHER_UNIT: ({ found, expected, remedy }) =>
    `The swarm protects each ${printable(found)}, but this member has promised to protect each ${printable(expected)}. ${printable(remedy, 1024)}.`,
  /** The run exceeds the remaining privacy budget. */
  PRIVACY_OVER_BUDGET: ({ ledger, budget, spent, epsilon, fitting }) =>
    `A run at epsilon ${epsilon} does not fit the budget of these data: ${spent} of ${budget} is spent, according to ${ledger}. ${
      fitting === undefined ? 'Stay out of this run, or train on other records' : `Add --epsilon ${fitting}`
    }.`,
  /** `--budget` differs from the ledger's, which cannot change. */
  PRIVACY_BUDGET_FIXED: ({ ledger, budget }) =>
    `The ledger ${ledger} has the budget ${budget}, which cannot change. Pass --budget ${budget}.`,
  /**
   * These data have taken part in a whole run of this swarm.
   *
   * Another run needs another `name`, and budget of its own.
   */
  PRIVACY_RUN_SPENT: ({ ledger }) =>
    `The privacy budget for all steps of this swarm is already spent on these data, according to ${ledger}. For another run, the founder must change the swarm's name.`,
  /**
   * Warning: The member's epsilon is spent, so it no longer trains.
   *
   * Rounds were repeated, or `--epsilon` was lowered.
   */
  PRIVACY_STEPS_SPENT: ({ steps }) =>
    `This member has spent the budget for ${steps} steps, and its epsilon allows no more. It stays in the run and receives the model, but no longer trains.`,
  /**
   * It is unclear which ledger belongs to these data.
   *
   * The data have moved, are a copy of or overlap with data that have a ledger, or have no known path.
   */
  PRIVACY_LEDGER_UNCLEAR: ({ reason }) =>
    `It is unclear which ledger belongs to these data: ${reason}. Name it with --ledger FILE. A new file starts a new budget, so choose one only for other records.`,
  /** The ledger is gone, so the member does not train. */
  PRIVACY_LEDGER_MISSING: ({ ledger, namedBy }) =>
    `The ledger ${ledger} is missing, although ${namedBy} relies on it. Put it back, or name its new place with --ledger FILE.`,
  /** The ledger was changed, so the member does not train. */
  PRIVACY_LEDGER_DAMAGED: ({ path, reason }) =>
    `The file ${path} no longer proves how much privacy budget is spent: ${reason}. Put back its latest copy, or count the budget as spent.`,
  /** Another daemon trains on the same data. */
  PRIVACY_LEDGER_IN_USE: ({ ledger }) =>
    `Another daemon is using the ledger ${ledger}, and so the same data. Wait until it has ended. The next run must fit what is then left of the budget.`,
  /** The ledger cannot be read or written. */
  PRIVACY_LEDGER_FAILED: ({ path, reason }) =>
    `The file ${path} cannot be read or written: ${reason}. Repair the disk or the permissions. Only if these data have never been trained on privately, choose another place with MEDOID_LEDGERS, or with --ledger if you passed that. For data that need no privacy, add --no-ledger.`,
  /**
   * `medoid audit` cannot test this swarm.
   *
   * The swarm is not private, a script trains it, or one of the audit's processes ended.
   */
  PRIVACY_NOT_AUDITABLE: ({ reason }) =>
    `This swarm cannot be audited: ${reason}. The audit needs a file from medoid init --private, with a model that medoid can train here.`,
  /** [A test](src/privacy/README.md) of `medoid audit` found less privacy than the swarm claims. */
  PRIVACY_AUDIT_FAILED: ({ failed }) =>
    `The audit refutes the claimed privacy (${failed.join(', ')}). Do not train on private records, and report this output as SECURITY.md says.`,
}

export const privacyError = createErrorFactory(privacySentences)

/** Runs `access`, and turns an error of the file system into PRIVACY_LEDGER_FAILED. */
export async function accessing<T>(path: string, access: () => Promise<T> | T): Promise<T> {
  try {
    return await access()
  } catch (cause) {
    throw privacyError({ code: 'PRIVACY_LEDGER_FAILED', path, reason: reasonOf(cause) }, { cause })
  }
}
