/**
 * Builds the graph of a whole training step: the gradient, its running mean (momentum.ts) and the optimiser
 * (optimisers.ts). A GPU runs this graph as a series, so that the parameters stay in its memory.
 *
 * | name in the graph | value |
 * |---|---|
 * | `mean/NAME` | the running mean of a parameter's gradients |
 * | `momentum/NAME`, `squares/NAME` | the optimiser's state for a parameter |
 * | `step/NAME` | a number that changes from step to step: see `stepNumbers` |
 * | `next/INPUT` | the value of a parameter, a mean or a state after the step |
 */
import type { NamedTensors } from '../engines/engine.ts'
import type { Builder } from '../graph/builder.ts'
import type { Graph, Tensor } from '../graph/graph.ts'
import type { Value } from '../graph/shapes.ts'
import { backwardPass, type TrainingTask } from '../graph/training.ts'
import type { Optimiser } from '../optimisers.ts'

export interface StepRule {
  readonly optimiser: Optimiser
  /** Whether the optimiser gets the running mean of the gradients in place of the gradient. */
  readonly hasMean: boolean
}

export interface StepValues {
  /** The learning rate. */
  readonly rate: number
  /** The optimiser's number of steps, including this one. */
  readonly steps: number
  /** The weight of the old running mean. */
  readonly beta: number
}

/** Returns the inputs `step/NAME`. They are computed here, because 1 - 0.999 has only four correct digits in float32. */
export function stepNumbers(optimiser: Optimiser, { rate, steps, beta }: StepValues): NamedTensors {
  const numbers = {
    rate,
    beta,
    rest: 1 - beta,
    ...(optimiser.kind !== 'sgd' && {
      decay: rate * optimiser.weightDecay,
      meanRate: rate / (1 - optimiser.beta1 ** steps),
      squareShare: 1 - optimiser.beta2 ** steps,
    }),
  }
  return new Map(
    Object.entries(numbers).map(([name, value]): [string, Tensor] => [
      `step/${name}`,
      { type: 'float32', shape: [], data: Float32Array.of(value) },
    ]),
  )
}

/** @throws MODEL_* if the model cannot be trained */
export function stepGraph(model: Graph, task: TrainingTask, { optimiser, hasMean }: StepRule): Graph {
  const { b, parameters, gradients } = backwardPass(model, task)
  const numbers = new Map<string, Value>()
  const number = (name: string) => {
    const value = numbers.get(name) ?? b.input(`step/${name}`, 'float32', [])
    numbers.set(name, value)
    return value
  }
  const outputs = new Map<string, Value>()
  for (const [name, parameter] of parameters) {
    const carry: Step['carry'] = (kind, update) => {
      const next = update(b.input(`${kind}/${name}`, 'float32', parameter.shape))
      outputs.set(`next/${kind}/${name}`, next)
      return next
    }
    const gradient = gradients.get(name) ?? b.zeros(parameter.shape)
    const direction = hasMean
      ? carry('mean', (mean) => b.add(b.mul(mean, number('beta')), b.mul(gradient, number('rest'))))
      : gradient
    outputs.set(`next/parameter/${name}`, afterStep(optimiser, { b, parameter, direction, number, carry }))
  }
  return b.toGraph(outputs)
}

interface Step {
  readonly b: Builder
  readonly parameter: Value
  readonly direction: Value
  /** Returns the input `step/NAME`. */
  number(name: string): Value
  /** Adds a tensor that is kept between steps, and returns its new value. */
  carry(kind: string, update: (before: Value) => Value): Value
}

/** Returns the parameter after the step, by the formulas of `takeStep`. */
function afterStep(optimiser: Optimiser, { b, parameter, direction, number, carry }: Step): Value {
  const { kind, weightDecay } = optimiser
  const slope =
    kind === 'adamw' || weightDecay === 0 ? direction : b.add(direction, b.mul(parameter, weightDecay))
  if (optimiser.kind === 'sgd') {
    const mu = optimiser.momentum
    const sum = mu === 0 ? slope : carry('momentum', (before) => b.add(b.mul(before, mu), slope))
    return b.sub(parameter, b.mul(sum, number('rate')))
  }
  const { beta1, beta2, epsilon } = optimiser
  const mean = carry('momentum', (before) => b.add(b.mul(before, beta1), b.mul(slope, 1 - beta1)))
  const squares = carry('squares', (before) =>
    b.add(b.mul(before, beta2), b.mul(b.mul(slope, 1 - beta2), slope)),
  )
  const shrunk =
    kind === 'adamw' && weightDecay !== 0 ? b.sub(parameter, b.mul(parameter, number('decay'))) : parameter
  const scale = b.add(b.sqrt(b.div(squares, number('squareShare'))), epsilon)
  return b.sub(shrunk, b.div(b.mul(mean, number('meanRate')), scale))
}
