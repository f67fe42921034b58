/** A convolution of one wide image has the same result as convolutions of all images. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { widenConvolutions } from '../../../../src/model/engines/wide-convolutions.ts'
import { Builder } from '../../../../src/model/graph/builder.ts'
import { type Graph, sizeOf, type Tensor } from '../../../../src/model/graph/graph.ts'
import type { Value } from '../../../../src/model/graph/shapes.ts'
import type { Window } from '../../../../src/model/graph/window.ts'

const window: Window = {
  kernel: [3, 2],
  strides: [1, 1],
  dilations: [1, 1],
  before: [1, 0],
  after: [0, 2],
  ceil: false,
}
const images = [4, 3, 6, 5]

type Build = (b: Builder, x: Value, filter: Value, bias: Value) => Value

function graphOf(x: readonly number[], filter: readonly number[], build: Build): Graph {
  const b = new Builder()
  const y = build(
    b,
    b.input('x', 'float32', x),
    b.input('filter', 'float32', filter),
    b.input('bias', 'float32', filter.slice(0, 1)),
  )
  return b.toGraph(new Map([['y', y]]))
}

/** Returns small whole numbers, because their sums are exact in any order. */
function feedsOf(graph: Graph): Map<string, Tensor> {
  return new Map(
    graph.inputs.map(({ name, shape = [] }, index) => {
      const sizes = shape.map(Number)
      const data = Float32Array.from({ length: sizeOf(sizes) }, (_, i) => ((i * (index + 5)) % 13) - 6)
      return [name, { type: 'float32', shape: sizes, data }]
    }),
  )
}

/** Compares the CPU engine, which widens convolutions, with the WebAssembly engine, which does not. */
async function assertSameResult(graph: Graph): Promise<void> {
  const results = []
  for (const device of ['wasm', 'cpu'] as const) {
    const program = await onnxruntimeEngine({ device }).compile(graph)
    results.push((await program.run(feedsOf(graph))).get('y'))
    await program.close()
  }
  assert.deepEqual(results[1], results[0])
}

const isWidened = (graph: Graph) =>
  widenConvolutions(graph).nodes.some(({ operation }) => operation === 'Reshape')

const changes: Readonly<Record<string, Partial<Window>>> = {
  'uneven padding': {},
  dilation: { dilations: [2, 2] },
  'a stride along the height': { strides: [2, 1] },
}

for (const [name, change] of Object.entries(changes))
  test(`both directions of a convolution are widened with ${name}`, async () => {
    const whole = { ...window, ...change }
    const forward = graphOf(images, [7, 3, 3, 2], (b, x, filter, bias) => b.conv(x, filter, whole, 1, bias))
    const backward = graphOf(images, [3, 7, 3, 2], (b, x, filter) => b.convTranspose(x, filter, whole))
    for (const graph of [forward, backward]) {
      assert.ok(isWidened(graph))
      await assertSameResult(graph)
    }
  })

test('transposes around a convolution are joined with its own', async () => {
  const graph = graphOf([3, 4, 6, 5], [7, 3, 3, 2], (b, x, filter) =>
    b.transpose(b.conv(b.transpose(x, [1, 0, 2, 3]), filter, window), [1, 0, 2, 3]),
  )
  const transposes = widenConvolutions(graph).nodes.filter(({ operation }) => operation === 'Transpose')
  assert.equal(transposes.length, 2)
  await assertSameResult(graph)
})

test('other convolutions stay as they are', async () => {
  const conv = (x: readonly number[], change: Partial<Window> = {}, group = 1) =>
    graphOf(x, [6, 3 / group, 3, 2], (b, image, filter) =>
      b.conv(image, filter, { ...window, ...change }, group),
    )
  assert.ok(isWidened(conv(images)))
  assert.ok(!isWidened(conv(images, { strides: [1, 2] })))
  assert.ok(!isWidened(conv(images, {}, 3)))
  assert.ok(!isWidened(conv([1, 3, 6, 5])))
  assert.ok(!isWidened(conv([4, 3, 60, 50])))
})
