/** The parts of a member that take part in training under one roster. */

import type { Mesh, Step } from '../../messaging/mesh.ts'
import type { Layout } from '../../model/flatten.ts'
import type { Evaluation, ExternalLearner, Learner } from '../../model/learner.ts'
import type { RuleContext, RunOptions } from '../../protocols/protocol.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Log } from '../../util/log.ts'
import type { AttendanceKeeper } from '../attendance/attendance-keeper.ts'
import type { OpenedAggregator } from '../learner/open-aggregator.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { Recovery } from '../recovery/open-recovery.ts'
import type { RoundStop } from '../recovery/round-stop.ts'
import type { TrySave } from '../state/save-model.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import type { Ending } from './open-ending.ts'
import type { RunMemory } from './open-memory.ts'
import type { MemberWaiting } from './open-waiting.ts'
import type { RecordKeeper } from './record-keeper.ts'
import type { ScoreKeeper } from './score-keeper.ts'

export interface TrainOptions {
  /** The mesh and the learner for the protocol. For an attacker, they come from `wrapForAttack`. */
  readonly mesh: Mesh
  readonly learner: Learner
  readonly onStart?: RunOptions['onStart']
  /**
   * The components that let this member return after an interruption. Undefined if the protocol does not let members
   * return.
   */
  readonly recovery: Recovery | undefined
  readonly waiting: MemberWaiting
  /** Undefined if this member has no update that is worth a delay. */
  readonly stop?: RoundStop | undefined
  readonly unreached: GatheredSwarm['unreached']
  readonly record: RecordKeeper
  readonly scores: ScoreKeeper
  /** Undefined if the run needs all members to start. */
  readonly attendance: AttendanceKeeper | undefined
  readonly ending: Ending
  /** Whether the members have ended the run early. The remaining step then only closes it. */
  readonly isEnded: boolean
  /** Whether an earlier process has taken all steps under this roster. */
  readonly isRepeated: boolean
  /** Whether evaluating the saved model would replace or falsify the result of its step. */
  readonly isPastEvaluation?: boolean
  /** The path of the checkpoint that was set aside, if this member has no other. */
  readonly damagedCheckpoint?: string | undefined
  /** The user's script behind `learner`, if there is one. */
  readonly script: ExternalLearner | undefined
  /** The model's tensors, if they have names. */
  readonly layout: Layout | undefined
  /** Present if the rule remembers rounds. */
  readonly ruleContext?: RuleContext | undefined
  readonly swarm: ResolvedSwarm
  readonly tracker: StatusTracker
  readonly log: Log
  /** The path of the state directory, for log lines. */
  readonly data: string
  /** Returns the time spent transferring payloads since the mesh was opened, in milliseconds. */
  readonly transferMs: () => number
  readonly lastEquivocationOf?: RunOptions['lastEquivocationOf']
  /** Undefined for an attacker, which has no findings. */
  readonly modelWatch?: RunOptions['modelWatch']
  /** Applies a rule to the members' vectors. */
  readonly aggregator: OpenedAggregator
  readonly blockwise: RunMemory['blockwise']
  /** This peer's role in the roster. */
  readonly role: string
  /** Whether this member is honest. An attacker does not evaluate its model, and saves only checkpoints. */
  readonly isHonest: boolean
  readonly save: TrySave
  /** See `ModelSaver.saveUnevaluated`. */
  readonly saveUnevaluated: TrySave
  /** Saves the swarm's last model when the run is interrupted. `step` is the last completed step. Never rejects. */
  readonly saveInterrupted: (step: Step) => Promise<void>
  /** Keeps the learner's model if `evaluation` shows that it is the best so far. Undefined if only the last one is kept. */
  readonly keepIfBest: ((step: Step, evaluation: Evaluation) => Promise<void>) | undefined
  readonly onStep: (stepMs: number) => void
}

export interface TrainSignals {
  /** Aborts when the run ends. */
  readonly signal: AbortSignal
  /** Aborts when the roster changes. This peer then stops training, or stops waiting for slower members to finish. */
  readonly outdated: AbortSignal
}
