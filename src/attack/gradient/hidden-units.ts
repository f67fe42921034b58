/**
 * Measures and steers the units of a network's last hidden layer, with nothing but probes.
 *
 * A probe differentiates only the loss. But if one output has a large bias, the loss rises in proportion to that output.
 * So with chosen weights in the last layer, the loss is a weighted sum of the hidden units, whatever layers lie below.
 */
import type { Layout, Slot } from '../../model/flatten.ts'

/** A network's last dense layer. */
export interface Head {
  readonly weights: Slot
  readonly biases: Slot
  readonly units: number
  readonly outputs: number
  /** Whether `weights` has a row for each unit, as in TensorFlow. In PyTorch, it has one for each output. */
  readonly hasRowsOfUnits: boolean
  /** The biases of the hidden units, if each has its own. */
  readonly unitBiases: Slot | undefined
}

export interface HiddenUnit {
  readonly index: number
  /** The mean over the samples, which is 0 if the unit is off for all. */
  readonly output: number
  /** The share of the samples for which the unit is on. 1 if that is unknown. */
  readonly shareOn: number
}

/** Returns the gradient of the loss at a model, or undefined if there is none. */
export type Differentiate = (model: Float32Array) => Promise<Float32Array | undefined>

/** With this bias, an output has a probability of nearly 1, or lies above a standardised target. */
const dominantBias = 20

/** Weights of this size leave the bias dominant, although the outputs of the units are not known yet. */
const measuringWeight = 2 ** -14

const isVectorOf = (slot: Slot | undefined, lengths: readonly number[]): slot is Slot =>
  slot?.shape.length === 1 && lengths.includes(slot.end - slot.start)

/** Returns the last matrix that has biases beside it. Undefined if there is none, or if no other layer precedes it. */
export function findHead(layout: Layout): Head | undefined {
  const place = layout.findLastIndex(({ shape }) => shape.length === 2)
  const weights = layout[place]
  if (weights === undefined) return undefined

  const biases = [layout[place + 1], layout[place - 1]].find((slot) => isVectorOf(slot, weights.shape))
  const below = layout.slice(0, place).filter((slot) => slot !== biases)
  if (biases === undefined || below.length === 0) return undefined

  const outputs = biases.end - biases.start
  const units = (weights.end - weights.start) / outputs
  const hasRowsOfUnits = units === outputs ? /kernel/i.test(weights.name) : weights.shape[0] === units
  const unitBiases = below.slice(-2).findLast((slot) => isVectorOf(slot, [units]))
  return { weights, biases, units, outputs, hasRowsOfUnits, unitBiases }
}

export class HiddenUnits {
  readonly #head: Head
  readonly #model: Float32Array
  readonly #output: number
  readonly #differentiate: Differentiate

  /** @param output the output that gets the large bias. Samples of its class have no gradient */
  constructor(head: Head, model: Float32Array, output: number, differentiate: Differentiate) {
    this.#head = head
    this.#model = model
    this.#output = output
    this.#differentiate = differentiate
  }

  /** Returns the units that are on for some sample, the one with the largest output first. */
  async active(): Promise<HiddenUnit[]> {
    const { units, biases, unitBiases } = this.#head
    const gradient = await this.#differentiate(this.#withWeights(new Array(units).fill(measuringWeight)))
    const slope = gradient?.[biases.start + this.#output] ?? 0
    if (gradient === undefined || slope <= 0) return []

    const valueAt = (position: number) => (gradient[position] as number) / slope
    const all = Array.from({ length: units }, (_, index) => ({
      index,
      output: valueAt(this.#weightAt(index)),
      shareOn: unitBiases ? valueAt(unitBiases.start + index) / measuringWeight : 1,
    }))
    return all
      .filter(({ output, shareOn }) => output !== 0 && shareOn > 0)
      .sort((a, b) => b.output - a.output)
  }

  /**
   * Returns the direction in which the layers below the head raise each unit by its amount, on the samples for which it
   * is on. A negative amount lowers the unit.
   */
  async raising(amounts: ReadonlyMap<HiddenUnit, number>): Promise<Float32Array | undefined> {
    const { units, weights, biases } = this.#head
    const factors = new Array<number>(units).fill(0)
    let swing = 1
    for (const [{ index, output, shareOn }, amount] of amounts) {
      factors[index] = amount / shareOn
      swing += Math.abs((output * amount) / shareOn)
    }
    // The weighted sum must stay small beside the bias.
    const gradient = await this.#differentiate(this.#withWeights(factors.map((factor) => factor / swing)))
    return gradient?.slice().fill(0, weights.start, weights.end).fill(0, biases.start, biases.end)
  }

  #weightAt(unit: number): number {
    const { weights, units, outputs, hasRowsOfUnits } = this.#head
    return weights.start + (hasRowsOfUnits ? unit * outputs + this.#output : this.#output * units + unit)
  }

  /** Returns a copy of the model whose head computes only one output, with these weights. */
  #withWeights(factors: readonly number[]): Float32Array {
    const { weights, biases } = this.#head
    const model = this.#model.slice().fill(0, weights.start, weights.end).fill(0, biases.start, biases.end)
    for (const [unit, factor] of factors.entries()) model[this.#weightAt(unit)] = factor
    model[biases.start + this.#output] = dominantBias
    return model
  }
}
