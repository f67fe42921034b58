/**
 * The interface between a learning protocol and the programs that run it: the daemon and the simulator. A protocol
 * consists of its roles, its messages, its guard, and the code that each member runs. This code is an async generator
 * that takes a mesh and a learner, and yields a report after every step.
 *
 * n and f count only the members that train, not the servers.
 */

import type { GradientBits } from '../agreement/gradients/format.ts'
import type { AgreementPlan, Guarantee } from '../agreement/guard.ts'
import type { LearnOptions } from '../agreement/learn.ts'
import type { AgreementRule } from '../agreement/rule.ts'
import type { ServerOptimiserState, StepReport } from '../agreement/step-report.ts'
import type { TensorRange } from '../gar/leeway.ts'
import type { RuleState, RuleTensor } from '../gar/rule-state.ts'
import type { Decoder } from '../messaging/codec.ts'
import type { DescribeTag, Member, Mesh, PeerId, Step, Tag } from '../messaging/mesh.ts'
import type { UpdateControl } from '../messaging/update-control.ts'
import type { WaitSettings, WaitTimes } from '../messaging/waiting/wait-times.ts'
import type { Layout } from '../model/flatten.ts'
import type { Learner } from '../model/learner.ts'
import type { ParameterInputs, ParameterSet, ParameterValues } from '../util/parameter.ts'
import type { StoredBytes, Vector } from '../util/stored-data.ts'
import type { ServerOptimiser } from './parse-optimiser.ts'
import type { ReturnService } from './return-service.ts'
import type { ResumedRound, RoundSaver } from './round-saver.ts'

/** The settings of a swarm that determine a protocol's guarantee, messages and costs. */
export interface ProtocolPlan extends AgreementPlan {
  /** Number of parameters of the model: the length of every vector. */
  readonly dimension: number
  /** How many of the last coordinates of a vector are buffers (agreement/combine-buffers.ts). @default 0 */
  readonly buffers?: number | undefined
  /** How many of the first buffers are a script's exact tensors (agreement/exact-mean.ts). @default 0 */
  readonly exact?: number | undefined
  /** The look-up tables, in which the clamp has leeway (gar/leeway.ts). Empty until the founder has found them. */
  readonly tables?: readonly TensorRange[] | undefined
  /** Under LEARN: whether the clamp has leeway in `tables`, as it always has under local steps. @default false */
  readonly tableLeeway?: boolean | undefined
  /** Under LEARN: whether members with scripts round their next model alike. @default false */
  readonly equalModels?: boolean | undefined
  /** Under LEARN: the bits of each value in a step's first exchange of gradients. @default float32 */
  readonly gradientBits?: GradientBits | undefined
  /** Under LEARN: whether members skip the downloads that only an attacker causes. @default false */
  readonly boundedTraffic?: boolean | undefined
  /** With `boundedTraffic`: whether members wait by a timetable, which changes an equivocator's standing. @default false */
  readonly isTimed?: boolean | undefined
  /**
   * Under LEARN: the first step whose gradients may have the last step's bits. Members refuse any larger gradient.
   * @default they accept float32 in every step
   */
  readonly lastBitsFrom?: Step | undefined
  /** For a rule that weighs sizes: the sizes that the settings fix. Members then claim none. */
  readonly sizes?: ReadonlyMap<string, number> | undefined
  /** Under local steps: those of the n members that only follow the model. The rule never sees their updates. */
  readonly evaluators?: ReadonlySet<string> | undefined
  /** Under local steps: whether members commit to their updates before any is revealed. @default false */
  readonly commitReveal?: boolean | undefined
  /** Under local steps: turns the rule's result into the new model. @default the result is subtracted as it is */
  readonly serverOptimiser?: ServerOptimiser | undefined
  /** Whether a model with running statistics gets a measuring round (agreement/measuring-round.ts). @default false */
  readonly measuringRound?: boolean | undefined
}

/** Whether members tell each other how many records they have, under a protocol that can weigh them. */
export const claimsSizes = ({ rule, sizes }: ProtocolPlan): boolean =>
  rule.weighsSizes === true && sizes === undefined

/** Without attackers, there is nobody to hide an update from. */
export const usesCommitments = ({ commitReveal, f }: Pick<ProtocolPlan, 'commitReveal' | 'f'>): boolean =>
  commitReveal === true && f > 0

/** What a member provides for a rule that remembers rounds. */
export interface RuleContext {
  /** The rule continues from this state, and keeps it up to date. */
  readonly state: RuleState
  readonly layout?: readonly RuleTensor[] | undefined
  /** Measures `EvaluateOptions.trial`. Absent if the rule must not, or cannot, use the member's data. */
  readonly learner?: Pick<Learner, 'evaluate'> | undefined
  /** Stores `state`. Called after each round. */
  readonly save?: () => Promise<void>
}

