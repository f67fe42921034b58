/**
 * Reads what PyTorch's current exporter (`dynamo=True`) records in a file's metadata about the exported module. ONNX
 * itself does not tell parameters from buffers and constants. Files of other exporters give an empty record.
 */
import type { Call, ExportRecord, Node, Role } from './graph.ts'
import type { Message } from './protobuf.ts'

/** @param graph the graph of an ONNX file */
export function readExportRecord(graph: Message): ExportRecord {
  const signature = metadataOf(graph, 16, 'pkg.torch.export.ExportedProgram.graph_signature') ?? ''
  // A line looks like `b_bn_running_mean: BUFFER target='bn.running_mean' persistent=True`.
  const lines = signature.matchAll(/^(\w+): (PARAMETER|BUFFER|CONSTANT_TENSOR) target='([^'\n]*)'(.*)$/gm)
  const tensors = Array.from(lines, ([, variable = '', kind = '', name = '', rest = '']) => ({
    variable: `%${variable}`,
    name,
    role: roleOf(kind, rest),
  }))
  const names = new Map(tensors.map(({ variable, name }) => [variable, name]))
  const calls = graph.messages(1).flatMap((node) => {
    const call = parseCall(metadataOf(node, 9, 'pkg.torch.onnx.fx_node') ?? '', names)
    return call === undefined ? [] : [[node.texts(2)[0] ?? '', call] as const]
  })
  const folded = graph.messages(13).flatMap((value) => {
    const list = metadataOf(value, 4, 'pkg.onnxscript.optimizer.folded_from')
    if (list === undefined) return []
    return [[value.text(1), Array.from(list.matchAll(/'([^']*)'/g), ([, name = '']) => name)] as const]
  })
  return {
    tensors: new Map(tensors.map(({ name, role }) => [name, role])),
    calls: new Map(calls),
    foldedFrom: new Map(folded),
  }
}

/** Returns the PyTorch call that a node comes from. */
export const callOf = ({ outputs: [output = ''] }: Node, { calls }: ExportRecord) => calls.get(output)

/** Returns the value of `key` in the key-value pairs in `field`. */
export const metadataOf = (message: Message, field: number, key: string): string | undefined =>
  message
    .messages(field)
    .find((entry) => entry.text(1) === key)
    ?.text(2)

function roleOf(kind: string, rest: string): Role {
  if (kind === 'PARAMETER') return 'parameter'
  return kind === 'BUFFER' && !rest.includes('persistent=False') ? 'buffer' : 'constant'
}

/**
 * Parses a text such as `%y = call_function[target=torch.ops.aten.layer_norm.default](args = (%x, [8], %p_weight))`.
 *
 * @param names the name of each tensor of the module, by its variable
 */
function parseCall(text: string, names: ReadonlyMap<string, string>): Call | undefined {
  const [, operator, list] =
    /^[^=]*=[^=]*=[^=]*=torch\.ops\.aten\.(\w+)\.\w+\]\(args = \(([^)]*)/.exec(text) ?? []
  if (operator === undefined || list === undefined) return undefined
  const variables = list.replace(/\[[^[\]]*\]/g, '').split(',')
  const mentions = Array.from(list.matchAll(/%\w+/g), ([variable]) => names.get(variable) ?? variable)
  return { operator, tensors: variables.map((variable) => names.get(variable.trim())), mentions }
}
