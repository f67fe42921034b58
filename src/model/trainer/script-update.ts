/** Turns a script's trained model into a gradient, and an aggregate of gradients into the next model. */
import { inSlices } from '../../util/block-pass.ts'

/** Shrinks a float32 by one unit in the last place. */
const justBelowOne = 1 - 2 ** -24

export async function subtractInto(
  into: Float32Array,
  a: Float32Array,
  b: Float32Array,
): Promise<Float32Array> {
  await inSlices(into.length, (from, to) => subtractRange(into, a, b, from, to))
  return into
}

/**
 * Replaces the model `trained` by its gradient, for members that all subtract the same aggregate. Returns a copy of its
 * buffers, which include the exact tensors: they may shrink by so much that a difference loses them.
 */
export async function replaceByGradient(
  trained: Float32Array,
  before: Float32Array,
  buffers: number,
): Promise<Float32Array> {
  const count = trained.length - buffers
  const kept = trained.slice(count)
  await inSlices(count, (from, to) => subtractWithoutOvershoot(trained, before, from, to))
  await subtractInto(trained.subarray(count), before.subarray(count), kept)
  return kept
}

/**
 * Writes `before - direction` to `model`, which may be any of the other vectors.
 *
 * @param trained the script's result, or only its last coordinates. It stays where the direction is the script's own
 */
export async function moveModel(
  model: Float32Array,
  before: Float32Array,
  trained: Float32Array,
  direction: Float32Array,
): Promise<void> {
  const plain = model.length - trained.length
  await subtractInto(model.subarray(0, plain), before, direction)

  const rest = (vector: Float32Array) => vector.subarray(plain)
  await inSlices(trained.length, (from, to) =>
    moveRange(rest(model), rest(before), trained, rest(direction), from, to),
  )
}

function subtractRange(into: Float32Array, a: Float32Array, b: Float32Array, from: number, to: number): void {
  for (let i = from; i < to; i++) into[i] = (a[i] as number) - (b[i] as number)
}

/** Rounds so that subtracting the gradient never passes the trained value, which may be a bound that the script keeps. */
function subtractWithoutOvershoot(
  values: Float32Array,
  before: Float32Array,
  from: number,
  to: number,
): void {
  for (let i = from; i < to; i++) {
    const start = before[i] as number
    const trained = values[i] as number
    const move = Math.fround(start - trained)
    const overshoots = (Math.fround(start - move) - trained) * move < 0
    values[i] = overshoots ? move * justBelowOne : move
  }
}

function moveRange(
  model: Float32Array,
  before: Float32Array,
  after: Float32Array,
  direction: Float32Array,
  from: number,
  to: number,
): void {
  for (let i = from; i < to; i++) {
    const start = before[i] as number
    const trained = after[i] as number
    const move = direction[i] as number
    // Where the direction is the script's own, its result stays: `start - (start - trained)` would round it.
    model[i] = move === Math.fround(start - trained) ? trained : start - move
  }
}
