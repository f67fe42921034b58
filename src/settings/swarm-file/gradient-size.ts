/** Says what `agreement.gradientBits` does in a swarm. */
import { gradientFormatOf, usualBytesOf } from '../../agreement/gradients/format.ts'
import { fewRounds, maxExactParameters } from '../../gar/kernels/quantisation.ts'
import { formatBytes } from '../../util/format.ts'
import { hasGradientBits } from '../effects.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/**
 * Returns one sentence, or none if the swarm has no such setting or gets a warning for it.
 *
 * @param isSizeKnown false until the founder has read the script's model or the data
 */
export function describeGradientSize(swarm: ResolvedSwarm, isSizeKnown = true): string[] {
  const { gradientBits = 32 } = swarm.settings.agreement
  if (gradientBits === 32 || !hasGradientBits(swarm)) return []

  const ignored = (reason: string) => [`gradients stay float32, because ${reason}`]
  const size = gradientBits === 8 ? '8 bits' : 'about 1 bit'
  const isTiny = `the model has at most ${maxExactParameters.toLocaleString('en')} parameters`
  if (swarm.plan.gradientBits === undefined) return ignored(`the run has at most ${fewRounds} rounds`)
  if (!isSizeKnown) return [`gradients have ${size} a value, unless ${isTiny}`]

  const format = gradientFormatOf(swarm.plan)
  if (format === undefined) return ignored(isTiny)

  const [quantised, plain] = [usualBytesOf(format), 4 * format.dimension].map((bytes) => formatBytes(bytes))
  return [`gradients have ${size} a value: ${quantised} each before compression, in place of ${plain}`]
}

/** Whether `plan.dimension` is that of the model to be trained. @param isForScript whether a script will bring its own */
export function knowsModelSize({ modelKind, settings }: ResolvedSwarm, isForScript: boolean): boolean {
  return (
    modelKind === 'own' || (!isForScript && (modelKind === 'reference' || settings.modelFile.parameters > 0))
  )
}
