/** The knowledge that attackers share: about each other, and about the swarm. */

import type { Delivery, Milliseconds, PeerId, Step, Tag, TagPattern } from '../messaging/mesh.ts'
import type { ForgedRounding } from '../messaging/plain-view.ts'
import { formatTag } from '../messaging/tag.ts'
import type { UpdateControl } from '../messaging/update-control.ts'
import type { Layout } from '../model/flatten.ts'
import type { AttackLog } from './attack-log.ts'
import type { AttackTeam } from './gradient/attack-team.ts'
import type { AttackedRule, ModelAccess } from './vector-attack.ts'

export interface AttackContext {
  /** All attackers that work together, this peer included. */
  readonly colluders: ReadonlySet<PeerId>
  /**
   * How long an attacker waits for honest vectors before it forges its own vector. Must be well below the deadline of
   * honest members.
   */
  readonly rushMs: Milliseconds
  /** Asked whenever `rushMs` has passed: whether to wait that long again for the `missing` members. @default no */
  readonly keepsWaiting?: ((tag: Tag, missing: readonly PeerId[], received: number) => boolean) | undefined
  /** Whether the attacker's own protocol code cannot go on. @default it always can */
  readonly isStalled?: (() => boolean) | undefined
  /** The members that only evaluate. The rule never sees their updates, so an attack must not either. */
  readonly evaluators?: ReadonlySet<PeerId> | undefined
  /** The number of the run's last training round. */
  readonly rounds?: number | undefined
  /** Returns a copy of the attacker's model. Present only for an attack that reads it. */
  readonly readModel?: (() => Promise<Float32Array>) | undefined
  /** Present only for an attack that reads the model. */
  readonly modelAccess?: (() => ModelAccess) | undefined
  /** The model's tensors. @default one tensor */
  readonly layout?: Layout | undefined
  /** How many of the model's last coordinates are buffers. @default 0 */
  readonly buffers?: number | undefined
  /** Present if members accept only rotated signs. */
  readonly rounding?: ForgedRounding | undefined
  /** Present in the simulator. */
  readonly team?: AttackTeam | undefined
  /** Waits for an async attack. In the simulator, no virtual time passes meanwhile. @default `Clock.hold` */
  readonly hold?: (<T>(work: Promise<T>) => Promise<T>) | undefined
  readonly log?: AttackLog | undefined
  /** Ends the run with the error of a user's attack. */
  readonly fail?: ((error: Error) => void) | undefined
  /**
   * Lets the attacker read private messages between honest members. Only the simulator provides this function, because
   * published attacks assume that attackers know all vectors.
   */
  readonly eavesdrop?: (
    pattern: TagPattern,
    options: { readonly signal: AbortSignal },
  ) => AsyncIterable<Delivery>
  /**
   * The vectors that all attackers would send if they were honest.
   * @default each attacker knows only its own vector, as in a daemon
   */
  readonly sharedVectors?: SharedVectors
  /**
   * Selects the messages that an attack may withhold, delay or replace: returns true for their tags. Set it if the
   * protocol does not send plain vectors, but for example secret shares.
   * @default messages of kind `value`
   */
  readonly isAttacked?: (tag: Tag) => boolean
  /** Present under a protocol that sends updates of models. */
  readonly updates?: UpdateControl | undefined
  /**
   * Returns the rule that honest peers apply in a phase (`gradient`, `model`). Attacks that search for the most harmful
   * vector evaluate this rule.
   */
  aggregateOf(phase: string): AttackedRule
}

/** Tells an attack which messages it may withhold, delay or replace. */
export type AttackedTags = Pick<AttackContext, 'isAttacked'>

/** Returns the position of `peer` among the colluders, which are sorted by peer id. The first position is 0. */
export function rankOf(peer: PeerId, colluders: ReadonlySet<PeerId>): number {
  return [...colluders].filter((other) => other < peer).length
}

/** Lets attackers in the same process share their true vectors, which they would send if they were honest. */
export class SharedVectors {
  readonly #byTag = new Map<string, { readonly step: Step; readonly vectors: Map<PeerId, Float32Array> }>()

  add(tag: Tag, from: PeerId, own: Float32Array): void {
    const { step } = tag
    const name = formatTag(tag)
    const { vectors } = this.#byTag.get(name) ?? { vectors: new Map<PeerId, Float32Array>() }
    this.#byTag.set(name, { step, vectors: vectors.set(from, own) })
    // Deletes the vectors of old steps. They are not needed any more, because attackers are at most one step apart.
    for (const [old, entry] of this.#byTag) if (entry.step < step - 2) this.#byTag.delete(old)
  }

  /** Returns the vectors added under `tag` so far, sorted by peer id. */
  of(tag: Tag): readonly Float32Array[] {
    const entries = [...(this.#byTag.get(formatTag(tag))?.vectors ?? [])]
    return entries.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, vector]) => vector)
  }
}
