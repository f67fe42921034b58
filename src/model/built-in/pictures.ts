/** Built-in models for pictures: a convolutional network similar to LeNet, and a residual network. */
import { whole } from '../../util/parameter.ts'
import { builtIn, type ModelTask, refuseData } from './define-model.ts'
import type { ModelWriter } from './model-writer.ts'

interface Picture {
  readonly x: string
  readonly channels: number
  readonly height: number
  readonly width: number
}

/**
 * Adds the task's only input to the model, as a tensor whose axes are batch, channels, height and width. If the input
 * has no axis for channels, the pictures get one channel.
 *
 * @throws MODEL_UNFIT_DATA if the height or width is less than `smallest`
 */
function pictureOf(writer: ModelWriter, model: string, task: ModelTask, smallest: number): Picture {
  const [input, ...others] = task.inputs
  const [width = 0, height = 0, channels = 1, ...rest] = input?.shape.toReversed() ?? []
  const isPicture = others.length === 0 && rest.length === 0 && !input?.cardinalities
  if (input === undefined || !isPicture || Math.min(width, height) < smallest)
    return refuseData(model, `one image of at least ${smallest} x ${smallest}, channels first`, task)
  const x = writer.input(input)
  const isComplete = input.shape.length === 3
  return {
    x: isComplete ? x : writer.reshape(x, -1, channels, height, width),
    channels,
    height,
    width,
  }
}

const digits: ModelTask = { inputs: [{ name: 'image', type: 'float32', shape: [1, 28, 28] }], outputs: 10 }

/**
 * A small convolutional network with two convolutions and two dense layers. With MNIST and the default `hidden`, the
 * shapes are 28 x 28 -> 12 x 12 x 20 -> 4 x 4 x 50 -> 80 -> 10.
 */
export const cnn = builtIn(
  'small images, such as digits: two convolutions and two dense layers',
  { hidden: whole(1, 65_536, 80) },
  digits,
  (writer, { hidden }, task) => {
    const { x, channels, height, width } = pictureOf(writer, 'cnn', task, 16)
    // ReLU comes after the pooling. The result is the same, but ReLU then processes only a quarter of the
    // numbers.
    const layer = (name: string, input: string, inputs: number, outputs: number) => {
      const window = { kernel_shape: { ints: [2, 2] }, strides: { ints: [2, 2] } }
      const filtered = writer.conv(name, input, { inputs, outputs, size: 5 })
      return writer.relu(writer.node('MaxPool', [filtered], window))
    }
    const after = (size: number) => Math.floor((size - 4) / 2)
    const features = layer('conv2', layer('conv1', x, channels, 20), 20, 50)
    const count = 50 * after(after(height)) * after(after(width))
    const middle = writer.relu(writer.linear('dense1', writer.node('Flatten', [features]), count, hidden))
    return writer.linear('dense2', middle, hidden, task.outputs)
  },
)

/**
 * A residual network (He et al., "Deep residual learning for image recognition", 2016).
 *
 * It uses group normalisation (Wu and He, 2018), which normalises each sample separately. Batch normalisation would use
 * the mean and variance of the whole batch. Those statistics differ between members with different data, so the honest
 * gradients would be further apart.
 */
export const resnet = builtIn(
  'larger images, such as photographs: a residual network with group normalisation',
  { width: whole(1, 1024, 16), blocks: whole(1, 16, 1), stages: whole(1, 5, 3) },
  { inputs: [{ name: 'image', type: 'float32', shape: [3, 32, 32] }], outputs: 10 },
  (writer, { width, blocks, stages }, task) => {
    const { x, channels } = pictureOf(writer, 'resnet', task, 2 ** stages)
    const normalised = (
      name: string,
      input: string,
      inputs: number,
      outputs: number,
      size: number,
      stride = 1,
    ) => {
      const padding = (size - 1) / 2
      const filtered = writer.conv(`${name}.conv`, input, { inputs, outputs, size, stride, padding }, false)
      return writer.groupNorm(`${name}.norm`, filtered, outputs)
    }
    let features = writer.relu(normalised('stem', x, channels, width, 3))
    let inputs = width
    for (let stage = 0; stage < stages; stage++)
      for (let block = 0; block < blocks; block++) {
        const name = `stage${stage + 1}.block${block + 1}`
        const outputs = width * 2 ** stage
        const stride = stage > 0 && block === 0 ? 2 : 1
        const first = writer.relu(normalised(`${name}.first`, features, inputs, outputs, 3, stride))
        const second = normalised(`${name}.second`, first, outputs, outputs, 3)
        const isSame = inputs === outputs && stride === 1
        const shortcut = isSame
          ? features
          : normalised(`${name}.shortcut`, features, inputs, outputs, 1, stride)
        features = writer.relu(writer.add(second, shortcut))
        inputs = outputs
      }
    const means = writer.node('Flatten', [writer.node('GlobalAveragePool', [features])])
    return writer.linear('head', means, inputs, task.outputs)
  },
)
