/**
 * Builds the graph that clips the gradients of many records and adds them up, from the training graph for one record.
 *
 * | name in the graph | value |
 * |---|---|
 * | `input/NAME`, `target` | as in the training graph, with a new first axis for the records |
 * | `weights` | for each record, 1 if it counts and 0 if it only fills the chunk |
 * | `clip` | C, the greatest length of a record's gradient |
 * | `lengths` | the length of each record's gradient g |
 * | `gradient/NAME` | the sum of weight g / max(C, length) over the records |
 *
 * The gradients of single records are not formed for a dense layer and for an embedding, where they would cost more
 * than the rest of the step. Those of other layers are. Their length could also be had from Gram matrices, but a model
 * can make the terms of that sum cancel, so that rounding hides a long gradient.
 */
import { Builder } from '../builder.ts'
import { floatOf, type Graph, intOf, type Node, sizeOf, stringOf } from '../graph.ts'
import { notNegative } from '../layers/indexing.ts'
import type { Value } from '../shapes.ts'
import { joined, type Lifted, ownShape, stacked, vectorise } from './vectorise.ts'

export interface ClippingGraph extends Graph {
  /** The number of elements in all values that have the axis of records. */
  readonly elements: number
}

/** The gradient of one parameter tensor, for all records. */
interface RecordGradients {
  /** The squared length for each record. */
  readonly squares: Value
  /** Returns the sum over the records, each multiplied by its factor. */
  sum(factors: Value): Value
}

interface Context {
  readonly b: Builder
  readonly records: number
  readonly values: ReadonlyMap<string, Lifted>
  /** The node that computes each value of the graph for one record. */
  readonly sources: ReadonlyMap<string, Node>
}

/** Added to each factor of a squared length, so that a square that underflows cannot hide a long gradient. */
const underflow = 1e-30

export const isRecordInput = (name: string): boolean => name === 'target' || name.startsWith('input/')

/**
 * Returns the graph for chunks of `records` records; undefined if the model has an operation that cannot be vectorised.
 *
 * @param single the training graph for a batch of one
 */
export function clippingGraph(single: Graph, records: number): ClippingGraph | undefined {
  const b = new Builder({ maxBytes: Number.POSITIVE_INFINITY })
  const values = replay(b, single, records)
  if (values === undefined) return undefined
  const sources = new Map(single.nodes.flatMap((node) => node.outputs.map((name) => [name, node] as const)))
  const context = { b, records, values, sources }
  const gradients = single.outputs
    .filter(({ name }) => name.startsWith('gradient/'))
    .map(({ name }) => [name, gradientsOf(context, name)] as const)
  const lengths = b.sqrt(gradients.map(([, { squares }]) => squares).reduce((sum, part) => b.add(sum, part)))
  const factors = b.div(
    b.input('weights', 'float32', [records]),
    b.max(lengths, b.input('clip', 'float32', [])),
  )
  const sums = gradients.map(([name, { sum }]) => [name, sum(factors)] as const)
  const graph = b.toGraph(new Map([['lengths', lengths], ...sums]))
  const used = new Set(graph.nodes.flatMap(({ outputs }) => outputs))
  const held = [...values.values()].filter(({ value, isStacked }) => isStacked && used.has(value.name))
  return { ...graph, elements: held.reduce((sum, { value }) => sum + sizeOf(value.shape), 0) }
}

/** Adds all operations of `single` for all records, and returns its values by name. */
function replay(b: Builder, single: Graph, records: number): Map<string, Lifted> | undefined {
  const values = new Map<string, Lifted>()
  for (const { name, type = 'float32', shape = [] } of single.inputs) {
    const isStacked = isRecordInput(name)
    const sizes = [...(isStacked ? [records] : []), ...shape.map(Number)]
    values.set(name, { value: b.input(name, type, sizes), isStacked })
  }
  for (const [name, tensor] of single.initializers)
    values.set(name, { value: b.constant(tensor), isStacked: false })
  for (const node of single.nodes) {
    b.layer = node.layer
    const inputs = node.inputs.map((name) => values.get(name))
    const outputs = vectorise(b, records, { ...node, outputCount: node.outputs.length }, inputs)
    if (outputs === undefined) return undefined
    for (const [index, name] of node.outputs.entries())
      if (name !== '' && outputs[index] !== undefined) values.set(name, outputs[index])
  }
  b.layer = ''
  return values
}

