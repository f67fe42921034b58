/**
 * The interface between local steps and a rule that remembers rounds. `history` and users' factories implement it.
 *
 * To add a built-in rule with state:
 * 1. Give its row a `memory` of the type `Remembering`. Its `withRound` must leave the old rule unchanged.
 * 2. Return all of the state from `save`, as named vectors, and rebuild the rule from them in `load`.
 * 3. Store a member's state under its id and not its position, because members can miss rounds, join and leave. Keep
 *    vectors of the model's size in `scratch`.
 * 4. Test that a saved and loaded rule gives the same next result as one that was never interrupted.
 * Check: npm run test:unit -- gar/stateful-rule gar/rules/ local-steps/streaming
 */
import type { ScratchSpace, Vector } from '../util/stored-data.ts'

/** Everything that a rule carries from round to round. A daemon stores it, so it survives a restart. */
export type RuleState = Map<string, Vector>

/** A tensor of the model: the coordinates `start` to `end - 1`, in row-major order. */
export interface RuleTensor {
  readonly name: string
  readonly shape: readonly number[]
  readonly start: number
  readonly end: number
}

/** What a member knows in one round. No vector includes the model's buffers. */
export interface RuleView<V extends Vector = Float32Array> {
  /** The updates that arrived, the member's own among them. The member subtracts the rule's result from `model`. */
  readonly updates: readonly V[]
  /**
   * The peer id of each update's sender. Absent members are left out, so index a rule's state by id and not by
   * position.
   */
  readonly members: readonly string[]
  /** The number of samples that each sender claims; 0 if it names none. */
  readonly sizes: readonly number[]
  /** The peer id of the member that runs the rule. */
  readonly self: string
  /** The largest number of attackers among `members`. */
  readonly f: number
  /** Counted from 1. The rule does not see rounds that its member has missed. */
  readonly round: number
  /** The member's model from before the round. Like `layout`, it leaves out a script's buffers. */
  readonly model: Float32Array
  readonly layout: readonly RuleTensor[]
  /**
   * Returns the loss of a model on a fixed sample of the member's training data. Absent with a training script, and in
   * a private swarm, where the result would reveal those data.
   */
  readonly loss?: ((model: Float32Array) => Promise<number>) | undefined
}

export interface RuleWork {
  /** Where a member that streams keeps large vectors. */
  readonly scratch: ScratchSpace | undefined
  /** Lets the member's other work run. */
  pause(): Promise<void>
  /** Waits for work outside medoid. Virtual time stands still meanwhile. */
  hold<T>(work: Promise<T>): Promise<T>
}

/** One member's rule. It adds a round to its state, and returns the rule that combines exactly these updates. */
export type RunningRule<Rule> = (view: RuleView<Vector>, work: RuleWork) => Promise<Rule>

/** A rule that never changes: each round gives a new rule. So an attack can try rounds on it. */
export interface Remembering<Next> {
  /**
   * Returns the rule that has also seen `round`, and that must be applied to exactly these vectors, in this order. The
   * generator yields after each block, so that its caller can let other work run.
   *
   * @param round the vector of each member that is present
   * @param scratch where to keep large vectors. @default in memory
   */
  withRound(
    round: ReadonlyMap<string | number, Vector>,
    f: number,
    scratch?: ScratchSpace,
  ): Generator<void, Next>
  /** Returns what the rule remembers. */
  save?(): ReadonlyMap<string, Vector>
  /** Returns the rule that remembers `state`, a result of `save`. */
  load?(state: ReadonlyMap<string, Vector>): Next
}
