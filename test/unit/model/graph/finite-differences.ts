/** Compares gradients with finite differences of the loss. */
import assert from 'node:assert/strict'
import type { NamedTensors } from '../../../../src/model/engines/engine.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { axesOf, Builder } from '../../../../src/model/graph/builder.ts'
import { differentiate } from '../../../../src/model/graph/differentiate.ts'
import { sizeOf, type Tensor } from '../../../../src/model/graph/graph.ts'
import type { Value } from '../../../../src/model/graph/shapes.ts'

const engine = onnxruntimeEngine()

/** Pseudo-random numbers between -1 and 1, the same in each run. */
export const noise = (length: number, seed: number): Float32Array =>
  Float32Array.from({ length }, (_, i) => {
    const x = Math.sin((i + 1) * 12.9898 + seed * 78.233) * 43758.5453
    return 2 * (x - Math.floor(x)) - 1
  })

/** Builds a graph with parameters of these shapes, and returns its output. */
export type Model = (b: Builder, ...parameters: Value[]) => Value

/**
 * Moves all parameters in one random direction, and compares the change of the loss with the gradient. The loss is
 * the sum of the outputs with a different weight for each. Also compares the shapes with those that the engine
 * computes.
 *
 * @param start the parameters; by default random numbers
 */
export async function checkGradient(
  model: Model,
  shapes: readonly (readonly number[])[],
  start = shapes.map((shape, index) => noise(sizeOf(shape), index)),
): Promise<void> {
  const b = new Builder()
  const parameters = shapes.map((shape, index) => b.input(`w${index}`, 'float32', shape, true))
  const y = model(b, ...parameters)
  const forward = b.steps.flatMap(({ operation, outputs }) => (operation === '' ? [] : outputs))
  const weights = b.constant({ type: 'float32', shape: y.shape, data: noise(sizeOf(y.shape), 99) })
  const loss = b.sum(b.mul(y, weights), axesOf(y.shape.length), false)
  const slopes = differentiate(b, loss, parameters)
  const outputs = new Map<string, Value>([
    ['loss', loss],
    ...slopes.map((slope, i) => [`slope${i}`, slope] as const),
  ])
  for (const value of forward) outputs.set(`value ${value.name}`, value)
  const program = await engine.compile(b.toGraph(outputs), { once: true })

  const run = (step: number): Promise<NamedTensors> => {
    const feeds = shapes.map((shape, index): [string, Tensor] => {
      const direction = noise(sizeOf(shape), index + 50)
      const data = Float32Array.from(start[index] ?? [], (x, i) => x + step * (direction[i] ?? 0))
      return [`w${index}`, { type: 'float32', shape, data }]
    })
    return program.run(new Map(feeds))
  }
  const here = await run(0)
  for (const [name, { shape }] of outputs) assert.deepEqual([name, here.get(name)?.shape], [name, shape])
  const along = shapes.map((shape, index) => {
    const direction = noise(sizeOf(shape), index + 50)
    const slope = here.get(`slope${index}`)?.data as Float32Array
    return slope.reduce((sum, x, i) => sum + x * (direction[i] ?? 0), 0)
  })
  const expected = along.reduce((sum, x) => sum + x, 0)
  const lossAt = async (step: number) => Number((await run(step)).get('loss')?.data[0])
  const step = 2 ** -7
  const found = ((await lossAt(step)) - (await lossAt(-step))) / (2 * step)
  await program.close()
  const scale = Math.max(0.1, Math.abs(expected), ...along.map(Math.abs))
  assert.ok(Math.abs(found - expected) <= 0.01 * scale, `slope ${expected}, but the loss moves by ${found}`)
}