/** The options of a run. Every protocol takes the options of LEARN, and ignores the options that it does not need. */
export type RunOptions = ProtocolPlan &
  LearnOptions &
  ReturnOptions & {
    /** @default an empty state, which ends with this call of the protocol */
    readonly ruleContext?: RuleContext | undefined
    /** The rounds over which the server optimiser warms up and decays. @default 1 to `steps` */
    readonly optimisedRounds?: OptimisedRounds | undefined
    /** Whether local steps work block by block also without `Mesh.scratch`. That is faster for large models. @default false */
    readonly worksInBlocks?: boolean | undefined
    /** An attacker's `AttackedVectors.onStart`. */
    readonly onStart?: ((start: ProtocolStart) => void) | undefined
    /** The model's tensors. With them, server momentum keeps the constraints of a script's model. */
    readonly layout?: Layout | undefined
  }

/**
 * Options for a member that returns after an absence. Used only by protocols that fetch the current model themselves
 * (the recovery method `catch-up`).
 */
export interface ReturnOptions {
  /** The model with which all members started the run. @default the learner's model */
  readonly firstModel?: Float32Array | undefined
  /** Replaces `firstModel` for a member that streams (`Mesh.scratch`), and saves it two vectors of memory. */
  readonly streamed?:
    | {
        readonly firstModel: StoredBytes
        /** The learner's model. The protocol treats it like the `parameters` of an earlier report. */
        readonly model: Float32Array
      }
    | undefined
  /**
   * True if the other members have trained on without this member, so that it needs their model. False if all members
   * start or resume together, each with its own model.
   * @default true if `firstStep` > 1
   */
  readonly isBehind?: boolean | undefined
  /** The step whose result the learner holds. A member that is behind does not aggregate that step again. @default 0 */
  readonly modelStep?: Step | undefined
  /** The state of the server optimiser that belongs to the learner's model. @default zeros */
  readonly optimiserState?: ServerOptimiserState | undefined
  /** True if the learner's model lacks training of the others. The server optimiser then skips a round. @default false */
  readonly isModelOutdated?: boolean | undefined
  /** @default a member that has missed rounds estimates the others' model from their positions */
  readonly returns?: ReturnService | undefined
  /** @default rounds are not saved */
  readonly saver?: RoundSaver | undefined
  /** @default no earlier process has begun `firstStep` */
  readonly resumed?: ResumedRound | undefined
}

/**
 * Some protocols, such as local steps, fetch the current model themselves when a member returns after an absence. This
 * interface gives the daemon what it needs to resume such a protocol.
 */
export interface CatchUp {
  /**
   * Returns the tag of the message that every member publishes in `step`. A returning member listens for these messages
   * to learn how far the others are. A step counts as complete once 2f + 1 such messages have arrived.
   */
  readonly update: (step: Step) => Tag
  /** The number of steps in a block. Members that give up a stuck step meet again at the start of the next block. */
  readonly blockSteps: number
  /** Wraps `mesh` so that the models that members exchange arrive as plain float32 vectors, however they were sent. */
  readonly decodeModels: (mesh: Mesh) => Mesh
}

/**
 * Says under which tags members publish their models. A returning member aggregates n - f such models, and resumes
 * from the result.
 *
 * @returns a function that gives the tag of the models at the end of a step. Undefined if members publish no models
 */
type ModelTags = (plan: ProtocolPlan) => ((step: Step) => Tag) | undefined

/**
 * How a member that returns after an absence gets the current model:
 * - `exchange`: it waits until the others publish their models;
 * - `catch-up`: the protocol fetches the model itself;
 * - `handover`: it downloads the model, from the servers or, if there are none, from the other peers. Choose this only
 *   if a member needs nothing but the model to resume.
 */
export type RecoveryMethod = (
  | { readonly kind: 'exchange'; readonly models: ModelTags }
  | ({ readonly kind: 'catch-up'; readonly models: ModelTags } & CatchUp)
  | { readonly kind: 'handover' }
) & {
  /** Whether a crashed member can rejoin in the simulator too, which runs the protocol without the daemon. */
  readonly canRejoin?: boolean
}

/** How the members of a protocol end their run. */
export interface ProtocolEnding {
  /** Whether members compare their final models, and take one of them. */
  takesOneModel(plan: ProtocolPlan): boolean
  /** Whether a member gives up once the others have finished without it, if the swarm has `synchrony.timetable`. */
  readonly endsIfLeftBehind: boolean
}

/** Traffic in one step. A message to k members counts as k messages. `bytes` is the total length of the payloads. */
export interface Traffic {
  readonly messages: number
  readonly bytes: number
}

