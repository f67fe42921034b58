/**
 * Quantises this member's gradients. The rounding has no bias, so to LEARN it is only more sampling noise. It depends on
 * nothing but the gradient, the seed, the member and the step, so a restart needs no state.
 *
 * The sender's rule gets the rounded gradient too. Members that receive the same messages thus get the same result.
 */
import type { Codec } from '../../messaging/codec.ts'
import type { Mesh, Step } from '../../messaging/mesh.ts'
import type { Layout } from '../../model/flatten.ts'
import { withoutPauses, withPauses } from '../../util/block-pass.ts'
import { seededRandom } from '../../util/prng.ts'
import { loadVector, type Vector } from '../../util/stored-data.ts'
import { agreementError } from '../errors.ts'
import { isMeasuringStep, type MeasuringOptions } from '../measuring-round.ts'
import { gradientDecoder } from './decoder.ts'
import { encodeGradient } from './encoder.ts'
import {
  finestFormat,
  type GradientBits,
  type GradientFormat,
  type GradientPlan,
  lastFormatOf,
} from './format.ts'

export interface QuantiserOptions extends Pick<GradientPlan, 'lastBitsFrom'> {
  /** The bits of each value in a step's first exchange of gradients. @default float32 */
  readonly gradientBits?: GradientBits | undefined
  /** The swarm's seed. @default 0 */
  readonly roundingSeed?: number | undefined
  /** The model's tensors. With them, small values keep their precision beside larger ones. */
  readonly layout?: Layout | undefined
}

interface QuantisedStep extends QuantiserOptions, MeasuringOptions {
  readonly step: Step
  readonly steps: Step
  readonly worksInBlocks: boolean
}

/**
 * Returns the codec for the exchange in which this member sends `gradient`. That vector is encoded in advance, because
 * `encode` cannot pause for other work.
 *
 * @throws AGREEMENT_DIVERGED if a value rounds up to infinity
 */
export async function quantiseGradient(
  mesh: Mesh,
  gradient: Float32Array,
  format: GradientFormat,
  options: QuantisedStep,
): Promise<Codec<Vector>> {
  const { step, steps, roundingSeed = 0, layout = [], worksInBlocks } = options
  const member = mesh.members.findIndex(({ peer }) => peer === mesh.self)
  const seed = seededRandom(roundingSeed, 'rounding', member, step).below(2 ** 32)

  const endsTraining = step >= steps || isMeasuringStep(step + 1, options)
  const used = endsTraining ? (finestFormat(format, step, options) ?? lastFormatOf(format)) : format
  const blocksOf = (vector: Float32Array) => encodeGradient(vector, used, layout, seed)
  const requireFinite = (payload: Uint8Array | undefined) => {
    if (payload === undefined) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })
    return payload
  }

  const blocks = blocksOf(gradient)
  const prepared = requireFinite(
    worksInBlocks ? await mesh.clock.hold(withPauses(blocks)) : withoutPauses(blocks),
  )
  const encode = (vector: Vector) =>
    vector === gradient ? prepared : requireFinite(withoutPauses(blocksOf(loadVector(vector))))
  return { name: 'bytes', encode, ...gradientDecoder(format, worksInBlocks) }
}
