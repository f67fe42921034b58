/** Softmax regression in plain TypeScript. It knows nothing about medoid. */
import { classes, type Digit, pixels } from './digits.ts'

const learningRate = 0.5
const batchSize = 100

export class Classifier {
  /** One row of pixels for each class. */
  readonly weights = new Float32Array(classes * pixels)

  /** Runs one epoch of SGD. */
  train(digits: readonly Digit[]): void {
    for (let start = 0; start < digits.length; start += batchSize)
      addScaled(this.weights, this.#gradient(digits.slice(start, start + batchSize)), -learningRate)
  }

  /** Returns the vector that `train` would subtract from the weights, and leaves them unchanged. */
  updateFor(digits: readonly Digit[]): Float32Array {
    const trained = new Classifier()
    trained.weights.set(this.weights)
    trained.train(digits)
    return this.weights.map((weight, i) => weight - (trained.weights[i] ?? 0))
  }

  subtract(update: Float32Array): void {
    addScaled(this.weights, update, -1)
  }

  evaluate(digits: readonly Digit[]) {
    let loss = 0
    let correct = 0
    for (const { image, label } of digits) {
      const scores = this.#logProbabilities(image)
      loss -= scores[label] ?? Number.NaN
      if (scores.indexOf(Math.max(...scores)) === label) correct++
    }
    return { samples: digits.length, loss: loss / digits.length, accuracy: correct / digits.length }
  }

  /** Returns the gradient of the mean cross-entropy. */
  #gradient(batch: readonly Digit[]): Float32Array {
    const gradient = new Float32Array(this.weights.length)
    for (const { image, label } of batch)
      for (const [k, logProbability] of this.#logProbabilities(image).entries()) {
        const error = Math.exp(logProbability) - (k === label ? 1 : 0)
        addScaled(row(gradient, k), image, error / batch.length)
      }
    return gradient
  }

  #logProbabilities(image: Float32Array): number[] {
    const logits = Array.from({ length: classes }, (_, k) => dot(row(this.weights, k), image))
    const largest = Math.max(...logits)
    const total = logits.reduce((sum, logit) => sum + Math.exp(logit - largest), 0)
    return logits.map((logit) => logit - largest - Math.log(total))
  }
}

const row = (matrix: Float32Array, k: number) => matrix.subarray(k * pixels, (k + 1) * pixels)

function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0
  for (let i = 0; i < a.length; i++) sum += (a[i] ?? 0) * (b[i] ?? 0)
  return sum
}

function addScaled(target: Float32Array, vector: Float32Array, factor: number): void {
  for (let i = 0; i < target.length; i++) target[i] = (target[i] ?? 0) + factor * (vector[i] ?? 0)
}
