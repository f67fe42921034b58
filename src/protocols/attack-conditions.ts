/**
 * Describes what an attacker can receive, know and send under a protocol. This lets medoid refuse attacks that would
 * have no effect.
 */
import { defaultWindow } from '../messaging/mesh.ts'
import { claimsSizes, type Protocol, type ProtocolPlan } from './protocol.ts'

export function attackConditionsFor(protocol: Protocol, role: string, plan: ProtocolPlan) {
  const { text, trainer, servers, forgesAtLearner = false, maxRecipients } = protocol
  const otherMembers = plan.n + servers.length - 1
  const isServer = role !== trainer
  const recipients = maxRecipients?.(plan) ?? (trainer === 'worker' ? servers.length : otherMembers)
  return {
    protocol: text,
    recipients: isServer ? otherMembers : recipients,
    // Replicated servers receive each other's models, and peers receive each other's vectors. Workers receive nothing
    // from other workers.
    receivesFromRecipients: !forgesAtLearner && (isServer ? servers.length > 1 : trainer === 'peer'),
    knowsHonestVectors: isServer || !forgesAtLearner,
    claimsSizes: protocol.localSteps !== undefined && claimsSizes(plan),
    window: Math.max(defaultWindow, protocol.window?.(plan) ?? 0),
  }
}
