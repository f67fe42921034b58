/**
 * The interface between a learning protocol and the programs that run it: the daemon and the simulator. A protocol
 * consists of its roles, its messages, its guard, and the code that each member runs. This code is an async generator
 * that takes a mesh and a learner, and yields a report after every step.
 *
 * n and f count only the members that train, not the servers.
 */
import type { AgreementPlan, Guarantee } from '../agreement/guard.ts'
import type { LearnOptions } from '../agreement/learn.ts'
import type { StepReport } from '../agreement/step-report.ts'
import type { DescribeTag, Member, Mesh, Step, Tag } from '../mesh/mesh.ts'
import type { Learner } from '../model/learner.ts'
import type { ParameterSet, ParameterValues } from '../util/parameter.ts'

/** The settings of a swarm that determine a protocol's guarantee, messages and costs. */
export interface ProtocolPlan extends AgreementPlan {
  /** Number of parameters of the model: the length of every vector. */
  readonly dimension: number
}

/** The options of a run. Every protocol takes the options of LEARN, and ignores the options that it does not need. */
export type RunOptions = ProtocolPlan & LearnOptions & ReturnOptions

/** How a member that was away starts again. Only for protocols with `catchUp`. */
export interface ReturnOptions {
  /** The model with which all members started the run, [d]. @default the learner's model */
  readonly firstModel?: Float32Array | undefined
  /**
   * Whether this member missed step `firstStep` - 1, and so needs the other members' model. False if all members start
   * or resume together, each with its own model.
   * @default `firstStep` > 1
   */
  readonly isBehind?: boolean | undefined
}

/**
 * Tells the daemon how an absent member rejoins the run. Only for protocols that fetch the current model themselves.
 */
export interface CatchUp {
  /**
   * Returns the tag of the message that every member publishes in `step`. Once n - f of these messages have arrived, a
   * returning member can take part in the next step.
   */
  readonly update: (step: Step) => Tag
  /**
   * How many steps a member reserves with one disk write. Before it publishes in a step, a member records that step on
   * disk, so that it cannot send conflicting messages after a restart.
   */
  readonly blockSteps: number
  /** Wraps `mesh` so that the models that members exchange arrive as plain float32 vectors, however they were sent. */
  readonly decodeModels: (mesh: Mesh) => Mesh
}

/** Traffic in one step. A message to k members counts as k messages. `bytes` is the total length of the payloads. */
export interface Traffic {
  readonly messages: number
  readonly bytes: number
}

/** Decodes the protocol's messages for an attack, and encodes the vectors that the attack forges. */
export interface AttackedVectors {
  /**
   * Applies an attack to the attacker's mesh, and returns the mesh on which its protocol code must run.
   *
   * @param attack wraps a mesh to forge its messages. It sees the vectors decoded, as float32 messages of kind `value`
   */
  wrapMesh(attack: (mesh: Mesh) => Mesh): Mesh
  /** Returns replacements for `learner.parameters` and `learner.load` that also record the attacker's current model. */
  observe(learner: Learner): Pick<Learner, 'parameters' | 'load'>
}

/** A protocol with values for all its parameters. */
export interface Protocol {
  /** The protocol's name and parameters, as reports print them: `draco:code=cyclic`. */
  readonly text: string

  readonly trainer: 'worker' | 'peer'
  /** One role for each server. The first members in the member list get these roles, in the same order. */
  readonly servers: readonly string[]
  /** Declared bound on Byzantine servers; 0 if the servers must be trusted. */
  readonly serverF: number
  /** The role of the members whose model is the result of the run. */
  readonly resultRole: string

