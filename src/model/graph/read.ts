/**
 * Reads an ONNX file (https://github.com/onnx/onnx/blob/main/onnx/onnx.proto) into a graph.
 *
 * The file may come from a stranger. Every size is compared with the available bytes before memory is
 * allocated. Parts of ONNX that training does not need are refused: nested graphs, functions, operations
 * outside ONNX's standard, sparse tensors. Documentation, source lines and paths that exporters write into a
 * file are dropped. The metadata entries that medoid itself wrote are kept, and so is the exporter's record of the module.
 */

import { graphError } from './errors.ts'
import { metadataOf, readExportRecord } from './export-record.ts'
import {
  type Attribute,
  type Attributes,
  allRoles,
  type ElementType,
  elementTypes,
  type Graph,
  type Node,
  type Signature,
  type Tensor,
} from './graph.ts'
import { withoutNameClashes } from './name-clashes.ts'
import { Message, throwDamaged } from './protobuf.ts'
import { stridedIndices } from './strided-loop.ts'
import { notePrefix, producer } from './write.ts'

/** Where to find a tensor that is stored in a separate file (ONNX external data). */
export interface ExternalPiece {
  readonly file: string
  readonly offset: number
  readonly bytes: number
}

export type ReadExternal = (piece: ExternalPiece) => Uint8Array

export const maxNodes = 100_000
const maxNameLength = 1024
const maxAxes = 16

/**
 * Reads the graph in an ONNX file. Checks that each value is produced exactly once, and before a node uses it.
 *
 * @param bytes the file. Large tensors reuse and overwrite this memory, so do not use `bytes` afterwards
 * @param readExternal reads weights from another file; without it, a model with such weights is refused
 * @throws MODEL_ONNX_DAMAGED, MODEL_ONNX_TOO_LARGE, MODEL_ONNX_UNSUPPORTED, MODEL_FOREIGN_OPERATION,
 *   MODEL_WEIGHTS_MISSING
 */
export function readGraph(bytes: Uint8Array, readExternal: ReadExternal = refuseExternal): Graph {
  const model = new Message(bytes)
  if (!model.has(7)) return throwDamaged('it contains no graph')
  if (model.has(25)) return unsupported('functions of its own')
  const graph = model.message(7)
  if (graph.has(15)) return unsupported('sparse tensors')
  if (graph.all(1).length > maxNodes)
    throw graphError({
      code: 'MODEL_ONNX_TOO_LARGE',
      what: 'a number of operations',
      value: graph.all(1).length,
      limit: maxNodes,
    })
  const tensors = graph.messages(5)
  const roles = tensors.flatMap((tensor) =>
    allRoles
      .filter((role) => tensor.text(12) === notePrefix + role)
      .map((role) => [tensor.text(8), role] as const),
  )
  const initializers = readInitializers(tensors, readExternal)
  const read = withoutNameClashes({
    opset: opsetOf(model),
    nodes: readNodes(graph.messages(1)),
    initializers,
    // Files from before 2019 also list the initializers as inputs.
    inputs: graph
      .messages(11)
      .map(readSignature)
      .filter(({ name }) => !initializers.has(name)),
    outputs: graph.messages(12).map(readSignature),
    ...(roles.length > 0 && { roles: new Map(roles) }),
    ...(model.text(2) !== producer && { record: readExportRecord(graph) }),
  })
  requireOrder(read)
  const notes = model
    .messages(14)
    .map((entry) => [entry.text(1), entry.text(2)] as const)
    .filter(([key]) => key.startsWith(notePrefix))
    .map(([key, text]) => [key.slice(notePrefix.length), text] as const)
  return notes.length === 0 ? read : { ...read, notes: new Map(notes) }
}

function refuseExternal({ file }: ExternalPiece): never {
  throw graphError({ code: 'MODEL_WEIGHTS_MISSING', file, reason: 'the model was given without its weights' })
}

function unsupported(reason: string): never {
  throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason })
}

const isOnnxDomain = (domain: string) => domain === '' || domain === 'ai.onnx'

function opsetOf(model: Message): number {
  const versions = model.messages(8).filter((imported) => isOnnxDomain(imported.text(1)))
  const opset = versions[0]?.int(2) ?? throwDamaged('it does not name the version of its operations')
  return opset >= 1 ? opset : throwDamaged(`version ${opset} of the operations`)
}

