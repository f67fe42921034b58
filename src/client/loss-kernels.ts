/**
 * The balanced loss in kernels of TensorFlow.js, which also derives its gradient. It serves WebGPU, whose tensors cannot
 * be read within a training step.
 */
import { shapeOfBatch } from './loss-inputs.ts'
import type { TfEngine, TfTensor } from './tf-engine.ts'

export interface ClassTerms {
  readonly weights: readonly number[]
  readonly offsets: readonly number[]
}

/** Call its methods within `tidy`. */
export class LossKernels {
  readonly #engine: TfEngine
  readonly #logits: TfTensor
  /** The number of logits for each sample. If it is 1, the logit belongs to class 1, and class 0 gets the logit 0. */
  readonly #width: number
  readonly #samples: number

  constructor(engine: TfEngine, logits: TfTensor, width: number) {
    this.#engine = engine
    this.#logits = logits
    this.#width = width
    this.#samples = Reflect.get(logits, 'size') / width
  }

  meanLoss({ weights, offsets }: ClassTerms, labels: TfTensor): TfTensor {
    const factors = this.#row(weights.map((weight) => -weight / this.#samples))
    const weighted = this.#combine('Multiply', this.#targets(labels), factors)
    const terms = this.#combine('Multiply', weighted, this.#logSoftmax(offsets))
    return this.#engine.runKernel('Sum', { x: terms }, { axis: [0, 1], keepDims: false })
  }

  /** Returns the softmax of the shifted logits, in their shape. */
  probabilities(shifts: readonly number[]): TfTensor {
    const all = this.#apply('Exp', this.#logSoftmax(shifts))
    const x = this.#width > 1 ? all : this.#sumOfRows(this.#combine('Multiply', all, this.#row([0, 1])))
    return this.#engine.runKernel('Reshape', { x }, { shape: shapeOfBatch(this.#logits) })
  }

  #logSoftmax(shifts: readonly number[]): TfTensor {
    const given = this.#inRows(this.#logits)
    const logits = this.#width > 1 ? given : this.#combine('Multiply', given, this.#row([0, 1]))
    const x = this.#combine('Add', logits, this.#row(shifts))

    const largest = this.#engine.runKernel('Max', { x }, { reductionIndices: [1], keepDims: true })
    const centred = this.#combine('Sub', x, largest)
    return this.#combine('Sub', centred, this.#apply('Log', this.#sumOfRows(this.#apply('Exp', centred))))
  }

  /** Returns each sample's label as a distribution over the classes. */
  #targets(labels: TfTensor): TfTensor {
    const rows = this.#asFloats(this.#inRows(labels))
    if (this.#width === 1)
      return this.#combine('Add', this.#combine('Multiply', rows, this.#row([-1, 1])), this.#row([1, 0]))
    if (Reflect.get(labels, 'size') > this.#samples) return rows

    const classes = this.#row(Array.from({ length: this.#width }, (_, i) => i))
    return this.#asFloats(this.#combine('Equal', rows, classes))
  }

  #inRows(x: TfTensor): TfTensor {
    const shape = [this.#samples, Reflect.get(x, 'size') / this.#samples]
    return this.#engine.runKernel('Reshape', { x }, { shape })
  }

  #row(values: readonly number[]): TfTensor {
    return this.#engine.makeTensor(Float32Array.from(values), [1, values.length], 'float32')
  }

  #asFloats(x: TfTensor): TfTensor {
    return this.#engine.runKernel('Cast', { x }, { dtype: 'float32' })
  }

  #sumOfRows(x: TfTensor): TfTensor {
    return this.#engine.runKernel('Sum', { x }, { axis: [1], keepDims: true })
  }

  #apply(kernel: 'Exp' | 'Log', x: TfTensor): TfTensor {
    return this.#engine.runKernel(kernel, { x }, {})
  }

  #combine(kernel: 'Add' | 'Sub' | 'Multiply' | 'Equal', a: TfTensor, b: TfTensor): TfTensor {
    return this.#engine.runKernel(kernel, { a, b }, {})
  }
}
