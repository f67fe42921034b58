/**
 * A model as plain data: a list of operations between named values, as ONNX defines it
 * (https://onnx.ai/onnx/repo-docs/IR.html).
 *
 * ```
 * inputs, initializers -> node -> value -> node -> ... -> outputs
 * ```
 *
 * Nodes are in the order in which they run. Each value has a name, and comes from exactly one node, input or
 * initializer. This file does not depend on a runtime. `write.ts` turns a graph into ONNX bytes, and `read.ts` turns
 * them back.
 */

/**
 * Element types, each with its number in ONNX and its array type. The arrays of float16 and bfloat16 contain
 * raw bits.
 */
export const elementTypes = {
  float32: { code: 1, array: Float32Array },
  uint8: { code: 2, array: Uint8Array },
  int32: { code: 6, array: Int32Array },
  int64: { code: 7, array: BigInt64Array },
  bool: { code: 9, array: Uint8Array },
  float16: { code: 10, array: Uint16Array },
  float64: { code: 11, array: Float64Array },
  bfloat16: { code: 16, array: Uint16Array },
} as const

export type ElementType = keyof typeof elementTypes

interface ElementArrays {
  float32: Float32Array
  uint8: Uint8Array
  int32: Int32Array
  int64: BigInt64Array
  bool: Uint8Array
  float16: Uint16Array
  float64: Float64Array
  bfloat16: Uint16Array
}

/** Numbers in row-major order. The length of `data` is the product of `shape`; a scalar has the shape `[]`. */
export type Tensor = {
  readonly [T in ElementType]: {
    readonly type: T
    readonly shape: readonly number[]
    readonly data: ElementArrays[T]
  }
}[ElementType]

export type Attribute =
  | { readonly int: number }
  | { readonly float: number }
  | { readonly string: string }
  | { readonly ints: readonly number[] }
  | { readonly floats: readonly number[] }
  | { readonly strings: readonly string[] }
  | { readonly tensor: Tensor }
  /** The body of a loop. Only engines write this kind; a model file with it is refused. */
  | { readonly graph: Graph }

export type Attributes = Readonly<Record<string, Attribute>>

/** Anything with attributes: a node, or an operation that has not been written as a node yet. */
export interface Attributed {
  readonly attributes: Attributes
}

/** One operation. All operations are standard operations of ONNX. */
export interface Node extends Attributed {
  /** ONNX's name of the operation, such as `MatMul`. */
  readonly operation: string
  /**
   * The layer of the exported model that the node belongs to, such as `blocks.0.attn`. Error messages name the layer.
   */
  readonly layer: string
  /** Names of the input values. An empty name stands for an optional input that was left out. */
  readonly inputs: readonly string[]
  /** Names of the output values. An empty name stands for an output that no node uses. */
  readonly outputs: readonly string[]
}

/**
 * The name, type and shape of an input or output. A string in the shape, such as `batch`, stands for a variable
 * size.
 */
export interface Signature {
  readonly name: string
  readonly type?: ElementType
  readonly shape?: readonly (number | string)[]
}

export interface Graph {
  /** The version of ONNX's set of operations. */
  readonly opset: number
  readonly nodes: readonly Node[]
  /** Weights and constants by name, in the order of the model file. */
  readonly initializers: ReadonlyMap<string, Tensor>
  /** The values that the caller passes each time the graph runs. Stored weights and constants are not listed. */
  readonly inputs: readonly Signature[]
  readonly outputs: readonly Signature[]
  /** Metadata that medoid stores in the model file, such as the format of the samples. */
  readonly notes?: ReadonlyMap<string, string>
  /** The role of each initializer whose role is known. `parameters.ts` guesses the others. */
  readonly roles?: ReadonlyMap<string, Role>
  /** What the exporter recorded about the module. It is never written, so files of medoid have none. */
  readonly record?: ExportRecord
}

/** Only a parameter is trained. A buffer is part of PyTorch's `state_dict`, and a constant is not. */
export const allRoles = ['parameter', 'buffer', 'constant'] as const
export type Role = (typeof allRoles)[number]

export interface ExportRecord {
  /** All tensors of the PyTorch module by name, also those that the file lacks. */
  readonly tensors: ReadonlyMap<string, Role>
  /** The PyTorch call that a node comes from, by the name of the node's first output. */
  readonly calls: ReadonlyMap<string, Call>
  /** For an initializer that the exporter computed in advance, the names of all values that it computed it from. */
  readonly foldedFrom: ReadonlyMap<string, readonly string[]>
}

export interface Call {
  /** The name of PyTorch's operator, such as `layer_norm`. */
  readonly operator: string
  /** For each argument, its name if it is a tensor of the module. */
  readonly tensors: readonly (string | undefined)[]
  /** All tensors among the arguments, also in lists: a tensor of the module by its name, any other as `%name`. */
  readonly mentions: readonly string[]
}

/** Number of elements of a tensor of this shape. */
export const sizeOf = (shape: readonly number[]): number => shape.reduce((product, size) => product * size, 1)

/** Returns the integer attribute `name` of a node, or `otherwise` if the node does not have this attribute. */
export function intOf({ attributes }: Attributed, name: string, otherwise: number): number {
  const attribute = attributes[name]
  return attribute !== undefined && 'int' in attribute ? attribute.int : otherwise
}

/**
 * Returns the floating-point attribute `name` of a node, or `otherwise` if the node does not have this
 * attribute.
 */
export function floatOf({ attributes }: Attributed, name: string, otherwise: number): number {
  const attribute = attributes[name]
  return attribute !== undefined && 'float' in attribute ? attribute.float : otherwise
}

/** Returns the text attribute `name` of a node, or `otherwise` if the node does not have this attribute. */
export function stringOf({ attributes }: Attributed, name: string, otherwise: string): string {
  const attribute = attributes[name]
  return attribute !== undefined && 'string' in attribute ? attribute.string : otherwise
}

/**
 * Returns the attribute `name` of a node, a list of integers. Returns undefined if the node does not have this
 * attribute.
 */
export function intsOf({ attributes }: Attributed, name: string): readonly number[] | undefined {
  const attribute = attributes[name]
  return attribute !== undefined && 'ints' in attribute ? attribute.ints : undefined
}