function readInitializers(tensors: readonly Message[], readExternal: ReadExternal): Map<string, Tensor> {
  const initializers = new Map<string, Tensor>()
  for (const tensor of tensors) {
    const name = readName(tensor.text(8))
    if (initializers.has(name)) throwDamaged(`two tensors are named ${name}`)
    initializers.set(name, readTensor(tensor, readExternal))
  }
  return initializers
}

function readName(name: string): string {
  if (name.length > maxNameLength) return throwDamaged(`a name of ${name.length} characters`)
  return name
}

function readNodes(messages: readonly Message[]): Node[] {
  const nodes = messages.flatMap((node) => stridedIndices(node, readName(layerOf(node))) ?? readNode(node))
  // A replaced Loop leaves an unused empty list behind.
  const used = new Set(nodes.flatMap(({ inputs }) => inputs))
  return nodes.filter(({ operation, outputs }) => operation !== 'SequenceEmpty' || used.has(outputs[0] ?? ''))
}

function readNode(node: Message): Node {
  const [operation, domain] = [readName(node.text(4)), readName(node.text(7))]
  const layer = readName(layerOf(node))
  if (!isOnnxDomain(domain))
    throw graphError({ code: 'MODEL_FOREIGN_OPERATION', operation: `${domain}.${operation}`, layer })
  return {
    operation,
    layer,
    inputs: node.texts(1).map(readName),
    outputs: node.texts(2).map(readName),
    attributes: readAttributes(node.messages(5), layer === '' ? operation : `${operation} in layer ${layer}`),
  }
}

/**
 * Returns the name of the PyTorch layer that a node belongs to, such as `blocks.0.attn`. The source of the name depends
 * on the exporter:
 * - Old exporter: the node's name, such as `/blocks/0/attn/MatMul`.
 * - New exporter: a list in the node's metadata, such as `['', 'blocks.0', 'blocks.0.attn', 'node_name']`.
 */
function layerOf(node: Message): string {
  const scopes = metadataOf(node, 9, 'pkg.torch.onnx.name_scopes')
  if (scopes !== undefined) return [...scopes.matchAll(/'([^']*)'/g)].at(-2)?.[1] ?? ''
  const path = node.text(3).split('/')
  if (path[0] !== '') return node.text(3)
  // For a layer in a list, the path repeats the name of the list, as in `/blocks/blocks.0/attn/MatMul`.
  const layers = path.slice(1, -1)
  return layers.filter((layer, i) => !layers[i + 1]?.startsWith(`${layer}.`)).join('.')
}

/** @param operation the operation and its layer, for error messages */
function readAttributes(attributes: readonly Message[], operation: string): Attributes {
  const read = attributes.map((attribute) => [
    readName(attribute.text(1)),
    readAttribute(attribute, operation),
  ])
  return Object.fromEntries(read) as Attributes
}

/** Reads an attribute. The type numbers are defined by `AttributeProto.AttributeType` in onnx.proto. */
function readAttribute(attribute: Message, operation: string): Attribute {
  const type = attribute.int(20)
  if (type === 1) return { float: attribute.float(2) }
  if (type === 2) return { int: attribute.int(3) }
  if (type === 3) return { string: attribute.text(4) }
  if (type === 4) return { tensor: readTensor(attribute.message(5), refuseExternal) }
  if (type === 6) return { floats: attribute.floats(7) }
  if (type === 7) return { ints: attribute.ints(8) }
  if (type === 8) return { strings: attribute.texts(9) }
  if (type === 5 || type === 10) return unsupported(`${operation}, which is control flow`)
  return unsupported(`an attribute of type ${type} of ${operation}`)
}

function typeOf(code: number): ElementType {
  const types = Object.keys(elementTypes) as ElementType[]
  return types.find((type) => elementTypes[type].code === code) ?? unsupported(`numbers of type ${code}`)
}