/** What an attack needs to decode the updates of local steps, if the protocol starts in the middle of a run. */
export interface ProtocolStart {
  /** The model with which all members started the run. */
  readonly firstModel: Vector
  /** The model from which this member trains next. */
  readonly model: Float32Array
  /** Returns the models that the trainers have published in `step`, with their sizes. Valid until the next update. */
  movedIn?(step: Step): readonly { readonly peer: PeerId; readonly vector: Vector; readonly size: number }[]
  /** Returns the model that `peer` has published with its `update` of `step`; undefined if earlier ones are missing. */
  publishedModel(peer: PeerId, step: Step, update: Uint8Array): Promise<Vector | undefined>
}

/** Decodes the protocol's messages for an attack, and encodes the vectors that the attack forges. */
export interface AttackedVectors {
  /**
   * Returns the mesh on which an attacker runs the protocol. This mesh decodes the protocol's messages to float32
   * vectors, lets the attack forge them, and encodes them again.
   *
   * @param attack the attack, as a function that wraps a mesh
   */
  wrapMesh(attack: (mesh: Mesh, updates?: UpdateControl) => Mesh): Mesh
  /** Like `wrapMesh`, for an attack that reads and sends the encoded messages. @default `attack` on the plain mesh */
  wrapEncoded?(attack: (mesh: Mesh) => Mesh): Mesh
  /** The attacker sets this. It is called for a round that has left out its update, whose commitment came too late. */
  onLate?: (step: Step) => void
  /**
   * Wraps the learner's methods `parameters()` and `load()`, to keep track of the attacker's current model. `wrapMesh`
   * needs that model, because the protocol's messages are differences between models.
   */
  observe(learner: Learner): Pick<Learner, 'parameters' | 'load'>
  /** The protocol calls this at each start. Without the call, the attacker must take part from the first step. */
  readonly onStart?: (start: ProtocolStart) => void
}

/** The updates of a protocol that quantises them, in one swarm. */
export interface UpdateDescription {
  /** The length of one update, before compression. */
  readonly bytes: number
  /** How many of its values are quantised. The others travel as float32. */
  readonly quantisedValues: number
  /** Whether the model is so small that no parameter is quantised. */
  readonly isExact: boolean
  /** Above this many parameters, no swarm sends exact updates. */
  readonly maxExactParameters: number
  /** Refuses the updates that members refuse in a round. */
  readonly decoder: Decoder<unknown>
  /** Whether the updates of a run with that many rounds are encoded so that they compress well. */
  isCompressible(rounds: number): boolean
  /** Whether a run with that many rounds ends before later updates can correct the quantisation errors. */
  hasLastingErrors(rounds: number): boolean
}

/** A protocol with values for all its parameters. */
export interface Protocol {
  /** The protocol's name and parameters, as reports print them: `draco:code=cyclic`. */
  readonly text: string

  readonly trainer: 'worker' | 'peer'
  /** One role name for each member that does not train, such as `['server', 'server']`. Empty if all members train. */
  readonly servers: readonly string[]
  /** Declared bound on Byzantine servers; 0 if the servers must be trusted. */
  readonly serverF: number
  /** The role of the members whose model is the result of the run. */
  readonly resultRole: string

  /** The rule settings that the protocol uses: `rule` for gradients, `modelRule` for models. */
  readonly rules: readonly ('rule' | 'modelRule')[]
  /** Whether the default `rule` has the clamp. Most published systems prescribe their rule. */
  readonly recommendsClamp?: boolean
  /** The gradients in a round of robust local steps. Only that protocol allows `privacy` and the rule `history`. */
  readonly localSteps?: number
  /** The bits of each value in an update of robust local steps. */
  readonly updateBits?: 1 | 4 | 8
  /** Present if `updateBits` is. */
  readonly describeUpdates?: (plan: ProtocolPlan) => UpdateDescription
  /** Whether the protocol uses the setting `profile`, which selects the number of exchanges in a step. */
  readonly hasProfiles?: boolean
  /**
   * How the training data are distributed among the members that train:
   * - `own`: each has its own samples;
   * - `shared`: all have the same samples, so any of them can compute any batch.
   */
  readonly data: 'own' | 'shared'
  /**
   * Where momentum is applied:
   * - `worker`: to each member's gradient, before it is sent;
   * - `step`: to the aggregated gradient, when the model is updated.
   * @default worker
   */
  readonly momentum?: 'worker' | 'step'

