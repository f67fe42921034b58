/** The lines of `medoid check` on the defences that a swarm has beside its rule. */
import { canWaitForSlow, hasDefences } from '../../settings/defences.ts'
import { masksClasses } from './class-mask.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

export function describeDefences({ settings, plan, isForScript }: ResolvedSwarm): string[] {
  const { softMask } = settings.training
  const hasMask = !isForScript && masksClasses(settings)
  const active = [
    ...(hasMask && softMask !== undefined ? [`a soft mask of ${softMask}`] : []),
    ...(plan.commitReveal && plan.f > 0 ? ['commit-then-reveal'] : []),
    ...(plan.serverOptimiser ? [`the server optimiser ${plan.serverOptimiser.text}`] : []),
    ...(settings.synchrony.waitForSlow && canWaitForSlow(settings) ? ['waiting for slow members'] : []),
  ]
  const lines = active.length > 0 ? [`defences   ${active.join('; ')}`] : []
  if (plan.f === 0 || !hasDefences(settings)) return lines
  if (active.length === 0)
    return ['defences   only the rule; docs/reference/UPGRADING.md shows how to add more']
  if (hasMask && softMask === undefined && plan.serverOptimiser)
    lines.push('warning    without training.softMask, a server optimiser helps attackers. Set the mask to 4')
  return lines
}
