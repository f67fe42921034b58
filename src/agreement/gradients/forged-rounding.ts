/**
 * Lets attackers round their own vectors under one bit, so that a search can try what members would really get. A payload
 * describes itself, so an attacker may also claim the guard for all tensors, and choose the scale of each group.
 */
import { scaleGroupLength } from '../../gar/kernels/quantisation.ts'
import {
  exponentOf,
  fromBfloat16,
  powerOfTwo,
  toNearestBfloat16,
} from '../../gar/kernels/signs/float-bits.ts'
import type { Step } from '../../messaging/mesh.ts'
import type { ForgedRounding } from '../../messaging/plain-view.ts'
import type { Layout } from '../../model/flatten.ts'
import { withoutPauses } from '../../util/block-pass.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { seededRandom } from '../../util/prng.ts'
import { loadVector } from '../../util/stored-data.ts'
import { bytesOf, largestSize } from '../../util/typed-array.ts'
import { gradientDecoder } from './decoder.ts'
import { encodeGradient } from './encoder.ts'
import { finestFormat, type GradientFormat, type GradientPlan, gradientFormatOf } from './format.ts'

/** An attack may split the members, or delay a gradient. */
const rememberedChoices = 8

/** The top levels that a group tries, as shares of its largest value. The next level is a quarter, so these cover all. */
const topShares = [1, 0.8, 0.63, 0.5, 0.4, 0.32]

const levels = 7

export interface ChosenPayloads extends ForgedRounding {
  /** Returns the payload of a vector that `choose` has returned. */
  payloadOf(plain: Uint8Array): Uint8Array | undefined
}

export const forgingSeed = (step: Step): number => seededRandom(step, 'forged rounding').below(2 ** 32)

/** Attackers that send one vector together must share the result. It is undefined unless members demand rotated signs. */
export function forgedRoundingOf(plan: GradientPlan, layout: Layout = []): ChosenPayloads | undefined {
  const format = gradientFormatOf(plan)
  if (format?.bits !== 1 || plan.lastBitsFrom === undefined) return undefined

  const chosen = new Map<string, Uint8Array>()
  const payloads = new WeakMap<Float32Array, Uint8Array>()
  const sent = (vector: Float32Array, used: GradientFormat, shapes: Layout, step: Step) => {
    const payload = withoutPauses(encodeGradient(vector, used, shapes, forgingSeed(step)))
    const decoded = payload && gradientDecoder(format, true).decode(payload)
    if (payload === undefined || decoded === undefined || 'fault' in decoded) return []

    const received = loadVector(decoded.value)
    payloads.set(received, payload)
    return [received]
  }

  return {
    choose(vectors, step, pick) {
      const candidates = vectors.flatMap((vector) => [
        ...sent(vector, finestFormat(format, step, plan) ?? format, layout, step),
        // Without a layout, the writer takes 4-bit levels, and finds each value on one of them.
        ...sent(onChosenLevels(vector, format.parameters), format, [], step),
      ])
      if (candidates.length === 0) return undefined

      const best = pick(candidates)
      const payload = payloads.get(best)
      if (payload !== undefined) chosen.set(toHex(sha256(bytesOf(best))), payload)
      for (const old of chosen.keys()) if (chosen.size > rememberedChoices) chosen.delete(old)
      return best
    },
    payloadOf: (plain) => (chosen.size === 0 ? undefined : chosen.get(toHex(sha256(plain)))),
  }
}

/** Rounds to the nearest level, and not at random. Each group gets the top level with the smallest squared error. */
function onChosenLevels(vector: Float32Array, parameters: number): Float32Array {
  const rounded = vector.slice()
  for (let from = 0; from < parameters; from += scaleGroupLength) {
    const group = rounded.subarray(from, Math.min(parameters, from + scaleGroupLength))
    const largest = largestSize(group)
    const tops = topShares.map((share) => fromBfloat16(toNearestBfloat16(share * largest)))
    const errors = tops.map((top) => squaredError(group, top))
    const top = tops[errors.indexOf(Math.min(...errors))] ?? 0
    for (let k = 0; k < group.length; k++) group[k] = nearestLevel(group[k] as number, top)
  }
  return rounded
}

function squaredError(group: Float32Array, top: number): number {
  let sum = 0
  for (const value of group) sum += (nearestLevel(value, top) - value) ** 2
  return sum
}

/** A level is nearest from 5/8 of its size on. */
function nearestLevel(value: number, top: number): number {
  const quarterings = Math.max(0, (1 - exponentOf(Math.abs(value) / (0.625 * top))) >> 1)
  return quarterings < levels ? Math.sign(value) * top * powerOfTwo(-2 * quarterings) : 0
}
