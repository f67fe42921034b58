/** Encodes the model with which a swarm starts. The swarm's id depends on the digest of these bytes. */
import { sha256, toHex } from '../../util/digest.ts'
import { withWeights } from '../files/state-dict.ts'
import type { Graph } from '../graph/graph.ts'
import { restoreModule } from '../graph/restore-module.ts'
import { graphParts } from '../graph/write.ts'

/**
 * Returns the ONNX file of a swarm's first model, as arrays to write one after another.
 *
 * Earlier releases did not call `restoreModule`, so they trained and saved other tensors of some files. A swarm that
 * began with those tensors keeps them, and so does one whose `weights` fit only those.
 *
 * A file that medoid has trained can state its site's accuracy, which the members must not get. Earlier releases did not
 * remove it, so a swarm that began with it keeps it.
 *
 * @param exported the model as its file has it, without `restoreModule`
 * @param weights the path of a safetensors file, or `none`
 * @param signed the digest of the first model, if the swarm has already begun
 * @throws the errors of `withWeights`
 */
export async function firstGraphParts(
  exported: Graph,
  weights: string,
  signed?: unknown,
): Promise<Uint8Array[]> {
  if (signed !== undefined && exported.notes?.has('accuracy')) {
    const earlier = await encodeFittingGraph(exported, weights, signed)
    if (toHex(sha256(...earlier)) === signed) return earlier
  }
  return encodeFittingGraph(withoutAccuracy(exported), weights, signed)
}

function withoutAccuracy(graph: Graph): Graph {
  if (!graph.notes?.has('accuracy')) return graph
  const notes = new Map(graph.notes)
  notes.delete('accuracy')
  notes.delete('accuracyStep')
  return { ...graph, notes }
}

/** Encodes the graph with or without `restoreModule`, as `firstGraphParts` describes. */
async function encodeFittingGraph(exported: Graph, weights: string, signed: unknown): Promise<Uint8Array[]> {
  const encode = async (model: Graph) =>
    graphParts(weights === 'none' ? model : await withWeights(model, weights))
  const unrestored = () => encode(exported).catch(() => undefined)
  const kept = signed === undefined ? undefined : await unrestored()
  if (kept !== undefined && toHex(sha256(...kept)) === signed) return kept
  try {
    return await encode(restoreModule(exported))
  } catch (error) {
    return (await unrestored()) ?? Promise.reject(error)
  }
}
