import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'
import { badParameterSentence } from '../util/parameter.ts'

interface BoundProblem {
  readonly n: number
  readonly f: number
  readonly u: number
  readonly rule: string
  readonly phase: string
  readonly policy: string
  readonly bound: string
  readonly needed: number
}

export type AgreementProblem =
  | (BoundProblem & { readonly code: 'AGREEMENT_OUTSIDE_PROOF' })
  | (BoundProblem & { readonly code: 'AGREEMENT_IMPOSSIBLE' })
  | {
      readonly code: 'AGREEMENT_UNPROVEN_RULE'
      readonly rule: string
      readonly phase: string
      readonly f: number
    }
  | { readonly code: 'AGREEMENT_ROUNDS_BY_HAND'; readonly phase: string; readonly rounds: number }
  | { readonly code: 'AGREEMENT_NO_MODELS'; readonly profile: string }
  | {
      readonly code: 'AGREEMENT_NOTHING_PROVEN'
      readonly n: number
      readonly f: number
      readonly promise: string
    }
  | {
      readonly code: 'AGREEMENT_ROLES'
      readonly role: string
      readonly found: number
      readonly needed: string
    }
  | { readonly code: 'AGREEMENT_WRONG_POLICY'; readonly policy: string; readonly allowed: string }
  | { readonly code: 'AGREEMENT_NO_HISTORY'; readonly rule: string }
  | { readonly code: 'AGREEMENT_BAD_OPTIMISER'; readonly optimiser: string; readonly reason: string }
  | { readonly code: 'AGREEMENT_NO_OPTIMISER'; readonly optimiser: string }
  | { readonly code: 'AGREEMENT_UNKNOWN_PROTOCOL'; readonly name: string; readonly known: readonly string[] }
  | {
      readonly code: 'AGREEMENT_BAD_PARAMETER'
      readonly protocol: string
      readonly value: string
      /** What the protocol accepts: a description of the valid values, or a list of the valid parameter names. */
      readonly allowed: string | readonly string[]
    }
  | { readonly code: 'AGREEMENT_DIVERGED'; readonly step: number; readonly phase: string }

const describeBound = ({ n, f, u, rule, phase, policy, bound, needed }: BoundProblem) =>
  `n = ${n}, f = ${f}, u = ${u}: ${rule} on ${phase}s under the ${policy} policy needs ${bound}` +
  (Number.isFinite(needed) && needed > 0 ? ` = ${needed} members` : '')

/** Says how to satisfy a bound. */
function boundRemedy({ f, u, policy, needed }: BoundProblem): string {
  // A bound that needs no members limits only u, as in BTARD.
  if (needed === 0) return 'Set synchrony.late to 0'
  // The policy `quorum` counts at least f members as late, whatever the setting says.
  if (u <= (policy === 'quorum' ? f : 0)) return 'Add members, declare a smaller f'
  return 'Add members, lower f or synchrony.late (u, the number of honest members that may be late)'
}

const startUnproven = 'pass --outside-proof to start without a proof'

export const agreementSentences: Sentences<AgreementProblem> = {
  /** The proof needs more members for this f, rule and wait policy. */
  AGREEMENT_OUTSIDE_PROOF: (problem) =>
    `${describeBound(problem)}. ${boundRemedy(problem)}, or ${startUnproven}.`,
  /**
   * The swarm is too small to run at all, even with `--outside-proof`.
   *
   * An exchange delivers too few vectors to compute the rule, or reliable broadcast lacks n >= 3f+1.
   */
  AGREEMENT_IMPOSSIBLE: (problem) =>
    problem.needed === Number.POSITIVE_INFINITY
      ? `${describeBound(problem)}. Declare f = 0, or choose a robust rule.`
      : `${describeBound(problem)}, and cannot run with fewer. Add members, or declare a smaller f.`,
  /** The rule is not proven to bring honest vectors closer together. */
  AGREEMENT_UNPROVEN_RULE: ({ rule, phase, f }) =>
    `With f = ${f}, no contraction is proven for ${rule} on ${phase}s: honest ${phase}s may stay apart. Use trmean, midpoint or mda, or ${startUnproven}.`,
  /** The number of exchanges is fixed, but the proof must derive it. */
  AGREEMENT_ROUNDS_BY_HAND: ({ phase, rounds }) =>
    `The number of exchanges of ${phase}s is set to ${rounds}, for which nothing is proven. Set agreement.${phase === 'model' ? 'modelRounds' : 'rounds'} to derived, or ${startUnproven}.`,
  /** The [profile](src/agreement/README.md) `single` exchanges no models. */
  AGREEMENT_NO_MODELS: ({ profile }) =>
    `Members never exchange models under the profile ${profile}, so models may drift apart without limit. Choose another agreement.profile, or ${startUnproven}.`,
  /** No proof covers this protocol with these settings. */
  AGREEMENT_NOTHING_PROVEN: ({ n, f, promise }) =>
    `No proof covers this swarm with n = ${n}, f = ${f}: ${promise}. Choose other settings, or ${startUnproven}.`,
  /** The roster's roles are not those that the protocol needs. */
  AGREEMENT_ROLES: ({ role, found, needed }) =>
    `${found} members have the role ${role}, but the protocol needs ${needed}. Correct the roles in the roster.`,
  /**
   * The protocol does not support this `synchrony.policy`.
   *
   * In DRACO and two-server aggregation, one member decides who is late.
   */
  AGREEMENT_WRONG_POLICY: ({ policy, allowed }) =>
    `The protocol does not support the wait policy ${policy}. Set synchrony.policy to ${allowed}.`,
  /** A rule with state works only as `agreement.rule` under `local-steps`. */
  AGREEMENT_NO_HISTORY: ({ rule }) =>
    `The rule ${rule} keeps state between rounds. Use it only as agreement.rule, under the protocol local-steps.`,
  /** `agreement.serverOptimiser` is invalid. */
  AGREEMENT_BAD_OPTIMISER: ({ optimiser, reason }) =>
    `agreement.serverOptimiser cannot be "${printable(optimiser, 80)}": ${reason}`,
  /** Only `local-steps` has a server optimiser. */
  AGREEMENT_NO_OPTIMISER: ({ optimiser }) =>
    `Only the protocol local-steps has a server optimiser. Choose that protocol, or change agreement.serverOptimiser from ${optimiser} to none.`,
  /** There is no [protocol](docs/reference/SETTINGS.md#protocols) of this name. */
  AGREEMENT_UNKNOWN_PROTOCOL: ({ name, known }) =>
    `There is no protocol "${printable(name, 40)}". Choose one of ${known.join(', ')}.`,
  /** The protocol has no such parameter or value. */
  AGREEMENT_BAD_PARAMETER: ({ protocol, value, allowed }) =>
    typeof allowed === 'string'
      ? `The protocol ${protocol} does not accept "${printable(value, 80)}". Use ${allowed}.`
      : badParameterSentence(protocol, value, allowed),
  /** This member's own vector, or the aggregate, contains NaN or infinity. */
  AGREEMENT_DIVERGED: ({ step, phase }) =>
    `Learning has diverged: the ${phase} of round ${step} is not finite. Lower the learning rate, or use a rule that withstands the attack.`,
}

export const agreementError = createErrorFactory(agreementSentences)
