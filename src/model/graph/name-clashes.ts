/**
 * PyTorch's current exporter names a value after its operator, even if a tensor of the module has that name. So a buffer
 * `mean` and a pooling layer give a file with two values `mean`, which is not valid ONNX.
 */

import { graphError } from './errors.ts'
import { callOf } from './export-record.ts'
import type { Graph, Node } from './graph.ts'

/**
 * Renames each computed value that has the name of a tensor of the module.
 *
 * @throws MODEL_ONNX_DAMAGED if an operation reads both
 */
export function withoutNameClashes(model: Graph): Graph {
  const { record, initializers } = model
  if (record === undefined) return model
  const computed = new Set<string>()
  const renamed = (name: string) => (computed.has(name) ? `${name}/computed` : name)
  const inputOf = (node: Node, name: string) => {
    const call = callOf(node, record)
    if (!computed.has(name) || !call?.mentions.includes(name)) return renamed(name)
    if (!call.mentions.includes(`%${name}`)) return name
    const reason = `the exporter gave the name of the module's tensor ${name} to another value: rename that tensor`
    throw graphError({ code: 'MODEL_ONNX_DAMAGED', reason })
  }
  const calls = new Map(record.calls)
  const nodes = model.nodes.map((node) => {
    const inputs = node.inputs.map((name) => inputOf(node, name))
    for (const name of node.outputs)
      if (initializers.has(name) && record.tensors.has(name)) computed.add(name)
    const [call, outputs] = [callOf(node, record), node.outputs.map(renamed)]
    if (call !== undefined) calls.set(outputs[0] ?? '', call)
    return { ...node, inputs, outputs }
  })
  const outputs = model.outputs.map((output) => ({ ...output, name: renamed(output.name) }))
  return { ...model, nodes, outputs, record: { ...record, calls } }
}
