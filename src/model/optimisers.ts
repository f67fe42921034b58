/**
 * Optimisers. An optimiser computes how a step changes the parameters.
 *
 * In a swarm, the optimiser gets the aggregate of a robust rule instead of a gradient. The consequences for
 * each optimiser:
 *
 * - `sgd` without momentum: an error in the aggregate changes the parameters by the error times the learning rate. The
 *   proofs of the rules assume this optimiser.
 * - `sgd` with momentum: an error in one aggregate also affects later steps. It is better to apply momentum before
 *   aggregation (momentum.ts), because the rule then compares vectors with less variance.
 * - `adam`, `adamw`: every coordinate changes by about the learning rate, even if its gradient is small. So attackers
 *   have most influence on coordinates whose honest gradients are close to 0. A larger `epsilon` limits this influence.
 *   No proof covers these optimisers.
 *
 * Momentum and Adam keep a state. If the aggregates of two members differ slightly, so do their states.
 */

interface Sgd {
  readonly kind: 'sgd'
  /** The momentum coefficient mu; 0 for none. */
  readonly momentum: number
  /** The strength of L2 regularisation: `weightDecay` times the parameters is added to the gradient. 0 for none. */
  readonly weightDecay: number
  /** A learner with N training samples adds this, divided by N, to `weightDecay`. @default 0 */
  readonly weightPrior?: number | undefined
}

interface Adam {
  /**
   * Selects how weight decay is applied. `adam` adds `weightDecay` times the parameters to the gradient. `adamw` leaves
   * the gradient unchanged and shrinks all parameters by the same factor.
   */
  readonly kind: 'adam' | 'adamw'
  readonly beta1: number
  readonly beta2: number
  readonly epsilon: number
  /** The coefficient lambda of the weight decay; 0 for none. */
  readonly weightDecay: number
}

export type Optimiser = Sgd | Adam

/** SGD without momentum and weight decay. */
export const plainSgd: Optimiser = { kind: 'sgd', momentum: 0, weightDecay: 0 }

/** The values that an optimiser keeps between steps. */
export interface OptimiserState {
  /** Number of steps so far. */
  readonly steps: number
  /**
   * The running sum or mean of the gradients, with one number for each parameter. Empty if the optimiser does
   * not need it.
   */
  readonly momentum: Float32Array
  /**
   * The running mean of the squared gradients, with one number for each parameter. Empty if the optimiser does
   * not need it.
   */
  readonly squares: Float32Array
}

export function initialState(optimiser: Optimiser, dimension: number): OptimiserState {
  const isPlain = optimiser.kind === 'sgd' && optimiser.momentum === 0
  return {
    steps: 0,
    momentum: new Float32Array(isPlain ? 0 : dimension),
    squares: new Float32Array(optimiser.kind === 'sgd' ? 0 : dimension),
  }
}

export interface OptimiserInput {
  /** The vector theta of all parameters. A step updates it in place, like the vectors in `OptimiserState`. */
  readonly parameters: Float32Array
  /** The vector g along which the optimiser steps: a gradient or an aggregate. */
  readonly direction: Float32Array
  /** The learning rate eta. */
  readonly rate: number
}

/** Takes one step and returns the next state. The results are those of PyTorch's optimisers. */
export function takeStep(
  optimiser: Optimiser,
  state: OptimiserState,
  update: OptimiserInput,
): OptimiserState {
  const steps = state.steps + 1
  if (optimiser.kind === 'sgd') stepSgd(optimiser, state, update)
  else stepAdam(optimiser, { ...state, steps }, update)
  return { ...state, steps }
}

/**
 * Takes a step of SGD:
 *
 * ```
 * m = mu m + g + lambda theta
 * theta = theta - eta m
 * ```
 *
 * Here theta are the parameters, g is the direction, and eta is the learning rate. mu is the momentum
 * coefficient, and lambda is the L2 coefficient. m is the `momentum` of the state.
 */
function stepSgd(
  { momentum: mu, weightDecay }: Sgd,
  { momentum }: OptimiserState,
  { parameters, direction, rate }: OptimiserInput,
): void {
  for (let i = 0; i < parameters.length; i++) {
    const value = parameters[i] as number
    const slope = (direction[i] as number) + weightDecay * value
    const sum = mu === 0 ? slope : mu * (momentum[i] as number) + slope
    if (mu !== 0) momentum[i] = sum
    parameters[i] = value - rate * sum
  }
}

/**
 * Takes a step of Adam (Kingma and Ba, "Adam: a method for stochastic optimization", 2015) or AdamW (Loshchilov
 * and Hutter, "Decoupled weight decay regularization", 2019):
 *
 * ```
 * g = g + lambda theta                  (adam)
 * theta = theta - eta lambda theta      (adamw)
 * m = beta1 m + (1 - beta1) g
 * v = beta2 v + (1 - beta2) g²
 * theta = theta - eta m / (1 - beta1^t) / (sqrt(v / (1 - beta2^t)) + epsilon)
 * ```
 *
 * Here theta are the parameters, g is the direction, and eta is the learning rate. lambda is the coefficient of
 * the weight decay. m is the `momentum` of the state, and v is its `squares`. t is the number of this step,
 * counted from 1.
 */
function stepAdam(
  { kind, beta1, beta2, epsilon, weightDecay }: Adam,
  { steps, momentum, squares }: OptimiserState,
  { parameters, direction, rate }: OptimiserInput,
): void {
  const [meanShare, squareShare] = [1 - beta1 ** steps, 1 - beta2 ** steps]
  const isDecoupled = kind === 'adamw'
  for (let i = 0; i < parameters.length; i++) {
    const before = parameters[i] as number
    const value = isDecoupled ? before - rate * weightDecay * before : before
    const slope = (direction[i] as number) + (isDecoupled ? 0 : weightDecay * before)
    const mean = beta1 * (momentum[i] as number) + (1 - beta1) * slope
    const square = beta2 * (squares[i] as number) + (1 - beta2) * slope * slope
    momentum[i] = mean
    squares[i] = square
    parameters[i] = value - (rate * mean) / meanShare / (Math.sqrt(square / squareShare) + epsilon)
  }
}
