/** The facts about a protocol on which a daemon acts. They follow from its row, so a user's own protocol has them too. */
import type { CatchUp, Protocol } from './protocol.ts'
import type { PlannedProtocol } from './recovery-method.ts'

export interface ProtocolTraits {
  /** Whether members send trained models, and not gradients. */
  readonly sendsModels: boolean
  /** Whether a member tracks all positions. From these it can save its round, and compute or estimate missed ones. */
  readonly keepsPositions: boolean
  /** Whether updates are relative to a common model. Members must then resume from the same one, and agree at the end. */
  readonly needsSameModel: boolean
  /** Present if `needsSameModel` holds. */
  readonly catchUp: CatchUp | undefined
  /** Whether every step ends with an exchange of models, which a returning member adopts. */
  readonly exchangesModels: boolean
  /** Whether members go on alone, so that a returning one must request their model, and enter at the start of a block. */
  readonly handsOver: boolean
}

export function traitsOf({ recovery, localSteps }: Protocol): ProtocolTraits {
  return {
    sendsModels: localSteps !== undefined,
    keepsPositions: localSteps !== undefined,
    needsSameModel: recovery?.kind === 'catch-up',
    catchUp: recovery?.kind === 'catch-up' ? recovery : undefined,
    exchangesModels: recovery?.kind === 'exchange',
    handsOver: recovery?.kind === 'handover',
  }
}

/**
 * Whether honest members end each round with the same bits, so that another digest shows an accident. Otherwise their
 * models differ by design: for example, a rule's memory lacks the rounds that its member has missed.
 */
export function areModelsEqual({ protocol, plan }: PlannedProtocol): boolean {
  const { policy, rule } = plan
  const isSameForAll =
    policy === 'synchronous' && rule.sameForAll === 'always' && rule.withRound === undefined
  return traitsOf(protocol).needsSameModel && isSameForAll
}

/** Whether members compare their final models, and take one of them. */
export function endsWithOneModel({ protocol, plan }: PlannedProtocol): boolean {
  return protocol.ending?.takesOneModel(plan) ?? false
}
