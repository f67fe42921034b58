/**
 * Published metrics: a member may tell the others how good the model is on its own data. The figures are only shown to
 * people. Nobody can check them, so training never depends on them.
 *
 * They need no signature, because connections are authenticated and nobody forwards them.
 *
 *     {"measurement":{"step":12,"accuracy":0.93,"loss":0.21,"samples":400,"metrics":{"auroc":0.98}}}
 */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { printable } from '../../util/coded-error.ts'
import { timeoutSignal } from '../base/own-time.ts'
import type { Host } from '../host/host.ts'
import { maxMetricNames, maxMetricsBytes, metricsTimeoutMs } from '../limits/notes.ts'
import { shareWithMembers } from './share-with-members.ts'

const step = z.int().min(0).max(1_000_000_000)
const metricName = z.string().max(64)

/** The fields of a published measurement. Both sender and receiver drop all fields that are not listed here. */
export const measurementSchema = z.object({
  step,
  accuracy: z.number().nullable(),
  loss: z.number().nullable(),
  samples: z.int().min(0),
  fromScript: z.enum(['evaluation', 'training']).optional(),
  neverEvaluates: z.boolean().optional(),
  metrics: z.record(metricName, z.number()).optional(),
})
export type PublishedEvaluation = z.infer<typeof measurementSchema>

/** A member's label check: its means over pairs of classes, and its findings. No text travels, so none must be trusted. */
const checkSchema = z.object({
  fit: z.number().min(0).max(1).optional(),
  spread: z.number().min(0).optional(),
  /** Whether the label check has reached a result. The reason stays at the site. */
  isChecked: z.boolean().optional(),
  codes: z.array(z.string().max(40)).max(16),
})
export type PublishedCheck = z.infer<typeof checkSchema>

export const resultsSchema = z.object({
  measurement: measurementSchema.optional(),
  check: checkSchema.optional(),
  /** After the last step: 0 while the sender waits for others, and then how many members it knows to have finished. */
  finished: z.int().min(0).optional(),
})
const protocol = {
  name: 'results',
  request: resultsSchema,
  answer: resultsSchema,
  maxBytes: maxMetricsBytes,
} as const

type Missing = readonly PeerId[]

export interface PublishedMetrics {
  /** The last measurement that each member has published, this one included. */
  readonly received: Map<PeerId, PublishedEvaluation>
  readonly checks: ReadonlyMap<PeerId, PublishedCheck>
  readonly own: { readonly check?: PublishedCheck | undefined }
  publish(measurement: PublishedEvaluation): void
  publishCheck(check: PublishedCheck): void
  /** Resolves when the connected members have what was published, or after `metricsTimeoutMs`. */
  settle(): Promise<void>
  /**
   * Runs `wait`, and then stays until the connected members have the last results of equally many. A member that has just
   * returned is connected only to some. Returns the members that are still missing.
   */
  finish(wait: () => Promise<Missing>, lingerMs: number, signal: AbortSignal): Promise<Missing>
}

interface PublishingOptions {
  /** If false, this member only receives. */
  readonly isPublishing: boolean
  readonly warn: (sentence: string) => void
  /** Called for each measurement of another member. `received` keeps only the last one. */
  readonly onReceived?: ((peer: PeerId, measurement: PublishedEvaluation) => void) | undefined
}

/** Receives the results of members until the host closes. */
export async function openPublishedMetrics(
  host: Host,
  { isPublishing, warn, onReceived }: PublishingOptions,
): Promise<PublishedMetrics> {
  const received = new Map<PeerId, PublishedEvaluation>()
  const checks = new Map<PeerId, PublishedCheck>()
  const namesByPeer = new Map<PeerId, Set<string>>()
  const heard = new Set<PeerId>()
  const finishedAt = new Map<PeerId, number>()
  const own: z.infer<typeof resultsSchema> = {}
  let isWarned = false

  /** Each name becomes a column and a curve, so a member's names are counted over all its measurements. */
  const bounded = (peer: PeerId, measurement: PublishedEvaluation): PublishedEvaluation => {
    const names = namesByPeer.get(peer) ?? new Set<string>()
    namesByPeer.set(peer, names)
    const all = Object.entries(measurement.metrics ?? {})
    for (const [name] of all)
      if (names.size < maxMetricNames && metricName.safeParse(name).success) names.add(name)
    const kept = all.filter(([name]) => names.has(name))
    return kept.length === all.length ? measurement : { ...measurement, metrics: Object.fromEntries(kept) }
  }
  const receive = (peer: PeerId, whole: PublishedEvaluation) => {
    const measurement = bounded(peer, whole)
    received.set(peer, measurement)
    onReceived?.(peer, measurement)
  }
  const sharing = shareWithMembers(host, protocol, {
    valueFor: () => own,
    onValue(peer, { measurement, check, finished }) {
      heard.add(peer)
      if (measurement) receive(peer, measurement)
      if (check) checks.set(peer, check)
      if (finished !== undefined) finishedAt.set(peer, finished)
      if (own.finished && own.finished <= finishedAt.size) tell({ finished: finishedAt.size + 1 })
    },
  })
  const tell = (news: typeof own) => {
    Object.assign(own, news)
    sharing.changed()
    // A member that publishes nothing never calls, and it may have missed the first call.
    for (const peer of sharing.connected().keys()) if (!heard.has(peer)) sharing.ask(peer)
  }
  const settle = async () => {
    await Promise.allSettled([sharing.settled(timeoutSignal(metricsTimeoutMs))])
  }
  await sharing.serve()
  return {
    received,
    checks,
    own,
    publish(whole) {
      const measurement = isPublishing && measurementSchema.safeParse(bounded(host.self, whole)).data
      if (!measurement) return
      const left = Object.keys(whole.metrics ?? {}).filter((name) => !namesByPeer.get(host.self)?.has(name))
      if (left.length > 0 && !isWarned)
        warn(`only the first ${maxMetricNames} metrics are published, and not ${printable(left.join(', '))}`)
      isWarned ||= left.length > 0
      received.set(host.self, measurement)
      tell({ measurement })
    },
    publishCheck: (check) => void (isPublishing && tell({ check })),
    settle,
    async finish(wait, lingerMs, signal) {
      if (received.size === 0) return wait()
      tell({ finished: 0 })
      await settle()
      const timeout = timeoutSignal(lingerMs)
      const missing = await wait()
      tell({ finished: finishedAt.size + 1 })
      const isAwaited = (peer: PeerId) => finishedAt.has(peer) && finishedAt.get(peer) !== own.finished
      await sharing.settled(AbortSignal.any([signal, timeout]), { isAwaited })
      return missing.filter((peer) => !finishedAt.has(peer))
    },
  }
}
