/** Weights that count the rounds of training behind a model. Each round adds its speed to each of them. */

/** For each encoding of updates (src/protocols/local-steps/README.md), a number of counters that selects it. */
export const counterLengths = { exact: 512, quantised: 10_240, 'larger scales': 131_072 }
export type Encoding = keyof typeof counterLengths

/** The speed of each counter, by groups. */
export type Speeds = readonly (readonly number[])[]

/** The rounds that each group of counters shows. */
export type Counts = readonly number[]

/** The values that share one scale of quantisation. */
const blockLength = 256

/** From half of `fastest` up to `fastest`. The quantisation errors of different speeds cancel in their sum. */
const speedsUpTo = (fastest: number, length: number) =>
  Array.from({ length }, (_, i) => fastest * (0.5 + (i % 64) / 126))

const sumOf = (values: readonly number[] | Float32Array) => {
  let sum = 0
  for (const value of values) sum += value
  return sum
}

/**
 * Returns the speeds of three groups of counters, which must be the first weights of the model.
 *
 * The first two groups share a block. With 4 bits, the second group is below half a scale, so it moves only by error
 * feedback, and an update that quantises all training so far resets it to 0. The third group fills the other blocks.
 */
export function counterSpeeds(encoding: Encoding, fastest = 1): Speeds {
  return [
    [fastest],
    speedsUpTo(fastest / 16, blockLength - 1),
    speedsUpTo(fastest / 1000, counterLengths[encoding] - blockLength),
  ]
}

export function countRounds(weights: Float32Array, speeds: Speeds): Counts {
  let end = 0
  return speeds.map((group) => {
    end += group.length
    return sumOf(weights.subarray(end - group.length, end)) / sumOf(group)
  })
}
