/**
 * Records the operations of a graph, and computes the shape of each value immediately. `builder.ts` adds a
 * method for each operation.
 *
 * A graph with fewer nodes runs faster. So an operation that occurs twice with the same inputs is written once.
 * Values that are already known, such as shapes and arithmetic with shapes, become constants.
 */
import { graphError } from './errors.ts'
import { evaluateOperation } from './evaluate.ts'
import {
  type Attributes,
  type ElementType,
  elementTypes,
  type Graph,
  type Node,
  type Signature,
  sizeOf,
  type Tensor,
} from './graph.ts'
import { outputTypesOf, type TensorType, type Value } from './shapes.ts'

/** A recorded operation, or a group of operations with a custom gradient. */
export interface RecordedOperation {
  readonly operation: string
  readonly layer: string
  readonly attributes: Attributes
  readonly inputs: readonly (Value | undefined)[]
  readonly outputs: readonly Value[]
  /**
   * Computes the gradients of the inputs from the gradients of the outputs. If this function is absent,
   * `differentiate.ts` has the gradient of the operation.
   */
  readonly gradient?: (...outputGradients: (Value | undefined)[]) => readonly (Value | undefined)[]
}

/** The ONNX opset of the recorded graphs. */
const opset = 18
/**
 * The maximum total size of a graph's tensors, in bytes. Without a limit, a single `Expand` operation in an untrusted
 * ONNX file could request terabytes.
 */
const defaultMaxBytes = 2 ** 36
const maxSteps = 200_000
/** Constant folding (computing results while the graph is built) is limited to tensors of this many elements. */
const maxKnownNumbers = 4096

/** Whether the operation needs a name for every output, even unused ones. Without these names ONNX Runtime crashes. */
const needsAllOutputs = (operation: string) => operation === 'Split' || operation === 'TopK'

/** Whether an operation gives a different result each time. */
const isRandom = (operation: string) => /^(?:Dropout|Random|Bernoulli)/.test(operation)
/** Whether arrays of this type hold raw bits, with which JavaScript cannot compute. */
const isRaw = (type: ElementType) => type === 'float16' || type === 'bfloat16'
const isFloat = (type: ElementType) => /float/.test(type)

/**
 * Exporters write the largest int64 for "to the end of the axis". As a number it is rounded up to 2^63, which would
 * wrap around to the smallest int64.
 */
const toInt64 = (number: number) => (number >= 2 ** 63 ? 2n ** 63n - 1n : BigInt(number))

export class Recorder {
  /** The recorded operations, in the order in which they run. */
  readonly steps: RecordedOperation[] = []
  /** The layer that new operations belong to. Error messages name the layer. */
  layer = ''
  readonly #maxBytes: number
  readonly #inputs: Signature[] = []
  readonly #constants = new Map<string, Tensor>()
  /** A cache of the recorded constants and operation outputs, so that duplicates are recorded only once. */
  readonly #known = new Map<string, readonly Value[]>()
  #names = 0
  #bytes = 0

  constructor({ maxBytes = defaultMaxBytes }: { readonly maxBytes?: number } = {}) {
    this.#maxBytes = maxBytes
  }

  /** The total size of the graph's tensors in bytes: an upper bound on the memory for running the graph once. */
  get bytes(): number {
    return this.#bytes
  }

  /** Adds an input of the graph. `name` must differ from the generated names `v1`, `v2`, and so on. */
  input(name: string, type: ElementType, shape: readonly number[], trained = false): Value {
    this.#count(name, { type, shape })
    this.#inputs.push({ name, type, shape })
    return { name, type, shape, trained }
  }

