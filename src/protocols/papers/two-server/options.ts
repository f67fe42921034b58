import type { AgreementRule } from '../../../agreement/rule.ts'
import type { StepReport } from '../../../agreement/step-report.ts'
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import type { TwoServerWait } from './gather-shares.ts'
import { computeSizes } from './messages.ts'
import { computeRange, defaultFixedPoint, type FixedPoint, type VectorRange } from './range-check.ts'
import type { Ring } from './ring/ring.ts'
import { defaultRing } from './ring/wasm-ring.ts'
import { type RoleContext, readTwoServerRoles } from './step-channel.ts'

export interface TwoServerOptions
  extends Pick<RunOptions, 'f' | 'steps' | 'firstStep' | 'batch' | 'onProgress' | 'signal'> {
  /** A rule that only needs distances, such as krum, multikrum, mda or mva, optionally after nnm. */
  readonly rule: AgreementRule
  /** The format of fixed-point numbers. It must be equal at all members. @default defaultFixedPoint */
  readonly fixedPoint?: FixedPoint
  /**
   * Whether the servers check the norm of each vector. Without this check an attacker can cause an unnoticed overflow.
   * The setting must be equal at all members. @default true
   */
  readonly checksRange?: boolean
  readonly wait: TwoServerWait
  /** The code that computes with vectors of integers modulo 2^64. @default WebAssembly, if it is available */
  readonly ring?: Ring
}

/**
 * The report of a step. Its fields `gradient` and `model` are undefined: they would hold statistics of the members'
 * vectors, which this protocol keeps secret.
 */
export interface TwoServerReport extends StepReport {
  /**
   * The workers that took part in the step. The list depends on who reports:
   * - A server lists the workers whose vectors arrived and passed the check of their norm (range-check.ts).
   * - A worker lists the workers whose vectors arrived at the servers. It does not learn which vectors failed the
   *   check.
   * - The dealer, which only supplies random numbers, lists nobody.
   */
  readonly received: readonly PeerId[]
  readonly missing: readonly PeerId[]
  readonly refused: readonly PeerId[]
  /** The weight that the rule gave to each worker's vector. Present only in the second server's report. */
  readonly weights?: Float64Array
}

export interface RunContext extends RoleContext, VectorRange {
  readonly fixedPoint: FixedPoint
  readonly checksRange: boolean
}

export function createContext(
  mesh: Mesh,
  dimension: number,
  options: Pick<TwoServerOptions, 'fixedPoint' | 'checksRange' | 'ring' | 'signal'>,
): RunContext {
  const { fixedPoint = defaultFixedPoint, checksRange = true, ring = defaultRing(), signal } = options
  const roles = readTwoServerRoles(mesh.members)
  const sizes = computeSizes(dimension, { workers: roles.workers.length, fixedPoint, checksRange })
  const range = computeRange(fixedPoint, dimension)
  return { mesh, roles, ring, sizes, signal, fixedPoint, checksRange, ...range }
}
