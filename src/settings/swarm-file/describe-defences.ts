/** The lines of `medoid check` on the defences that a swarm has beside its rule. */

import { masksClasses } from '../class-mask.ts'
import { canWaitForSlow, hasDefences } from '../defences.ts'
import { hardMaskWarning } from './class-mask.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

export function describeDefences(swarm: ResolvedSwarm): string[] {
  const { settings, plan, isForScript } = swarm
  const { softMask } = settings.training
  const hasMask = !isForScript && masksClasses(settings)
  const active = [
    ...(hasMask && softMask !== undefined && softMask > 0 ? [`a soft mask of ${softMask}`] : []),
    ...(plan.commitReveal && plan.f > 0 ? ['commit-then-reveal'] : []),
    ...(plan.serverOptimiser ? [`the server optimiser ${plan.serverOptimiser.text}`] : []),
    ...(plan.measuringRound && isForScript ? ['a measuring round for BatchNorm'] : []),
    ...(settings.synchrony.waitForSlow && canWaitForSlow(settings) ? ['waiting for slow members'] : []),
  ]
  const warning = isForScript ? undefined : hardMaskWarning(swarm)
  const noMask = hasMask && softMask === 0 ? ['mask       none, because training.softMask is 0'] : []
  if (active.length > 0)
    return [
      `defences   ${active.join('; ')}`,
      ...noMask,
      ...(warning ? [`warning    ${warning.message}`] : []),
    ]
  if (plan.f === 0 || !hasDefences(settings)) return noMask
  return ['defences   only the rule', ...noMask]
}
