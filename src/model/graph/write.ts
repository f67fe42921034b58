/**
 * Writes a graph as an ONNX file. Unlike PyTorch's exporter, this code embeds no file paths and no Python source lines.
 */
import { bytesOf } from '../../util/typed-array.ts'
import {
  type Attribute,
  elementTypes,
  type Graph,
  type Node,
  type Role,
  type Signature,
  type Tensor,
} from './graph.ts'
import { bytesField, fieldParts, floatField, textField, varintField } from './protobuf.ts'

/** Returns the ONNX file's `ir_version`. Old operator sets get version 8, so that older programs can read the file. */
const fileVersion = (opset: number) => (opset < 18 ? 8 : 9)

/** Byte arrays shorter than this are concatenated before they are written to a file. */
const minLargeBytes = 65_536

/** The name by which a file tells that medoid wrote it. */
export const producer = 'medoid'

/** Prefix for the keys of medoid's notes in the metadata of a file. Other programs have their own keys there. */
export const notePrefix = 'medoid.'

/**
 * Encodes a graph as an ONNX file. Such a file must not exceed 2 GiB. If the weights do not fit, pass them as inputs of
 * the graph.
 */
export const writeGraph = (graph: Graph): Uint8Array => Buffer.concat(graphParts(graph))

/**
 * Encodes a graph as an ONNX file. Returns byte arrays that the caller writes one after another. Large tensors are not
 * copied: their arrays share memory with the graph.
 */
export function graphParts(graph: Graph): Uint8Array[] {
  const { opset, notes } = graph
  const operations = bytesField(8, textField(1, ''), varintField(2, opset))
  return joinSmallParts([
    varintField(1, fileVersion(opset)),
    textField(2, producer),
    operations,
    ...fieldParts(7, writeBody(graph)),
    ...Array.from(notes ?? [], ([key, text]) =>
      bytesField(14, textField(1, `${notePrefix}${key}`), textField(2, text)),
    ),
  ])
}

function writeBody({ nodes, initializers, inputs, outputs, roles }: Graph): Uint8Array[] {
  return [
    ...nodes.map((node, index) => bytesField(1, ...writeNode(node, index))),
    textField(2, 'model'),
    ...[...initializers].flatMap(([name, tensor]) =>
      fieldParts(5, writeTensor(tensor, name, roles?.get(name))),
    ),
    ...inputs.map((input) => bytesField(11, ...writeSignature(input))),
    ...outputs.map((output) => bytesField(12, ...writeSignature(output))),
  ]
}

/** Concatenates neighbouring short byte arrays, so that writing them to a file takes few system calls. */
function joinSmallParts(parts: readonly Uint8Array[]): Uint8Array[] {
  const joined: Uint8Array[] = []
  let small: Uint8Array[] = []
  for (const part of parts) {
    small.push(part)
    if (part.length < minLargeBytes) continue
    joined.push(Buffer.concat(small.slice(0, -1)), part)
    small = []
  }
  return [...joined, Buffer.concat(small)]
}

function writeNode({ operation, layer, inputs, outputs, attributes }: Node, index: number): Uint8Array[] {
  return [
    ...inputs.map((name) => textField(1, name)),
    ...outputs.map((name) => textField(2, name)),
    textField(3, `/${layer === '' ? '' : `${layer.replaceAll('.', '/')}/`}${operation}_${index}`),
    textField(4, operation),
    ...Object.entries(attributes).map(([name, value]) =>
      bytesField(5, textField(1, name), ...writeAttribute(value)),
    ),
  ]
}

function writeAttribute(value: Attribute): Uint8Array[] {
  if ('float' in value) return [floatField(2, value.float), varintField(20, 1)]
  if ('int' in value) return [varintField(3, value.int), varintField(20, 2)]
  if ('string' in value) return [textField(4, value.string), varintField(20, 3)]
  if ('tensor' in value) return [bytesField(5, ...writeTensor(value.tensor)), varintField(20, 4)]
  if ('graph' in value) return [bytesField(6, Buffer.concat(writeBody(value.graph))), varintField(20, 5)]
  if ('floats' in value) return [...value.floats.map((number) => floatField(7, number)), varintField(20, 6)]
  if ('ints' in value) return [...value.ints.map((number) => varintField(8, number)), varintField(20, 7)]
  return [...value.strings.map((text) => textField(9, text)), varintField(20, 8)]
}

function writeTensor({ type, shape, data }: Tensor, name = '', role?: Role): Uint8Array[] {
  return [
    ...shape.map((size) => varintField(1, size)),
    varintField(2, elementTypes[type].code),
    textField(8, name),
    // The field `doc_string`.
    ...(role === undefined ? [] : [textField(12, notePrefix + role)]),
    ...fieldParts(9, [bytesOf(data)]),
  ]
}

function writeSignature({ name, type, shape }: Signature): Uint8Array[] {
  if (type === undefined) return [textField(1, name)]
  const sizes = shape?.map((size) =>
    bytesField(1, typeof size === 'number' ? varintField(1, size) : textField(2, size)),
  )
  const tensor = [
    varintField(1, elementTypes[type].code),
    ...(sizes === undefined ? [] : [bytesField(2, ...sizes)]),
  ]
  return [textField(1, name), bytesField(2, bytesField(1, ...tensor))]
}
