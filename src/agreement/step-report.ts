import type { CollectOptions } from '../messaging/exchange.ts'
import type { Milliseconds, PeerId, Step } from '../messaging/mesh.ts'
import type { BytesOrFile } from '../util/stored-data.ts'

export interface StepReport {
  readonly step: Step
  readonly gradient: AgreementReport | undefined
  readonly model: AgreementReport | undefined
  readonly times: StepTimes
  /**
   * This member's model after the step, if the protocol has it at hand. A daemon with a large model reuses the memory of a
   * report's vectors: this one, or else `model.after`, after the next report, unless it is frozen (`declareFrozen`), and
   * the others at once.
   * A run resumes from this model.
   */
  readonly parameters?: Float32Array
  /** Under local steps: the state of the server optimiser that belongs to `parameters`. Absent stands for zeros. */
  readonly optimiserState?: ServerOptimiserState
  /** The members whose vectors arrived. Most protocols use `gradient.received` or `model.received` instead. */
  readonly received?: readonly PeerId[]
  readonly missing?: readonly PeerId[]
  /** Whether the step has only measured the running statistics (measuring-round.ts). */
  readonly isMeasuring?: boolean
  /** Why the model was left unchanged; absent if the step was taken. */
  readonly refusal?: string | undefined
}

/** What a server optimiser carries from one round to the next: float32 vectors of the model's length. */
export interface ServerOptimiserState {
  /** Their memory is reused after the next report. */
  readonly vectors: readonly BytesOrFile[]
  /** Returns the vectors in a form that stays unchanged for good. */
  share(): readonly BytesOrFile[]
}

/** Returns the state for vectors that nothing overwrites, such as those of a checkpoint or a download. */
export function fixedOptimiserState(vectors: readonly BytesOrFile[]): ServerOptimiserState {
  return { vectors, share: () => vectors }
}

/** How long a step took, by activity. */
export interface StepTimes {
  readonly computeMs: Milliseconds
  /** Includes waiting for other members. */
  readonly exchangeMs: Milliseconds
  readonly ruleMs: Milliseconds
}

/** A peer's report on an agreement: one or more rounds in which members exchange and aggregate vectors. */
export interface AgreementReport {
  readonly rounds: number
  /** The members whose vectors arrived in the last exchange, sorted. */
  readonly received: readonly PeerId[]
  /** The size that each member of `received` claimed, or 0. Absent unless the rule weighs sizes. */
  readonly sizes?: readonly number[]
  /** With commitments: the members of `received` that had not committed in time, but without which the round stalled. */
  readonly uncommitted?: readonly PeerId[]
  /** Under local steps: true if nobody has trained, so that the round leaves the model unchanged. */
  readonly isIdle?: boolean
  /** Members without a valid vector in the last exchange, sorted. */
  readonly missing: readonly PeerId[]
  /** Under LEARN: those of `missing` whose vector was invalid, or is left out after an equivocation. Absent if none. */
  readonly invalid?: readonly PeerId[]
  /** This peer's vector before the agreement, with one value for each parameter. Read-only, like `after`. */
  readonly before: Float32Array
  readonly after: Float32Array
  /**
   * The output of the rule, if it differs from this peer's new vector. For example, under local steps the output is a
   * difference that the peer subtracts from its model.
   */
  readonly aggregate?: Float32Array
  /**
   * The spread of the vectors that this peer received in the first exchange. All but f of them lie within this L2
   * distance of the result of that exchange.
   *
   * `spreadBefore` and `spreadAfter` are computed on first access, in O(n d). Until then the report keeps the vectors
   * in memory.
   */
  readonly spreadBefore: number
  /**
   * How far apart the vectors were that this peer received in the last exchange. All but f of them lie within this L2
   * distance of the result of the last exchange. Undefined if there was only one exchange.
   */
  readonly spreadAfter: number | undefined
  /**
   * Whether the members' vectors came closer together between the first and the last exchange, or differ only by
   * rounding. Undefined if there was only one exchange.
   */
  readonly hasShrunk: boolean | undefined
  readonly exchanges: readonly ExchangeReport[]
  /**
   * Number of exchanges in which so many vectors were missing that the honest vectors are not guaranteed to come closer
   * together (src/agreement/PROOFS.md 2).
   */
  readonly unprovenRounds: number
  /** Number of exchanges that used trimmed mean, because too few vectors arrived for the rule. */
  readonly fallbackRounds: number
}

/** The proven guarantee of one exchange, which depends on how many vectors were missing. */
export interface ExchangeReport {
  /**
   * The number of members from which no vector arrived in time (u_i in src/agreement/PROOFS.md). Known attackers
   * and the members in `absent` are faulty, not late.
   */
  readonly late: number
  /** The number of absent members that count towards f. `factor` assumes that many fewer attackers. @default 0 */
  readonly absent?: number
  /**
   * Under trimmed mean, this exchange multiplies the range of the honest values by at most this factor (k_i in
   * src/agreement/PROOFS.md). For example, 0.5 means that the range is at least halved. 1 means that nothing is proven.
   */
  readonly factor: number
}

/** What a peer is doing within a step. */
export interface Progress {
  readonly step: Step
  readonly doing: 'compute' | 'exchange' | 'rule'
  readonly phase: string
  readonly waitingFor: readonly PeerId[]
  /** Whether the deadline has passed without a quorum of answers, so that the step cannot go on. */
  readonly stalled: boolean
  /** During a stall, the number of answers that the exchange needs. @default n - f */
  readonly quorum?: number
}

export type OnProgress = ((progress: Progress) => void) | undefined

/**
 * Returns `{ onWaiting }`, for spreading into the options of an exchange. This callback tells `onProgress` which
 * members the exchange still waits for. Returns `{}` if `onProgress` is undefined.
 */
export function waitingCallback(
  onProgress: OnProgress,
  { step, phase }: Pick<Progress, 'step' | 'phase'>,
): Pick<CollectOptions<unknown>, 'onWaiting'> {
  if (onProgress === undefined) return {}
  return {
    onWaiting: (waitingFor, stalled, quorum) =>
      onProgress({
        step,
        phase,
        doing: 'exchange',
        waitingFor,
        stalled,
        ...(quorum !== undefined && { quorum }),
      }),
  }
}

export function reportWork(
  onProgress: OnProgress,
  { step, phase, doing }: Pick<Progress, 'step' | 'phase' | 'doing'>,
): void {
  onProgress?.({ step, phase, doing, waitingFor: [], stalled: false })
}