function gradientsOf(context: Context, name: string): RecordGradients {
  const { b, records, values, sources } = context
  const node = sources.get(name)
  const [first = '', ...others] = node?.inputs ?? []
  if (node !== undefined && /^(?:Identity|Reshape|Transpose)$/.test(node.operation)) {
    const { squares, sum } = gradientsOf(context, first)
    const shared = others.map((input) => values.get(input)?.value)
    return { squares, sum: (factors) => b.one(node.operation, [sum(factors), ...shared], node.attributes) }
  }
  const special = node && (outerProduct(context, node) ?? embeddingRows(context, node))
  if (special) return special
  const all = stacked(b, records, values.get(name) as Lifted)
  const rows = b.reshape(all, [records, sizeOf(all.shape.slice(1))])
  return {
    squares: squaresOf(b, rows),
    sum: (factors) => b.reshape(b.gemm(b.reshape(factors, [1, records]), rows), all.shape.slice(1)),
  }
}

/** Returns the sum of the squares in each row of a matrix. */
const squaresOf = (b: Builder, rows: Value) =>
  b.one('ReduceSumSquare', [rows, b.numbers('int64', [1])], { keepdims: { int: 0 } })

/** A dense layer on one row has the gradient uᵀ v, whose length is |u| |v|. */
function outerProduct({ b, records, values }: Context, node: Node): RecordGradients | undefined {
  const [u, v, addend] = node.inputs.map((name) => values.get(name))
  const isProduct =
    node.operation === 'Gemm' && intOf(node, 'transA', 0) === 1 && intOf(node, 'transB', 0) === 0
  if (!isProduct || !u || !v || addend || ownShape(u)[0] !== 1 || floatOf(node, 'alpha', 1) !== 1)
    return undefined
  const [left, right] = [joined(b, stacked(b, records, u)), joined(b, stacked(b, records, v))]
  const safeSquares = (rows: Value) => b.add(squaresOf(b, rows), underflow)
  return {
    squares: b.mul(safeSquares(left), safeSquares(right)),
    sum(factors) {
      const scaled = (rows: Value) => b.mul(rows, b.reshape(factors, [records, 1]))
      return sizeOf(left.shape) < sizeOf(right.shape)
        ? b.gemm(scaled(left), right, { transA: true })
        : b.gemm(left, scaled(right), { transA: true })
    },
  }
}

/**
 * An embedding's gradient is 0 outside the rows that the record looks up. A row that it looks up several times gets the
 * sum of these gradients, which is placed at the first of them.
 */
function embeddingRows({ b, records, values, sources }: Context, node: Node): RecordGradients | undefined {
  const [table, tuples, updates] = node.inputs.map((name) => values.get(name))
  const isSum = node.operation === 'ScatterND' && stringOf(node, 'reduction', 'none') === 'add'
  if (!isSum || !table || !tuples || !updates) return undefined
  const source = sources.get(node.inputs[0] ?? '')
  const filling = source?.operation === 'Expand' ? values.get(source.inputs[0] ?? '') : table
  const [count = 0, depth, ...more] = ownShape(tuples)
  const { shape } = table.value
  const isZero = filling?.value.numbers?.every((number) => number === 0)
  if (!isZero || depth !== 1 || more.length > 0 || count ** 2 > sizeOf(shape)) return undefined

  const width = sizeOf(shape.slice(1))
  const indices = notNegative(b, stacked(b, records, tuples), shape[0] ?? 0)
  const isSame = b.cast(b.equal(indices, b.reshape(indices, [records, 1, count])), 'float32')
  const firstPlaces = b.one('ArgMax', [isSame], { axis: { int: 2 } })
  const goesTo = b.equal(b.reshape(firstPlaces, [records, 1, count]), b.reshape(b.range(count), [count, 1]))
  const rows = b.matMul(
    b.cast(goesTo, 'float32'),
    b.reshape(stacked(b, records, updates), [records, count, width]),
  )
  return {
    squares: squaresOf(b, b.reshape(rows, [records, count * width])),
    sum(factors) {
      const scaled = b.mul(rows, b.reshape(factors, [records, 1, 1]))
      const all = records * count
      return b.scatterRows(shape, b.reshape(indices, [all]), b.reshape(scaled, [all, ...shape.slice(1)]))
    },
  }
}
