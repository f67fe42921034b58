/** The names of PyTorch, Keras, scikit-learn and Haiku, also in recurrent layers. */
const biasName = /(?:^|[./_])(?:bias(?:_\d+|_[ih]h\w*)?|intercept_?|b\d*)$/

/** A bias often has one sign by chance, so that sign is no evidence of a constraint. */
export function isBias({
  name,
  shape,
}: {
  readonly name: string
  readonly shape: readonly number[]
}): boolean {
  return shape.length <= 1 && biasName.test(name)
}
