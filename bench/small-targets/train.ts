/**
 * A linear model predicts 100 targets from 128 inputs. The targets' sizes grow evenly on a logarithmic scale, and the
 * largest is `config.span` times the smallest. With `config.isScaled`, the script divides each target by its size first.
 *
 * A round is one epoch of SGD. The kernel has a row for each input, as in TensorFlow.js and Keras, so the weights of
 * small and large targets lie side by side.
 */
import * as medoid from '../../src/client.ts'
import { type Random, seededRandom } from '../../src/util/prng.ts'

const [inputs, targets, samples] = [128, 100, 300]
const learningRate = 0.002
/** The standard deviation of a target's noise, relative to its size. No model gets a relative error below its square. */
const noise = 0.1

const span = Number(medoid.config.get('span', 1000))
const isScaled = Boolean(medoid.config.get('isScaled', false))
const sizes = Array.from({ length: targets }, (_, target) => span ** (target / (targets - 1)))
/** The size of each target in the units that the model sees. */
const seenSizes = isScaled ? sizes.map(() => 1) : sizes

interface Sample {
  readonly x: Float32Array
  readonly y: Float32Array
}

function predict(kernel: Float32Array, x: Float32Array): Float32Array {
  const y = new Float32Array(targets)
  for (let input = 0; input < inputs; input++)
    for (let target = 0; target < targets; target++)
      y[target] = (y[target] as number) + (x[input] as number) * (kernel[input * targets + target] as number)
  return y
}

const normals = (length: number, random: Random) => Float32Array.from({ length }, () => random.normal())

const trueKernel = normals(inputs * targets, seededRandom(medoid.seed(), 'kernel')).map(
  (value) => value / Math.sqrt(inputs),
)

function drawSamples(random: Random): Sample[] {
  return Array.from({ length: samples }, () => {
    const x = normals(inputs, random)
    const y = predict(trueKernel, x).map(
      (value, target) => (value + noise * random.normal()) * (seenSizes[target] as number),
    )
    return { x, y }
  })
}

const training = drawSamples(seededRandom(medoid.seed(), 'training', medoid.member))
const test = drawSamples(seededRandom(medoid.seed(), 'test'))
const kernel = new Float32Array(inputs * targets)

const errorsOf = ({ x, y }: Sample) =>
  predict(kernel, x).map((value, target) => value - (y[target] as number))

function trainOn(sample: Sample): void {
  const errors = errorsOf(sample)
  for (let input = 0; input < inputs; input++)
    for (let target = 0; target < targets; target++) {
      const index = input * targets + target
      const gradient = (sample.x[input] as number) * (errors[target] as number)
      kernel[index] = (kernel[index] as number) - learningRate * gradient
    }
}

/** Divides each target's mean squared error by its squared size, so that predicting 0 gives about 1. */
function evaluate(): medoid.Metrics {
  const errors = test.map(errorsOf)
  const relative = seenSizes.map(
    (size, target) => errors.reduce((sum, row) => sum + ((row[target] as number) / size) ** 2, 0) / samples,
  )
  const loss = relative.reduce((sum, value) => sum + value) / targets
  return { samples, loss, worstTarget: Math.max(...relative) }
}

const swarm = await medoid.join({ kernel }, { evaluate })
while (await swarm.receive()) {
  training.forEach(trainOn)
  await swarm.send({ samples })
}
