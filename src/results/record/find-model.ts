/** Finds the members that vouch for a model file. */
import type { PeerId } from '../../messaging/mesh.ts'
import type { RecordFindings } from './check-record.ts'
import { digestOfFile, digestsOfOnnx, openWeightFile } from './weights.ts'

type Backing = Pick<RecordFindings['models'][number], 'vouchers' | 'vouching' | 'f'>

export interface VouchedModel extends Backing {
  readonly weights: string
  /** The members that have signed the file's statistics of batch normalisation. `vouchers` stand for all the rest. */
  readonly statisticsSigners?: readonly PeerId[]
}

/** Returns undefined unless a member has signed all that the file computes with. */
export async function findModel(findings: RecordFindings, file: string): Promise<VouchedModel | undefined> {
  if (/\.(?:pth?|bin|ckpt|npz|h5|keras|json)$/i.test(file))
    throw new Error('members sign no file of this kind')
  const { models, agreedFiles, meanings } = findings
  const agreed = agreedFiles.length > 0 ? signed(agreedFiles, await digestOfFile(file)) : undefined
  // A liar could call a member's own file an agreed one, to hide its other vouchers.
  if (agreed && agreed.vouching > agreed.f) return withWeights(agreed, models)
  const { model, meaning: digest } = await (/\.onnx$/i.test(file) ? findGraph : findTensors)(findings, file)
  const meaning = signed(meanings, digest)
  if (model === undefined || meaning === undefined) return agreed && withWeights(agreed, models)
  const { vouching, f } = meaning.vouching - meaning.f >= model.vouching - model.f ? model : meaning
  return { ...model, vouching, f, vouchers: model.vouchers.filter((peer) => meaning.vouchers.includes(peer)) }
}

const signed = (tally: RecordFindings['graphs'], digest: string | undefined) =>
  tally.find((one) => one.digest === digest)

/** Adds the weights that most of the vouchers have saved. */
function withWeights(backing: Backing, models: RecordFindings['models']): VouchedModel | undefined {
  const among = ({ savedBy }: (typeof models)[number]) =>
    savedBy.filter((peer) => backing.vouchers.includes(peer)).length
  const [model] = models.toSorted((a, b) => among(b) - among(a))
  return model && { ...backing, weights: model.weights }
}

async function findGraph({ models, graphs, sharedGraphs }: RecordFindings, file: string) {
  const { meaning, ...digests } = await digestsOfOnnx(file)
  const graph = signed(graphs, digests.graph)
  const shared =
    graph && graph.vouching <= graph.f
      ? signed(sharedGraphs(digests.statistics), digests.sharedGraph)
      : undefined
  const model = graph && withWeights(shared ?? graph, models)
  return {
    meaning,
    model: model && graph && shared ? { ...model, statisticsSigners: graph.vouchers } : model,
  }
}

async function findTensors({ models, members }: RecordFindings, file: string) {
  const { meaning, digest, digestOfStatistics } = await openWeightFile(file)
  const [weights, statistics] = [await digest(), await digestOfStatistics()]
  const model = models.find((one) => one.weights === weights)
  if (model === undefined || statistics === undefined) return { meaning, model }
  const statisticsSigners = members.flatMap(({ peer, stated }) =>
    model.savedBy.includes(peer) && stated?.statistics === statistics ? peer : [],
  )
  return { meaning, model: statisticsSigners.length > 0 ? { ...model, statisticsSigners } : undefined }
}
