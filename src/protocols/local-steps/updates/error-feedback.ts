/**
 * Error feedback: a sender adds the quantisation error of one update to the model that it publishes next.
 *
 * Members train on from the aggregate of the quantised positions. Without feedback, a change of less than half a scale
 * is therefore lost in every round. With it, the sum of a member's positions differs from the sum of its trained models
 * only by the latest error. Receivers need not know any of this.
 *
 * The error is not saved. A restart loses at most half a scale in each coordinate, and so does a late update.
 */
import { fewRounds } from '../../../gar/kernels/quantisation.ts'
import type { Step } from '../../../messaging/mesh.ts'
import type { RunOptions } from '../../protocol.ts'
import type { RoundStore } from '../round-store.ts'
import type { Feedback } from './encode-pass.ts'
import { quantisedLength, type UpdateFormat } from './update-passes.ts'

/** Only compression turns larger scales into fewer bytes. An update with fewer values is gossiped uncompressed. */
const minCompressedLength = 2 ** 17

type FeedbackOptions = Pick<RunOptions, 'dimension' | 'steps'>

/** Whether the updates of all rounds but the last get larger scales, with which they compress well. */
export function choosesCompressibleScales(format: UpdateFormat, options: FeedbackOptions): boolean {
  const isLarge = quantisedLength(options.dimension, format) >= minCompressedLength
  return format.bits === 4 && isLarge && options.steps > fewRounds
}

/**
 * Returns how to encode the update of `step`, whose training began at the model `start`. Call it once for each update.
 *
 * @param rebases whether the update is relative to `start`
 */
export type ErrorFeedback = (step: Step, start: Float32Array, rebases?: boolean) => Feedback | undefined

export function errorFeedback(
  store: Pick<RoundStore, 'format' | 'reserve'>,
  options: FeedbackOptions & Pick<RunOptions, 'resumed'>,
): ErrorFeedback {
  const { dimension, steps, resumed } = options
  const { bits } = store.format
  const length = quantisedLength(dimension, store.format)
  // An update holds twice the last error, less the one before. With 1 bit, errors would thus grow without bound.
  if (length === 0 || bits === 1) return () => undefined

  const savesBytes = choosesCompressibleScales(store.format, options)
  const error = store.reserve()
  let lastStep = resumed === undefined ? 0 : resumed.step - Number(resumed.update === undefined)
  let hasError = false
  return (step, start, rebases = false) => {
    const spansOneRound = rebases || step === lastStep + 1
    const isCarried = hasError
    lastStep = step
    hasError = spansOneRound
    // After skipped rounds, an update spans many rounds and has a large error. The rule keeps that error out of the
    // model. Carrying it would bring its opposite in.
    if (!spansOneRound) return undefined
    // No round corrects the last one, so it gets the smallest scales.
    return { error, isCarried, start: savesBytes && step < steps ? start : undefined }
  }
}
