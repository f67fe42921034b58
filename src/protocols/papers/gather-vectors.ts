/** Two helpers for protocols: one collects vectors from chosen members, and the other applies a rule to them. */
import { combineGathered, reportExchange } from '../../agreement/combine-gathered.ts'
import type { AgreementRule } from '../../agreement/rule.ts'
import { type AgreementReport, reportWork, waitingCallback } from '../../agreement/step-report.ts'
import { f32 } from '../../messaging/codec.ts'
import { type CollectOptions, collect, type ExchangeResult } from '../../messaging/exchange.ts'
import type { Mesh, Tag } from '../../messaging/mesh.ts'
import type { RunOptions } from '../../protocols/protocol.ts'

export interface GatherVectorsOptions
  extends Pick<CollectOptions<Float32Array>, 'from' | 'quorum' | 'wait' | 'signal'>,
    Pick<RunOptions, 'onProgress'> {
  readonly dimension: number
}

export function gatherVectors(
  mesh: Mesh,
  tag: Tag,
  { dimension, onProgress, ...options }: GatherVectorsOptions,
): Promise<ExchangeResult<Float32Array>> {
  return collect(mesh, tag, { ...options, codec: f32(dimension), ...waitingCallback(onProgress, tag) })
}

export interface CombineVectorsOptions extends Pick<RunOptions, 'combine' | 'onProgress'> {
  readonly rule: AgreementRule
  readonly f: number
  /** The vector from which iterative rules start: this member's own vector, or a server's previous aggregate. */
  readonly before: Float32Array
}

export async function combineVectors(
  mesh: Mesh,
  tag: Tag,
  gathered: ExchangeResult<Float32Array>,
  { rule, f, before, combine, onProgress }: CombineVectorsOptions,
): Promise<AgreementReport> {
  const { step, phase } = tag
  reportWork(onProgress, { step, phase, doing: 'rule' })
  const combined = await combineGathered(mesh, gathered, { rule, f, own: before, combine })
  return reportExchange(gathered, combined, { before, f })
}