  constant(tensor: Tensor): Value {
    const { type, shape, data } = tensor
    const few = data.length <= maxKnownNumbers
    const numbers = few && !isRaw(type) ? Array.from(data as ArrayLike<number | bigint>, Number) : undefined
    const make = (): Value[] => {
      const name = this.#newName()
      this.#constants.set(name, tensor)
      return [{ name, type, shape, trained: false, ...(numbers === undefined ? {} : { numbers }) }]
    }
    if (numbers === undefined) return requireFirst(make())
    return requireFirst(
      this.#once(
        `${type}[${shape}]${numbers.map((number) => (Object.is(number, -0) ? '-0' : number))}`,
        make,
      ),
    )
  }

  /** Returns a constant with the given numbers. Without `shape`, the constant is a vector. */
  numbers(type: ElementType, numbers: readonly number[], shape: readonly number[] = [numbers.length]): Value {
    if (isRaw(type))
      return this.one('Cast', [this.numbers('float32', numbers, shape)], {
        to: { int: elementTypes[type].code },
      })
    const broken = type === 'int64' ? numbers.find((number) => !Number.isInteger(number)) : undefined
    if (broken !== undefined) throw graphError({ code: 'MODEL_ONNX_DAMAGED', reason: `a size of ${broken}` })
    const data =
      type === 'int64'
        ? BigInt64Array.from(numbers, toInt64)
        : elementTypes[type].array.from(numbers as never)
    return this.constant({ type, shape, data } as unknown as Tensor)
  }

  /** Adds an operation to the graph, and returns its outputs. */
  record(
    operation: string,
    inputs: readonly (Value | undefined)[],
    attributes: Attributes = {},
    outputCount = 1,
  ): readonly Value[] {
    const key = isRandom(operation) ? `${this.#names}` : keyOf(operation, inputs, attributes, outputCount)
    return this.#once(key, () => {
      const call = { operation, layer: this.layer, attributes, inputs, outputCount }
      const kinds = outputTypesOf(call)
      const few = kinds.every(({ type, shape }) => !isRaw(type) && sizeOf(shape) <= maxKnownNumbers)
      const numbers = few && evaluateOperation(call, kinds)
      if (numbers)
        return kinds.map(({ type, shape }, index) => this.numbers(type, numbers[index] ?? [], shape))
      const trained = inputs.some((input) => input?.trained)
      const outputs = kinds.map((one) => ({
        ...one,
        name: this.#newName(),
        trained: trained && isFloat(one.type),
      }))
      for (const output of outputs) this.#count(operation, output)
      this.#push({ operation, layer: this.layer, attributes, inputs, outputs })
      return outputs
    })
  }

  /** Records an operation that has one output, and returns that output. */
  one(operation: string, inputs: readonly (Value | undefined)[], attributes: Attributes = {}): Value {
    return requireFirst(this.record(operation, inputs, attributes))
  }

  /**
   * Records a group of operations with a custom gradient.
   *
   * @param forward computes the outputs from the inputs
   * @param gradient computes the gradients of the inputs from the gradients of the outputs
   */
  withGradient(
    inputs: readonly Value[],
    forward: (...inputs: Value[]) => readonly Value[],
    gradient: NonNullable<RecordedOperation['gradient']>,
  ): readonly Value[] {
    const made = forward(...inputs.map((input) => ({ ...input, trained: false })))
    const trained = inputs.some((input) => input.trained)
    const outputs = made.map((output) => ({ ...output, trained }))
    this.#push({ operation: '', layer: this.layer, attributes: {}, inputs, outputs, gradient })
    return outputs
  }

  /** Returns the graph that computes `outputs`. Operations that do not contribute to `outputs` are left out. */
  toGraph(outputs: ReadonlyMap<string, Value>): Graph {
    const names = new Map<string, string>()
    const copies: Node[] = []
    const made = new Set(
      this.steps.flatMap((step) => (step.operation === '' ? [] : step.outputs.map(({ name }) => name))),
    )
    for (const [name, value] of outputs)
      if (made.has(value.name) && !names.has(value.name)) names.set(value.name, name)
      else
        copies.push({
          operation: 'Identity',
          layer: '',
          inputs: [value.name],
          outputs: [name],
          attributes: {},
        })
    const needed = new Set(Array.from(outputs.values(), ({ name }) => name))
    const nodes: Node[] = []
    for (const { operation, layer, attributes, inputs, outputs: results } of this.steps.toReversed()) {
      if (operation === '' || !results.some(({ name }) => needed.has(name))) continue
      for (const input of inputs) if (input !== undefined) needed.add(input.name)
      nodes.push({
        operation,
        layer,
        attributes,
        inputs: inputs.map((input) => input?.name ?? ''),
        outputs: results.map(({ name }) => (needed.has(name) || needsAllOutputs(operation) ? name : '')),
      })
    }
    const rename = (name: string) => names.get(name) ?? name
    return {
      opset,
      nodes: [...nodes.reverse(), ...copies].map((node) => ({
        ...node,
        inputs: node.inputs.map(rename),
        outputs: node.outputs.map(rename),
      })),
      initializers: new Map([...this.#constants].filter(([name]) => needed.has(name))),
      inputs: this.#inputs,
      outputs: Array.from(outputs, ([name, { type, shape }]) => ({ name, type, shape })),
    }
  }

  #newName(): string {
    this.#names++
    return `v${this.#names}`
  }

  #push(step: RecordedOperation): void {
    if (this.steps.length >= maxSteps)
      throw graphError({
        code: 'MODEL_ONNX_TOO_LARGE',
        what: 'more operations',
        value: maxSteps,
        limit: maxSteps,
      })
    this.steps.push(step)
  }

  #once(key: string, make: () => readonly Value[]): readonly Value[] {
    const known = this.#known.get(key) ?? make()
    this.#known.set(key, known)
    return known
  }

  #count(what: string, { type, shape }: TensorType): void {
    this.#bytes += sizeOf(shape) * elementTypes[type].array.BYTES_PER_ELEMENT
    if (!(this.#bytes <= this.#maxBytes))
      throw graphError({
        code: 'MODEL_ONNX_TOO_LARGE',
        what: `intermediate values up to ${what} in layer ${this.layer}, in bytes,`,
        value: this.#bytes,
        limit: this.#maxBytes,
      })
  }
}

/**
 * Returns the cache key of an operation. Operations with equal keys are recorded only once, and share their outputs.
 *
 * An output needs a gradient (`trained`) only if an input does. So the key includes each input's `trained` flag.
 * Otherwise an operation could get a cached output with the wrong flag.
 */
function keyOf(
  operation: string,
  inputs: readonly (Value | undefined)[],
  attributes: Attributes,
  outputCount: number,
): string {
  const names = inputs.map((input) => (input === undefined ? '' : `${input.name}${input.trained ? '*' : ''}`))
  return JSON.stringify([operation, outputCount, names, attributes], (_, part) =>
    typeof part === 'bigint' ? `${part}` : part,
  )
}

/** Returns the first item of a list. The list must not be empty. */
export function requireFirst<Item>([item]: readonly Item[]): Item {
  if (item === undefined) throw new RangeError('an operation without outputs')
  return item
}
