/**
 * Builds the graph of one training step for a model: the forward pass, the loss, and the backward pass.
 *
 * | name in the graph | value |
 * |---|---|
 * | `input/NAME` | an input of the model |
 * | `target` | the targets, unless the model computes its own loss |
 * | `offsets` | one number for each class, added to its logit before the loss; only with `TrainingTask.hasOffsets` |
 * | `parameter/NAME` | a weight tensor listed in `TrainingTask.trained` or `TrainingTask.fed`. All others are constants |
 * | `loss`, `output` | the loss, and the first output of the model |
 * | `gradient/NAME` | the gradient of the loss with respect to a parameter |
 * | `statistic/NAME` | a new running mean or variance of batch normalisation; only with `TrainingTask.updatesStatistics` |
 */
import type { Builder } from './builder.ts'
import { differentiate } from './differentiate.ts'
import { type ForwardPass, type ForwardTask, forwardPass } from './forward.ts'
import type { Graph, Node } from './graph.ts'
import { type Loss, lossOf } from './losses.ts'
import { smoothedErrorOf } from './margin.ts'
import type { Value } from './shapes.ts'

export interface TrainingTask extends ForwardTask {
  readonly loss: Loss
  /** Whether a smoothed error rate takes the place of the loss (margin.ts). @default false */
  readonly isMargin?: boolean
  /**
   * Whether the graph has the input `offsets`: one number for each class, added to its logit before the loss. An offset
   * far below 0 excludes the class.
   * @default false
   */
  readonly hasOffsets?: boolean
  /**
   * Whether the graph also outputs the updated running mean and variance of batch normalisation layers.
   * @default false
   */
  readonly updatesStatistics?: boolean
}

export interface TrainingGraph extends Graph {
  /** The total size of the graph's tensors in bytes: an upper bound on the memory for computing one gradient. */
  readonly bytes: number
}

export interface BackwardPass extends ForwardPass {
  readonly loss: Value
  /** The gradient of the loss for each trained tensor, by name. */
  readonly gradients: ReadonlyMap<string, Value>
}

/**
 * Returns a new graph with the forward pass, the loss and the backward pass.
 *
 * @throws MODEL_* if the model cannot be trained. The message names the operation, its layer and a remedy
 */
export function backwardPass(model: Graph, task: TrainingTask): BackwardPass {
  const forward = forwardPass(model, task)
  const { b, output, parameters } = forward
  const classes = output.shape.at(-1)
  const scores =
    task.hasOffsets && classes !== undefined
      ? b.add(output, b.input('offsets', output.type, [classes]))
      : output
  const loss = addLoss(b, task.loss, scores, task.isMargin ? smoothedErrorOf : lossOf)
  const found = differentiate(b, loss, [...parameters.values()])
  const gradients = new Map(Array.from(parameters.keys(), (name, index) => [name, found[index] as Value]))
  return { ...forward, loss, gradients }
}

/** Returns the graph that computes the loss and its gradient. Throws the errors of `backwardPass`. */
export function trainingGraph(model: Graph, task: TrainingTask): TrainingGraph {
  const { b, output, loss, gradients, statistics } = backwardPass(model, task)
  const graph = b.toGraph(
    new Map([
      ['loss', loss],
      ['output', output],
      ...Array.from(gradients, ([name, gradient]) => [`gradient/${name}`, gradient] as const),
      ...(task.updatesStatistics ? namedStatistics(statistics) : []),
    ]),
  )
  return { ...graph, bytes: b.bytes }
}

/**
 * Returns the graph for evaluation, which computes the loss and the output. Dropout is off, and batch normalisation
 * uses its stored statistics.
 */
export function evaluationGraph(model: Graph, task: TrainingTask): Graph {
  const { b, output } = forwardPass(model, { ...task, dropout: false, batchStatistics: false })
  return b.toGraph(
    new Map([
      ['loss', addLoss(b, task.loss, output)],
      ['output', output],
    ]),
  )
}

/** Returns the graph for predictions. It computes only the output and needs no targets. */
export function predictionGraph(model: Graph, task: TrainingTask): Graph {
  const { b, output } = forwardPass(model, { ...task, dropout: false, batchStatistics: false })
  return b.toGraph(new Map([['output', output]]))
}

/**
 * Returns a graph that computes fresh statistics for batch normalisation: each layer's mean and variance over one
 * batch.
 *
 * The graph's output `statistic/NAME` is the new value of the model's tensor NAME. Some layers use their stored
 * statistics even in training. The graph computes no statistics for those layers.
 */
export function statisticsGraph(model: Graph, task: TrainingTask): Graph {
  // With a momentum of 0, the running statistics after a step are the statistics of its batch.
  const withoutMomentum = ({ attributes, ...node }: Node): Node => ({
    ...node,
    attributes: { ...attributes, momentum: { float: 0 } },
  })
  const nodes = model.nodes.map((node) =>
    node.operation === 'BatchNormalization' ? withoutMomentum(node) : node,
  )
  const { b, statistics } = forwardPass({ ...model, nodes }, { dropout: false, ...task })
  return b.toGraph(new Map(namedStatistics(statistics)))
}

const namedStatistics = (statistics: ReadonlyMap<string, Value>) =>
  Array.from(statistics, ([name, value]) => [`statistic/${name}`, value] as const)

const addLoss = (b: Builder, loss: Loss, output: Value, objectiveOf = lossOf) =>
  objectiveOf(b, loss, output, (type, shape) => b.input('target', type, shape))