function readTensor(tensor: Message, readExternal: ReadExternal): Tensor {
  const type = typeOf(tensor.int(2))
  const shape = tensor.ints(1)
  if (shape.length > maxAxes || shape.some((size) => size < 0))
    throwDamaged(`a tensor of shape ${shape.slice(0, maxAxes)}`)
  const { array } = elementTypes[type]
  const bytes = shape.reduce((product, size) => product * size, array.BYTES_PER_ELEMENT)
  if (!Number.isSafeInteger(bytes)) throwDamaged(`a tensor of shape ${shape}`)
  const raw = tensor.has(13)
    ? readExternal(placeOf(tensor, bytes))
    : (tensor.bytes(9) ?? typedBytes(tensor, type))
  if (raw.length !== bytes)
    throwDamaged(`a tensor of shape ${shape} has ${raw.length} bytes where ${bytes} are needed`)
  const { buffer, byteOffset } = align(raw, array.BYTES_PER_ELEMENT)
  return {
    type,
    shape,
    data: new array(buffer as ArrayBuffer, byteOffset, bytes / array.BYTES_PER_ELEMENT),
  } as Tensor
}

/** Tensors below this size in bytes are copied, so that small tensors do not keep the whole file in memory. */
const minLargeBytes = 65_536

/**
 * Returns a tensor's bytes at an address that is a multiple of `size`, as typed arrays require.
 *
 * Small tensors, and tensors with 8-byte elements, are copied. Other tensors are moved back by up to 3 bytes within the
 * file's buffer, which needs no extra memory. The move overwrites the tensor's protobuf field header, which has at
 * least 4 bytes and has already been read.
 */
function align(raw: Uint8Array, size: number): Uint8Array {
  if (raw.length < minLargeBytes || size > 4) return new Uint8Array(raw)
  const shift = raw.byteOffset % size
  return new Uint8Array(raw.buffer, raw.byteOffset - shift, raw.length + shift).copyWithin(0, shift)
}

/** Returns where the bytes of a tensor are, if they are in another file. */
function placeOf(tensor: Message, bytes: number): ExternalPiece {
  const entries = new Map(tensor.messages(13).map((entry) => [entry.text(1), entry.text(2)]))
  const offset = Number(entries.get('offset') ?? 0)
  const length = Number(entries.get('length') ?? bytes)
  if (!Number.isSafeInteger(offset) || offset < 0 || length !== bytes)
    throwDamaged(`weights at ${offset}, ${length} bytes long`)
  return { file: readName(entries.get('location') ?? ''), offset, bytes }
}

/**
 * Returns the bytes of a tensor whose numbers are not in the ONNX field `raw_data`.
 *
 * ONNX then stores float32, float64 and int64 numbers in a separate field for each type. Numbers of all other types,
 * such as int8 and bool, are stored in the field `int32_data`.
 */
function typedBytes(tensor: Message, type: ElementType): Uint8Array {
  if (type === 'float32') return tensor.fixed(4)
  if (type === 'float64') return tensor.fixed(10)
  if (type === 'int64') return new Uint8Array(BigInt64Array.from(tensor.bigints(7)).buffer)
  const width = elementTypes[type].array.BYTES_PER_ELEMENT
  const small = width === 1 ? Uint8Array : width === 2 ? Uint16Array : Int32Array
  return new Uint8Array(small.from(tensor.ints(5)).buffer)
}

function readSignature(value: Message): Signature {
  const name = readName(value.text(1))
  const tensor = value.message(2).message(1)
  const type = tensor.has(1) && tensor.int(1) !== 0 ? { type: typeOf(tensor.int(1)) } : {}
  if (!tensor.has(2)) return { name, ...type }
  const shape = tensor
    .message(2)
    .messages(1)
    .map((size) => (size.has(1) ? size.int(1) : readName(size.text(2))))
  return { name, ...type, shape }
}

/** Throws MODEL_ONNX_DAMAGED unless each value is produced exactly once, and before a node uses it. */
function requireOrder({ inputs, initializers, nodes, outputs }: Graph): void {
  const made = new Set(initializers.keys())
  const make = (name: string) => {
    if (made.has(name)) throwDamaged(`two operations make ${name}`)
    made.add(name)
  }
  const use = (name: string) => {
    if (!made.has(name)) throwDamaged(`nothing makes ${name} before it is used`)
  }
  for (const { name } of inputs) make(name)
  for (const node of nodes) {
    node.inputs.filter((name) => name !== '').forEach(use)
    node.outputs.filter((name) => name !== '').forEach(make)
  }
  for (const { name } of outputs) use(name)
}
