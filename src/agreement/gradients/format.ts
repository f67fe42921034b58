/**
 * When and how LEARN quantises the first exchange of gradients.
 *
 * The sender chooses the swarm's bits, 8 bits or float32, and the payload tells which. `lastBitsFrom` limits that
 * choice to what honest members send. It follows from the signed settings, so members need not agree on which step turns
 * out to be the last.
 */
import { maxExactParameters, scaleGroupLength } from '../../gar/kernels/quantisation.ts'
import { baseBytes, bytesPerExactGroup } from '../../gar/kernels/quantised-vector.ts'
import type { Step, Tag } from '../../messaging/mesh.ts'
import type { QuantisedForm } from '../../util/stored-data.ts'

/** One bit means rotated signs, and eight mean evenly spaced levels. */
export type GradientBits = 1 | 8

export interface GradientFormat extends Pick<QuantisedForm, 'dimension' | 'parameters'> {
  readonly bits: GradientBits
  /** With one bit: whether logarithmic levels of 8 bits replace the signs. @default false */
  readonly isPrecise?: boolean
}

export interface GradientPlan {
  readonly n: number
  readonly dimension: number
  readonly buffers?: number | undefined
  readonly policy: string
  readonly profile: string
  /** The number of exchanges of gradients, if the settings fix it. */
  readonly rounds?: number | undefined
  readonly gradientBits?: GradientBits | undefined
  /** See `ProtocolPlan.lastBitsFrom`. */
  readonly lastBitsFrom?: Step | undefined
}

/** No later step corrects the noise of the last one. That matters most if a script trains to convergence in each step. */
export const lastStepBits = 8

export const lastFormatOf = (format: GradientFormat): GradientFormat =>
  format.bits === 1 ? { ...format, isPrecise: true } : format

/**
 * LEARN's theorem needs noise that falls as the batch grows, and that of rounding does not. A reliable broadcast passes
 * copies of float32 vectors on.
 */
export function canQuantise({ n, policy, profile, rounds }: GradientPlan): boolean {
  return n > 1 && rounds !== 0 && policy !== 'reliable' && profile !== 'proven'
}

/** Returns the format of an ordinary step; undefined if gradients travel as float32. */
export function gradientFormatOf(plan: GradientPlan): GradientFormat | undefined {
  const { gradientBits: bits, dimension, buffers = 0 } = plan
  const parameters = dimension - buffers
  if (bits === undefined || !canQuantise(plan) || parameters <= maxExactParameters) return undefined
  return { bits, dimension, parameters }
}

/** A copy of the model then takes at most 64 MiB. A larger model does not converge within a round, so its last noise is one of many. */
const maxKeptDimension = 2 ** 24

/** Whether a run of scripts that ends early corrects its last noise (daemon/learner/precise-end.ts). */
export const needsPreciseEnd = (plan: GradientPlan): boolean =>
  gradientFormatOf(plan)?.bits === 1 && plan.dimension <= maxKeptDimension

export function isFirstGradient({ phase, kind, round, origin, part }: Tag): boolean {
  return phase === 'gradient' && kind === 'value' && round === 0 && origin === undefined && part === undefined
}

/** A sixteenth adds at most two bits to each value. The fixed limit bounds the work of each read. */
export function maxExactGroups({ parameters }: GradientFormat): number {
  return Math.min(256, Math.floor(parameters / scaleGroupLength / 16))
}

/** Returns the length of the longest first gradient that an honest member sends, before compression. */
export function maxGradientBytes(plan: GradientPlan): number {
  const format = gradientFormatOf(plan)
  return format === undefined ? 4 * plan.dimension : maxBytesOf(lastFormatOf(format))
}

/** Returns the format with the most bits that members accept in `step`; undefined if they accept float32. */
export function finestFormat(
  format: GradientFormat,
  step: Step,
  { lastBitsFrom }: Pick<GradientPlan, 'lastBitsFrom'>,
): GradientFormat | undefined {
  if (lastBitsFrom === undefined) return undefined
  return step >= lastBitsFrom ? lastFormatOf(format) : format
}

/** The guard of rotated signs can send every tensor in levels of 4 bits. */
function levelBytesOf({ bits, isPrecise, dimension, parameters }: GradientFormat): number {
  return baseBytes({ bits: isPrecise || bits === 8 ? 8 : 4, dimension, parameters })
}

export function maxBytesOf(format: GradientFormat): number {
  return levelBytesOf(format) + maxExactGroups(format) * bytesPerExactGroup
}

/** With their scales and the small tensors, rotated signs take about this many bits in a large network. */
const usualSignBits = 1.15

/** Returns the length of an ordinary gradient, before compression. */
export function usualBytesOf(format: GradientFormat): number {
  const { bits, isPrecise, dimension, parameters } = format
  if (bits !== 1 || isPrecise) return levelBytesOf(format)
  return Math.ceil((usualSignBits * parameters) / 8) + 4 * (dimension - parameters)
}