  /**
   * Whether attackers forge a gradient when they compute it, rather than when they send it.
   *
   * Attacks normally forge the plain vector in an outgoing message. They cannot do so if the protocol has already
   * split, encoded or masked the vector. Such a protocol must either set this flag or provide `attackedVectors`.
   */
  readonly forgesAtLearner?: boolean
  /**
   * Returns the adapter through which attacks read and forge encoded vectors. Protocols that send plain vectors need
   * none.
   */
  readonly attackedVectors?: (mesh: Mesh, plan: ProtocolPlan) => AttackedVectors
  /** Returns the rule as rounds apply it, for attackers that try their updates on it. @default `plan.rule` */
  readonly attackedRule?: (plan: ProtocolPlan) => AgreementRule
  /**
   * To how many members a worker or peer sends one message, at most.
   * @default the number of servers, or the number of other members if there are no servers
   */
  readonly maxRecipients?: (plan: ProtocolPlan) => number
  /** Whether every vector goes to all members. If so, simulated attackers can share one forged vector. */
  readonly sendsToAll?: boolean

  /** Whether some messages may get lost (`PublishOptions.lossy`). If so, the daemon opens a UDP socket. */
  readonly isLossy?: boolean
  /** Number of past and future steps whose messages a member's mesh must keep. @default defaultWindow */
  readonly window?: (plan: ProtocolPlan) => number
  /** Whether the protocol can be simulated with messages in any order, without deadlines. */
  readonly toleratesAnyOrder?: boolean
  /** Whether the protocol can read a payload block by block from a file (`Delivery.stored`). */
  readonly canStream?: boolean
  /** True if members leave every vector unchanged after sending it, so that the simulator need not copy it. */
  readonly keepsSentVectors?: boolean
  /** Whether an attacker can stream too. */
  readonly canStreamAttacks?: boolean
  /** Whether a daemon may judge members by the direction of their gradients. Its thresholds are measured for LEARN. */
  readonly judgesGradients?: boolean

  /** Returns the guarantee for these settings, or the error that says why nothing is guaranteed. */
  assess(plan: ProtocolPlan): Guarantee
  /**
   * Returns a function that gives the size limit, encoding and audience of each message, by tag. That function must
   * also know the messages "ready" and "done", which all protocols use (`describeRendezvous`).
   */
  describe(plan: ProtocolPlan, members: readonly Member[]): DescribeTag
  /**
   * Returns the largest traffic from one member to another member in any step up to `lastStep`. The mesh derives its
   * limits on incoming messages from this traffic.
   */
  maxTraffic(plan: ProtocolPlan, lastStep: Step): Traffic
  /** Returns the total traffic of all members in `step`, if nobody attacks or is missing. */
  cost(plan: ProtocolPlan, step: Step): Traffic
  /** Whether all members send the same vectors after a step's first exchange, if nobody attacks or is late. @default false */
  readonly repeatsVectors?: (plan: ProtocolPlan) => boolean

  /** Returns the times that a round with a timetable allows for its transfers. Absent if the protocol has no timetable. */
  readonly waitTimes?: (settings: WaitSettings, plan: ProtocolPlan) => WaitTimes
  /** Without a method, a member that was away cannot take part again. */
  readonly recovery?: RecoveryMethod | undefined
  /** @default each member keeps its own final model, and waits for the others' last messages */
  readonly ending?: ProtocolEnding
  run(mesh: Mesh, learner: Learner, options: RunOptions): AsyncGenerator<StepReport, void, undefined>
}

/** A protocol that users can select by name in `protocolTable`. `make` creates it from its parameters' values. */
export interface ProtocolRow<P extends ParameterSet = ParameterSet> {
  readonly about: string
  /** The protocol's parameters, in the order in which `Protocol.text` lists them. */
  readonly parameters: P
  /** The folder in src/protocols/papers whose README describes the protocol. Variants share a page. @default the protocol's name */
  readonly page?: string
  /** Values that replace the parameters' normal defaults if the founder trains with its own script (`--trainer`). */
  readonly trainerDefaults?: ParameterInputs<P>
  /** Parameters that were added later. `Protocol.text` omits their defaults, so that earlier texts stay the same. */
  readonly printedIfGiven?: readonly string[]
  make(values: Readonly<Record<string, unknown>>): Omit<Protocol, 'text'>
}

/** Creates an entry of the protocol table. The values passed to `make` are typed according to `parameters`. */
export function protocolRow<P extends ParameterSet>(
  about: string,
  parameters: P,
  make: (values: ParameterValues<P>) => Omit<Protocol, 'text'>,
  options: Pick<ProtocolRow<NoInfer<P>>, 'page' | 'trainerDefaults' | 'printedIfGiven'> = {},
): ProtocolRow {
  return { about, parameters, make: (values) => make(values as ParameterValues<P>), ...options }
}

/** The rounds that the schedule spans. A continued run has a schedule of its own. If there are none, the optimiser rests. */
export interface OptimisedRounds {
  /** The step before the first round. */
  readonly after: Step
  readonly last: Step
}
