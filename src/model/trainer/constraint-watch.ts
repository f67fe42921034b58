/**
 * Notices a tensor that comes back from the swarm without the signs, zeros or bounds with which the script has sent it.
 *
 * A free weight also changes its sign, and other sites move a weight that this one leaves at 0. So each finding needs
 * evidence that the script itself maintains the property.
 *
 * It misses zeros and bounds that concern under 1 % of a tensor, a bound that no value reaches, and the signs of a bias.
 * For a tensor of under 16 values, it reports lost signs only if the script then fails.
 */
import { isBias } from '../../util/is-bias.ts'
import type { Layout, Slot } from '../flatten.ts'

export interface LostConstraint {
  readonly name: string
  readonly lost: 'signs' | 'zeros' | 'bounds'
}

/** @param endangered further tensors that are likely to lose their signs next */
type OnLost = (all: readonly LostConstraint[], endangered: readonly string[]) => void

/** Zeros and bounds are judged by this many values of each tensor. */
const sampleLength = 512
/** Fewer values can be 0, negative or equal by chance. */
const leastValues = 4
/** A shorter tensor can have one sign by chance. */
const leastSignedLength = 16
/** Quantisation errors stay below this share of a tensor's largest value. Disagreement between sites does not. */
const maxErrorShare = 1 / 4
/** A free weight near 0 may return to its sign once. */
const leastRepairs = 3

export class ConstraintWatch {
  readonly #tensors: readonly TensorWatch[]
  readonly #onLost: OnLost
  #reported = 0

  /** @param onLost gets all findings so far, whenever there is a new one */
  constructor(layout: Layout, onLost: OnLost) {
    this.#tensors = layout.map((slot) => new TensorWatch(slot))
    this.#onLost = onLost
  }

  /** Takes a model that the script is about to receive. */
  receive(model: Float32Array): void {
    for (const tensor of this.#tensors) tensor.receive(model.subarray(tensor.slot.start, tensor.slot.end))
    this.#report()
  }

  /** Takes the next block of the model that the script has trained. */
  send(from: number, block: Float32Array): void {
    for (const tensor of this.#tensors) {
      const { start, end } = tensor.slot
      const first = Math.max(start, from)
      if (first < Math.min(end, from + block.length))
        tensor.send(first - start, block.subarray(first - from, end - from))
    }
  }

  /** Notes that the script has failed with the model that it received last. */
  fail(): void {
    for (const tensor of this.#tensors) tensor.fail()
    this.#report()
  }

  #report(): void {
    const all = this.#tensors.flatMap(({ slot: { name }, lost }) => (lost ? { name, lost } : []))
    if (all.length === this.#reported) return
    this.#reported = all.length
    // One lost sign often ends the run, and the user should not need a new run for each tensor.
    const hasLostSigns = all.some(({ lost }) => lost === 'signs')
    this.#onLost(
      all,
      this.#tensors.flatMap((one) => (hasLostSigns && one.isEndangered ? one.slot.name : [])),
    )
  }
}

class TensorWatch {
  readonly slot: Slot
  lost: LostConstraint['lost'] | undefined
  readonly #stride: number
  /** The samples of the latest model in each direction. */
  readonly #sent: Float32Array
  readonly #received: Float32Array
  #hasSent = false
  /** The sign of the first value other than 0 that the script has sent. */
  #sign = 0
  /** Whether it has never sent the other sign. */
  #hasOneSign: boolean
  /** Whether it has never sent 0 either. A received 0 is then a lost sign too. */
  #isNeverZero = true
  /** Whether the first model had that sign throughout. One site's gradients can give a sign to a tensor of zeros. */
  #beganWithSign = false
  #lostSigns = 0
  #signRepairs = 0
  #makesZeros = false
  /** The latest training's extreme in each direction, if several values have it. */
  readonly #bounds = new Map<number, number>()

  constructor(slot: Slot) {
    const length = slot.end - slot.start
    this.slot = slot
    // An even stride would stay in a few columns of most matrices.
    this.#stride = Math.ceil(length / sampleLength) | 1
    this.#sent = new Float32Array(Math.ceil(length / this.#stride))
    this.#received = this.#sent.slice()
    this.#hasOneSign = !isBias(slot)
  }

