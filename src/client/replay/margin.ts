/** Finds the cross-entropy on a tape, and computes the smoothed error rate of src/model/graph/margin.ts in its place. */
import { balancedLossScope } from '../balanced-loss.ts'
import type { TfTensor } from '../tf-engine.ts'
import type { EngineTensor, Input, ReplayEngine, Source, Tape, TapeStep } from './tape.ts'

const temperature = 2

/** A smaller probability has no usable inverse in float32. The error rate is flat there. */
const minProbability = 1e-30

export interface Classifier {
  /** `binary` scores are logits that each have their own label. */
  readonly kind: 'logits' | 'probabilities' | 'binary'
  readonly scores: Source
  /** The position of the labels among the inputs. Unless they are binary, they have a row for each sample. */
  readonly labels: number
}

/** Knows the cross-entropies of `tf.losses`, of `model.compile` and of `balancedLoss`, and labels times logarithms. */
export function findClassifier({ steps }: Tape, inputs: readonly Input[]): Classifier | undefined {
  const stepOf = (source: Source | undefined) => (source?.kind === 'result' ? steps[source.step] : undefined)
  const isReadBy = (name: string, source: Source) =>
    steps.some((step) => step.name === name && step.sources.includes(source))

  // `model.compile` clips the probabilities, which would hide the samples that are far off.
  const unclipped = (source: Source): Source => {
    const step = stepOf(source)
    return step?.name === 'ClipByValue' ? unclipped(step.sources[0] as Source) : source
  }

  const classifierAt = ({ name, sources }: TapeStep): Classifier | undefined => {
    const labels = sources.find((source) => source.kind === 'input')?.position
    const scores = sources.find((source) => source.kind !== 'input')
    if (labels === undefined || scores === undefined) return undefined
    if (name === 'softmaxCrossEntropy__op' || name === balancedLossScope)
      return { kind: 'logits', scores, labels }

    const input = inputs[labels] as Input
    if (name !== 'Multiply' || input.shape.length === 0) return undefined
    if (isReadBy('Relu', scores) && isReadBy('Abs', scores)) return { kind: 'binary', scores, labels }

    const producer = stepOf(scores)
    if (producer?.name === 'logSoftmax__op' && hasDistributions(input))
      return { kind: 'logits', scores, labels }
    if (producer?.name !== 'Log' || !hasDistributions(input)) return undefined
    return { kind: 'probabilities', scores: unclipped(producer.sources[0] as Source), labels }
  }

  return steps.map(classifierAt).find((found) => found !== undefined)
}

/** Returns the class of each prediction. */
export function classesInBatch({ kind, labels }: Classifier, inputs: readonly Input[]): number[] {
  const input = inputs[labels] as Input
  if (kind === 'binary' || input.shape.at(-1) === 1) return Array.from(input.values, Math.round)
  return rowsOf(input.values, input.shape.at(-1)).map((row) => row.indexOf(max(row)))
}

/** The client has no TensorFlow.js of its own, so it computes the value and its gradient from plain numbers. */
export function errorRate(
  engine: ReplayEngine,
  { kind }: Classifier,
  scores: EngineTensor,
  classes: readonly number[],
): TfTensor {
  const width = scores.size / classes.length
  const samples = rowsOf(scores.dataSync(), width).map((row, i) => {
    const label = classes[i] as number
    if (kind === 'probabilities') return errorOfProbabilities(row, label)
    // A single logit belongs to class 1.
    return errorOfLogits(width === 1 ? [0, ...row] : row, label)
  })

  const mean = sum(samples.map(({ error }) => error)) / samples.length
  const gradient = Float32Array.from(
    samples.flatMap(({ slopes }) => slopes.slice(-width)),
    (slope) => slope / samples.length,
  )
  return engine.customGrad(() => ({
    value: engine.makeTensor(Float32Array.of(mean), [], 'float32'),
    gradFunc: () => engine.makeTensor(gradient, scores.shape, 'float32'),
  }))(scores)
}

function errorOfLogits(logits: readonly number[], label: number) {
  const rivals = logits.with(label, -Infinity)
  const largest = max(rivals)
  const total = largest + Math.log(sum(rivals.map((logit) => Math.exp(logit - largest))))

  const error = 1 / (1 + Math.exp(((logits[label] as number) - total) / temperature))
  const slope = (error * (1 - error)) / temperature
  return { error, slopes: rivals.map((logit, i) => (i === label ? -slope : slope * Math.exp(logit - total))) }
}

function errorOfProbabilities(row: readonly number[], label: number) {
  const probabilities = row.map((probability) => Math.max(probability, minProbability))
  const { error, slopes } = errorOfLogits(probabilities.map(Math.log), label)
  return { error, slopes: slopes.map((slope, i) => slope / (probabilities[i] as number)) }
}

function hasDistributions({ values, shape }: Input): boolean {
  const width = shape.slice(1).at(-1) ?? 1
  return width > 1 && rowsOf(values, width).every((row) => Math.abs(sum(row) - 1) < 1e-4)
}

function rowsOf(values: ArrayLike<number>, width = 1): number[][] {
  const all = Array.from(values)
  return Array.from({ length: all.length / width }, (_, i) => all.slice(i * width, (i + 1) * width))
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)

const max = (values: readonly number[]) => values.reduce((largest, value) => Math.max(largest, value))
