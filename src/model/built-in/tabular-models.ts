/** Built-in models for rows of numbers and categories. */
import { elementsPerSample } from '../../data/samples.ts'
import { whole } from '../../util/parameter.ts'
import { builtIn, flattenInput, refuseData } from './define-model.ts'
import { writeRamps } from './ramps.ts'

/** A network with one hidden layer. For MNIST, the layer sizes are 784, 100 and 10. */
export const mlp = builtIn(
  'a simple baseline for numeric data: one hidden layer',
  { hidden: whole(1, 65_536, 100) },
  { inputs: [{ name: 'image', type: 'float32', shape: [1, 28, 28] }], outputs: 10 },
  (writer, { hidden }, task) => {
    const { x, size } = flattenInput(writer, 'mlp', task)
    return writer.linear(
      'dense2',
      writer.relu(writer.linear('dense1', x, size, hidden)),
      hidden,
      task.outputs,
    )
  },
)

export const table = builtIn(
  'tables: numbers, their ramps if there are at most rampsUpTo numeric columns, an embedding for each category, and dense layers',
  {
    hidden: whole(1, 65_536, 64),
    layers: whole(0, 16, 2),
    embedding: whole(1, 1024, 8),
    ramps: whole(0, 64, 0),
    rampsUpTo: whole(1, 1_000_000, 1_000_000),
  },
  {
    inputs: [
      { name: 'numbers', type: 'float32', shape: [10] },
      { name: 'categories', type: 'int32', shape: [3], cardinalities: [5, 20, 100] },
    ],
    outputs: 2,
  },
  (writer, { hidden, layers, embedding, ramps, rampsUpTo }, task) => {
    if (task.inputs.length === 0) refuseData('table', 'columns of numbers or categories', task)
    const parts = task.inputs.flatMap((input) => {
      const x = writer.input(input)
      const count = elementsPerSample(input)
      if (!input.cardinalities) {
        const numbers = { x: writer.node('Flatten', [x]), size: count }
        if (ramps === 0 || count > rampsUpTo) return numbers
        // The numbers themselves stay, because the ramps are flat far from the mean.
        return [numbers, { x: writeRamps(writer, x, count, ramps), size: count * ramps }]
      }
      // All columns share one embedding table. It contains the vectors of the first column, then those of the
      // second column, and so on.
      const cardinalities = Array.from(
        { length: count },
        (_, column) => input.cardinalities?.[column] ?? input.cardinalities?.[0] ?? 1,
      )
      const starts = cardinalities.map((_, column) =>
        cardinalities.slice(0, column).reduce((a, b) => a + b, 0),
      )
      const rows = cardinalities.reduce((a, b) => a + b, 0)
      const places = writer.add(writer.node('Cast', [x], { to: { int: 7 } }), writer.integers(...starts))
      const vectors = writer.node('Gather', [
        writer.table(`${input.name}.embedding`, rows, embedding),
        places,
      ])
      return { x: writer.node('Flatten', [vectors]), size: count * embedding }
    })
    const all = parts.map(({ x }) => x)
    let x = all.length === 1 ? (all[0] ?? '') : writer.node('Concat', all, { axis: { int: 1 } })
    let size = parts.reduce((sum, part) => sum + part.size, 0)
    for (let layer = 1; layer <= layers; layer++) {
      x = writer.relu(writer.linear(`dense${layer}`, x, size, hidden))
      size = hidden
    }
    return writer.linear('head', x, size, task.outputs)
  },
)
