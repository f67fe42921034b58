/**
 * Published metrics: a member may tell the others how good the model is on its own test data. The figures are only
 * shown to people. Nobody can check them, so training never depends on them.
 *
 * A measurement is one frame of JSON on a stream of its own. It needs no signature, because connections are
 * authenticated and nobody forwards it.
 *
 *     {"step":12,"accuracy":0.93,"loss":0.21,"samples":400,"metrics":{"auc":0.98}}
 */
import type { PeerId as Libp2pPeerId } from '@libp2p/interface'
import * as z from 'zod'
import { protocolId } from '../../gossip/wire.ts'
import type { PeerId } from '../../mesh/mesh.ts'
import { closeWithin, endReading, openConnection, sendFrame } from '../base/stream-io.ts'
import type { Host } from '../host/host.ts'
import { maxMetricsBytes, maxMetricsStreams, metricsTimeoutMs } from '../limits.ts'
import { serveRequests } from '../membership/json-call.ts'

const share = z.number().min(0).max(1)
const size = z.number().min(0)

/** The fields of a published measurement. Both sender and receiver drop all fields that are not listed here. */
export const measurementSchema = z.object({
  step: z.int().min(0).max(1_000_000_000),
  accuracy: share.nullable(),
  loss: z.number().nullable(),
  samples: z.int().min(0),
  fromScript: z.enum(['evaluation', 'training']).optional(),
  neverEvaluates: z.boolean().optional(),
  metrics: z
    .object({
      balancedAccuracy: share.exactOptional(),
      f1: share.exactOptional(),
      auc: share.exactOptional(),
      dice: share.exactOptional(),
      perplexity: size.exactOptional(),
      meanAbsoluteError: size.exactOptional(),
      rootMeanSquaredError: size.exactOptional(),
    })
    .optional(),
})

export type PublishedEvaluation = z.infer<typeof measurementSchema>

const metricsProtocol = { name: 'metrics', request: measurementSchema, maxBytes: maxMetricsBytes } as const

export interface PublishedMetrics {
  /** The last measurement that each member has sent. */
  readonly received: ReadonlyMap<PeerId, PublishedEvaluation>
  /** Sends a measurement to the connected members. Never rejects: a member that misses it gets the next one. */
  publish(measurement: PublishedEvaluation): Promise<void>
}

/** Receives the measurements of members until the host closes. */
export async function openPublishedMetrics(host: Host): Promise<PublishedMetrics> {
  const { node, gater } = host
  const received = new Map<PeerId, PublishedEvaluation>()
  const send = async (peer: Libp2pPeerId, measurement: PublishedEvaluation) => {
    // A training script may give its own metrics these names, and other ranges.
    const valid = measurementSchema.safeParse(measurement).data ?? { ...measurement, metrics: undefined }
    const frame = Buffer.from(JSON.stringify(measurementSchema.parse(valid)))
    const signal = AbortSignal.timeout(metricsTimeoutMs)
    const stream = await openConnection(node, peer)?.newStream(protocolId('metrics'), { signal })
    if (stream === undefined) return
    sendFrame(stream, frame)
    endReading(stream)
    await closeWithin(stream, metricsTimeoutMs, metricsTimeoutMs).catch((error: Error) => stream.abort(error))
  }
  await serveRequests(host, metricsProtocol, async (one, peer) => void received.set(peer, one), {
    maxInboundStreams: maxMetricsStreams,
    maxOutboundStreams: maxMetricsStreams,
  })
  return {
    received,
    async publish(measurement) {
      const members = node.getPeers().filter((peer) => gater.isMember(peer.toString()))
      await Promise.allSettled(members.map((peer) => send(peer, measurement)))
    },
  }
}
