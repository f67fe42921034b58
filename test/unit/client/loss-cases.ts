/** Inputs of the balanced loss, with the results that both clients must give. */
export const lossCases = [
  {
    counts: [16, 4, 1],
    logits: [
      [0, 0, 0],
      [0, 1000, 0],
    ],
    weights: [0.75, 1.5, 3],
    offsets: [0, -Math.LN2, -2 * Math.LN2],
    probabilities: [
      [16 / 21, 4 / 21, 1 / 21],
      [0, 1, 0],
    ],
  },
  // One logit.
  {
    counts: [9, 1],
    logits: [0, Math.log(9)],
    weights: [2.5 / 3, 2.5],
    offsets: [0, -Math.log(3)],
    probabilities: [0.1, 0.5],
  },
  // The site lacks a class.
  { counts: [0, 9], logits: [[-4]], weights: [3, 1], offsets: [-4, 0], probabilities: [[0.75]] },
  // The site only evaluates.
  { counts: [0, 0], logits: [0], weights: [1, 1], offsets: [0, 0], probabilities: [0.5] },
]

export const toSixDigits = (values: unknown): string =>
  JSON.stringify(values, (_, value) => (typeof value === 'number' ? Number(value.toFixed(6)) : value))