  /** The rule settings that the protocol uses: `rule` for gradients, `modelRule` for models. */
  readonly rules: readonly ('rule' | 'modelRule')[]
  /** Whether the setting `profile` (agreement/profile.ts) applies to the protocol. */
  readonly hasProfiles?: boolean
  /**
   * How the training data are distributed. `own`: each member that trains has its own samples. `shared`: they all have
   *   the same samples, so any of them can compute any batch.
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
   * Whether attackers forge a gradient when they compute it, rather than when they send it. A protocol that sends
   * encoded or secret vectors needs either this flag or `attackedVectors`.
   */
  readonly forgesAtLearner?: boolean
  /**
   * Returns the adapter through which attacks read and forge encoded vectors. Protocols that send plain vectors need
   * none.
   */
  readonly attackedVectors?: (mesh: Mesh) => AttackedVectors
  /**
   * Largest number of recipients of a message from a member that trains.
   * @default all servers if workers train; all other members if peers train
   */
  readonly maxRecipients?: (plan: ProtocolPlan) => number
  /** Whether every vector goes to all members. If so, a simulation can forge one vector for all attackers. */
  readonly sendsToAll?: boolean

  /** Whether some messages may get lost (`PublishOptions.lossy`). If so, the daemon opens a UDP socket. */
  readonly isLossy?: boolean
  /** Number of past and future steps whose messages a member's mesh must keep. @default defaultWindow */
  readonly window?: (plan: ProtocolPlan) => number
  /** Whether the protocol can be simulated with messages in any order, without deadlines. */
  readonly toleratesAnyOrder?: boolean
  readonly canRejoin?: boolean
  /** Whether the protocol can read a payload block by block from a file (`Delivery.stored`). */
  readonly canStream?: boolean
  /** Whether members never change a vector after sending it. If so, the simulator does not copy sent vectors. */
  readonly keepsSentVectors?: boolean

  /** Returns the guarantee for these settings, or the error that says why nothing is guaranteed. */
  assess(plan: ProtocolPlan): Guarantee
  /**
   * Returns a function that gives the size limit, encoding and audience of each message, by tag. It must also cover the
   * messages by which members wait for each other at the start and the end (`describeRendezvous`).
   */
  describe(plan: ProtocolPlan, members: readonly Member[]): DescribeTag
  /**
   * Returns the largest traffic from one member to another member in any step up to `lastStep`. The mesh derives its
   * limits on incoming messages from this traffic.
   */
  maxTraffic(plan: ProtocolPlan, lastStep: Step): Traffic
  /** Returns the total traffic of all members in `step`, if nobody attacks or is missing. */
  cost(plan: ProtocolPlan, step: Step): Traffic
  /**
   * Tells a member that was absent where to find the current model. The returned function gives the tag under which
   * members exchange their models at the end of a step. The member combines n - f of these models and resumes.
   *
   * Undefined if members exchange no models. With `catchUp`, the exchange is certain only after the last step.
   */
  readonly models?: (plan: ProtocolPlan) => ((step: Step) => Tag) | undefined
  readonly catchUp?: CatchUp
  /**
   * Whether a member that was absent catches up by requesting the current model from the members with `resultRole`. Set
   * this if a model is all that it needs to resume, and the protocol does not define `models`.
   */
  readonly handsOver?: boolean
  run(mesh: Mesh, learner: Learner, options: RunOptions): AsyncGenerator<StepReport, void, undefined>
}

/** Whether a member that was away can take part again. */
export function canReturn({
  protocol,
  plan,
}: {
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
}): boolean {
  return protocol.handsOver === true || protocol.models?.(plan) !== undefined
}

/** A row of `protocolTable`. */
export interface ProtocolRow {
  readonly about: string
  /** The protocol's parameters, in the order in which `Protocol.text` lists them. */
  readonly parameters: ParameterSet
  /** Name of the protocol's page in docs/protocols. Variants share a page. @default the protocol's name */
  readonly page?: string
  make(values: Readonly<Record<string, unknown>>): Omit<Protocol, 'text'>
}

/** Creates an entry of the protocol table. The values passed to `make` are typed according to `parameters`. */
export function protocolRow<P extends ParameterSet>(
  about: string,
  parameters: P,
  make: (values: ParameterValues<P>) => Omit<Protocol, 'text'>,
  options: Pick<ProtocolRow, 'page'> = {},
): ProtocolRow {
  return { about, parameters, make: (values) => make(values as ParameterValues<P>), ...options }
}