  /** Whether it has one sign so far, with values that a quantisation error could take past 0. */
  get isEndangered(): boolean {
    if (this.lost || !this.#hasOneSign || this.#sent.length < leastSignedLength) return false
    return -largestOf(this.#sent, -this.#sign) < maxErrorShare * largestOf(this.#sent, this.#sign)
  }

  receive(values: Float32Array): void {
    if (this.lost) return
    this.#sample(0, values, this.#received)
    if (!this.#hasSent) return
    if (this.#hasLostZeros()) this.lost = 'zeros'
    else if (this.#hasOneSign) this.#judgeSigns(values)
  }

  /** @param offset the position of `values` in the tensor */
  send(offset: number, values: Float32Array): void {
    if (this.lost) return
    this.#sample(offset, values, this.#sent)
    for (let k = 0; k < values.length && this.#hasOneSign; k++) {
      const value = values[k] as number
      this.#sign ||= Math.sign(value)
      if (value === 0) this.#isNeverZero = false
      if (this.#sign * value < 0) this.#hasOneSign = false
    }
    if (this.slot.start + offset + values.length === this.slot.end) this.#judgeTraining()
  }

  fail(): void {
    if (this.#hasOneSign && this.#lostSigns > 0) this.lost ??= 'signs'
  }

  #judgeTraining(): void {
    const [sent, received] = [this.#sent, this.#received]
    let newZeros = 0
    for (let i = 0; i < sent.length; i++) if (sent[i] === 0 && received[i] !== 0) newZeros++
    if (!this.#hasSent) this.#beganWithSign = received.every((value) => this.#sign * value > 0)
    this.#hasSent = true
    this.#makesZeros ||= newZeros >= leastValues
    if (this.#lostSigns > 0) this.#signRepairs++
    for (const direction of [1, -1]) this.#judgeBound(direction)
  }

  #judgeBound(direction: number): void {
    const sent = this.#sent
    const extreme = largestOf(sent, direction)
    const excess = largestOf(this.#received, direction) - extreme
    // The script has clipped the received values back to its earlier bound. The margin is for rounding.
    if (extreme === this.#bounds.get(direction) && excess > 1e-4 * Math.abs(extreme)) this.lost = 'bounds'
    let count = 0
    for (let i = 0; i < sent.length; i++) if (sent[i] === direction * extreme) count++
    if (count >= leastValues && count < sent.length) this.#bounds.set(direction, extreme)
    else this.#bounds.delete(direction)
  }

  #hasLostZeros(): boolean {
    if (!this.#makesZeros) return false
    const returned = this.#received.filter((_, i) => this.#sent[i] === 0)
    return returned.filter((value) => value !== 0).length >= Math.max(leastValues, returned.length / 4)
  }

  #judgeSigns(values: Float32Array): void {
    let [lost, least, most] = [0, 0, 0]
    for (let k = 0; k < values.length; k++) {
      const value = this.#sign * (values[k] as number)
      if (value < 0 || (value === 0 && this.#isNeverZero)) lost++
      if (value < least) least = value
      if (value > most) most = value
    }
    this.#lostSigns = lost
    const isEvident = lost >= leastValues && (this.#beganWithSign || -least <= maxErrorShare * most)
    if (values.length >= leastSignedLength && (isEvident || this.#signRepairs >= leastRepairs))
      this.lost = 'signs'
  }

  #sample(offset: number, values: Float32Array, into: Float32Array): void {
    const stride = this.#stride
    for (let i = Math.ceil(offset / stride); i * stride < offset + values.length; i++)
      into[i] = values[i * stride - offset] as number
  }
}

/** Returns the largest of `direction * value`. */
function largestOf(values: Float32Array, direction: number): number {
  let largest = -Infinity
  for (let i = 0; i < values.length; i++) largest = Math.max(largest, direction * (values[i] as number))
  return largest
}
