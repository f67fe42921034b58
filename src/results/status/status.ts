/**
 * The status of a daemon, and its report at the end of a run. The control socket and `medoid status --json`
 * return the status.
 */

import * as z from 'zod'
import type { ScriptUsage } from '../../model/trainer/script-usage.ts'
import { missCauses } from '../../util/format.ts'
import { comparisonsSchema } from '../scores/comparisons.ts'
import { pooledScoresSchema } from '../scores/pooled-scores.ts'

/** This peer's statistics on an agreement: one or more rounds in which members exchange and aggregate vectors. */
const agreement = z.object({
  /**
   * How far apart the vectors were in the step's first exchange: their largest L2 distance from the aggregate, ignoring
   * the f farthest vectors.
   */
  before: z.number(),
  /** How far apart the vectors were in the step's last exchange. Absent if the step had only one exchange. */
  after: z.number().optional(),
  rounds: z.number(),
  /**
   * True if the vectors came closer together (`after` < `before`), or were already equal up to rounding. Absent if
   * there was only one round.
   */
  shrunk: z.boolean().optional(),
  /**
   * One entry for each round:
   * - `late`: the number of members whose vector did not arrive, and which may be honest.
   * - `factor`: the largest fraction of the differences between honest vectors that can remain after the round. It is
   *   proven for the rule `trmean`, given `late`. Smaller is better: 0.25 leaves at most a quarter, and 1 guarantees
   *   nothing.
   */
  exchanges: z.array(z.object({ late: z.number(), factor: z.number() })),
  /** The number of rounds that no proof covers, because too many vectors were missing. */
  unproven: z.number(),
})

/** The largest number of classes that the status lists. */
export const maxListedClasses = 100

const testResult = z.object({
  /** Null if the model does not predict classes. */
  accuracy: z.number().nullable(),
  /** Null if there are no samples, if a training script reports no loss, or if the loss is not finite. */
  loss: z.number().nullable(),
  samples: z.number(),
  /** The metrics that fit the task, such as `auc`, `meanAbsoluteError` or `perplexity`. */
  metrics: z.record(z.string(), z.number()).optional(),
  /**
   * What medoid has computed from a script's labels and scores: `accuracy`, `loss`, `auc`, `balancedAccuracy` and `f1`,
   * without those that the script reports itself. They are neither published nor signed.
   */
  computed: z.record(z.string(), z.number()).optional(),
  /** The names of the metrics that were NaN or infinite. They are not published. */
  notFinite: z.array(z.string()).optional(),
  /**
   * Present if a training script reported these figures, after an evaluation or after its training. Then `metrics` has
   * the script's own, such as `dice`.
   */
  fromScript: z.enum(['evaluation', 'training']).optional(),
  /** True if the script has no `evaluate`, and so only figures of training. */
  neverEvaluates: z.boolean().optional(),
  /** The metrics of each class. Absent if there are more than `maxListedClasses`. */
  byClass: z
    .array(
      z.object({
        name: z.string(),
        samples: z.number(),
        recall: z.number(),
        precision: z.number(),
        f1: z.number(),
        auc: z.number().nullable(),
      }),
    )
    .optional(),
})

/** The result of a model on one set of test samples. */
export type TestResult = z.infer<typeof testResult>
/** A change of the roster: the member that leaves, the peer that joins, or both. */
const change = z.object({ id: z.string(), out: z.string().optional(), in: z.string().optional() })

const privacy = z.object({
  /** What this run has cost so far, and the most that it may cost. */
  epsilon: z.number(),
  limit: z.number(),
  /** What all runs on these data have cost so far, and the most that they may cost. */
  total: z.number(),
  budget: z.number(),
  /** The delta at which `total` holds. */
  totalDelta: z.number().optional(),
  /** How many more runs like this one fit the budget, once it has ended. */
  runsLeft: z.number().optional(),
  /** True once the ledger has refused a step, so that this member no longer trains. */
  isSpent: z.boolean().optional(),
  delta: z.number(),
  /** What counts as one record, such as `sample` or `value of patient`. */
  unit: z.string(),
  /** The gradient steps that have been paid for, and those of the whole run. */
  steps: z.number(),
  plannedSteps: z.number(),
  /** The standard deviation of the noise on a sum of gradients of length 1. */
  noise: z.number(),
  /** The length of a round's mean noise, in lengths of a clipped gradient. Absent until the data are loaded. */
  noiseRatio: z.number().optional(),
  /** True if the member's own code adds the noise, which the daemon cannot check. */
  isDeclared: z.boolean(),
  /** The path of the ledger. */
  ledger: z.string(),
})

export type PrivacyStatus = z.infer<typeof privacy>

const currentStatus = z.object({
  pid: z.number(),
  peer: z.string(),
  /** The names of present and former members, and those in the settings, by peer id. Absent if nobody has one. */
  names: z.record(z.string(), z.string()).optional(),
  /** This peer's role in the roster. Absent until the roster is known. */
  role: z.string().optional(),
  addresses: z.array(z.string()),
  phase: z.enum(['admission', 'loading', 'ready', 'learning', 'done']),
  swarm: z.object({
    id: z.string(),
    name: z.string(),
    /** The number of members that train. Servers are not included. */
    n: z.number(),
    /** The declared bound on attackers among the members that train. */
    f: z.number(),
    /** One role name for each server of the swarm. Empty if the protocol has no servers. */
    servers: z.array(z.string()),
    /** Those of the n members that only evaluate. */
    evaluators: z.array(z.string()).optional(),
    steps: z.number(),
    model: z.string(),
    protocol: z.string(),
    profile: z.string(),
    rule: z.string(),
    modelRule: z.string(),
    /** The phases in which the protocol aggregates vectors, with the rule of each phase. */
    combines: z.array(z.object({ phase: z.string(), rule: z.string() })),
  }),
  /** The guarantee for this swarm. If there is none, the text starts with `outside the proof`. */
  standing: z.string(),
  outsideProof: z.boolean(),
  /** The attack that this peer runs. Absent for an honest peer. */
  attack: z.string().optional(),
  /** What the attack has done in this process. attack/attack-log.ts explains the counts. */
  attackCounts: z
    .object({
      updates: z.int(),
      forged: z.int(),
      forgedUpdates: z.int().optional(),
      forgedModels: z.int().optional(),
      withheld: z.int(),
      selective: z.int().optional(),
      honestSeen: z.int(),
      blind: z.int(),
      poisoned: z.int().optional(),
      sawEarlierRounds: z.literal(true).optional(),
    })
    .optional(),
  /** How often the attack has asked for a gradient, and got none. Absent if it has never asked. */
  attackGradients: z.object({ asked: z.int(), failed: z.int() }).optional(),
  /** What this member has spent. Absent if the swarm is not private. */
  privacy: privacy.optional(),
  /** The engine that computes the gradients. */
  backend: z.string().optional(),
  /** The name of the graphics card on which the engine computes. Absent if it computes on the processor. */
  gpu: z.string().optional(),
  /** Where a script trains, such as `cuda:0`, or `webgpu` with its adapter. Absent until the script has said so. */
  scriptDevice: z.string().optional(),
  /** Which of `evaluate` and `validate` the script has passed to `join`. Absent without a script. */
  scriptFunctions: z.array(z.string()).optional(),
  /** The other engines of this machine, each with the reason why it is not used. */
  notUsed: z.array(z.object({ engine: z.string(), reason: z.string() })).optional(),
  /** The last completed step. */
  step: z.number(),
  doing: z.string(),
  waitingFor: z.array(z.string()),
  /** Whether the step cannot end because too few members answer. */
  stalled: z.boolean(),
  /** During a stall, or a wait with too few connected members: what to check, and how to go on without the missing ones. */
  stallAdvice: z.string().optional(),
  /** Present from the last step until the members of LEARN have compared their models. The model is not final yet. */
  comparesModels: z.literal(true).optional(),
  members: z.array(
    z.object({
      peer: z.string(),
      name: z.string().optional(),
      role: z.string(),
      /** The member whose place this member took. */
      replaces: z.string().optional(),
      self: z.boolean(),
      evaluatesOnly: z.boolean().optional(),
      connected: z.boolean(),
      /**
       * How this peer reaches the member, or last reached it. `punched` means by NAT hole punching (docs/guides/networks-and-services.md).
       */
      route: z.enum(['direct', 'punched', 'relayed']).optional(),
      /** The member that relays the connection. */
      relay: z.string().optional(),
      /** The transport to the member, or to its relay. */
      transport: z.enum(['tcp', 'websocket']).optional(),
      /** The multiaddrs that the member advertises for itself. */
      addresses: z.array(z.string()).optional(),
      /** The median round trip of the last minute's probes, in milliseconds. */
      roundTripMs: z.number().optional(),
      /** The share of the last minute's probes that had no answer within 3 seconds. */
      loss: z.number().optional(),
      /** The last step in which this peer received a vector from the member; 0 if there is none. */
      lastHeardStep: z.number(),
      /** The number of steps in which the member's vector was missing, or contained no training. */
      missed: z.number(),
      /** The same steps by their cause (docs/guides/outages.md). Absent if there are none. */
      missedBy: z.partialRecord(z.enum(missCauses), z.number()).optional(),
      /** Present while this peer waits for the member because it is still working: how much longer at most. */
      patienceLeftMs: z.number().optional(),
      /** How long the exchanges of this process have waited for the member in all. */
      waitedMs: z.number().optional(),
      /** The member's vote by `medoid members patience`. */
      patienceVoteMs: z.number().optional(),
      /** The member's vote by `medoid members round-limit`. */
      roundLimitVoteMs: z.number().optional(),
      /** Under a rule that weighs sizes: the number of records that the member last claimed, or that the settings fix. */
      size: z.number().optional(),
      /**
       * The influence of the member's vector in the last step:
       * - `distance`: the vector's distance from the aggregate, divided by the median of all vectors' distances. A
       *   typical vector has a value near 1.
       * - `length`: its own length, divided by the median length.
       * - `cosine`: its cosine with the mean direction of the other vectors, without the f that oppose it most. Absent
       *   in large swarms.
       * - `weight`: the vector's weight in the aggregate. Absent if the weight differs between coordinates.
       */
      influence: z
        .object({
          distance: z.number(),
          length: z.number().optional(),
          cosine: z.number().optional(),
          weight: z.number().optional(),
        })
        .optional(),
      /** What happened to the member since this peer started. */
      history: z
        .object({
          /**
           * What happened to the member's vector in each recent step, oldest first: `c` (counted), `i` (ignored) or `m`
           * (missing, or without training).
           */
          recent: z.string(),
          counted: z.number(),
          /** The number of steps in which the member's vector had little weight, or was far from the aggregate. */
          ignored: z.number(),
          /** Under LEARN: how many of all ignored vectors, and of the recent ones, were no outliers or followed a restart. */
          routineDrops: z.object({ total: z.number(), recent: z.number() }).optional(),
          /** How often the member has reconnected. `returnStep` is the step after which it last reconnected. */
          returns: z.number(),
          returnStep: z.number(),
        })
        .optional(),
      /**
       * Bytes received on the sockets that connect this peer to the member. Relayed traffic is attributed to the relay.
       */
      bytesIn: z.number().optional(),
      bytesOut: z.number().optional(),
      /** True for this peer if only other members publish their metrics. */
      isUnpublished: z.boolean().optional(),
      /** The member's last measurement on its own data, if it runs with `--publish-metrics`. Nobody can check it. */
      published: testResult.omit({ byClass: true, computed: true }).extend({ step: z.number() }).optional(),
    }),
  ),
  /**
   * The state of the roster and its changes. Absent until the roster is known, and under protocols whose members are
   * fixed.
   */
  roster: z
    .object({
      digest: z.string(),
      /** The number of votes needed to change the roster. */
      needed: z.number(),
      /** The changes of the roster that have been approved. */
      changes: z.array(change),
      /** The undecided changes, each with the members that vote for it. */
      proposals: z.array(change.extend({ signers: z.array(z.string()) })),
      /** For each member, the index of its share of the data. */
      shares: z.record(z.string(), z.number()),
      /**
       * If this peer trains by a script: `medoid.partition` at each member. Once any member has set `MEDOID_MEMBER`, those
       * that this peer has not heard are left out. Absent up to medoid 0.12.0.
       */
      partitions: z.record(z.string(), z.number()).optional(),
      /** The members that have provably signed conflicting messages. Their removal needs no votes. */
      equivocators: z.array(z.string()),
      /** The command that votes at this peer, such as `npx medoid members`. Absent up to medoid 0.11.0. */
      command: z.string().optional(),
    })
    .optional(),
  /** Statistics on how the members' gradients were exchanged and aggregated in the last step. */
  gradient: agreement.optional(),
  /** Statistics on how the members' models were exchanged and aggregated in the last step. */
  model: agreement.optional(),
  /** The bounds that votes set on the extra time of a working member. Absent while sizes alone decide. */
  patience: z.object({ leastMs: z.number(), mostMs: z.number().optional() }).optional(),
  /** With commitments or a round limit: the limit on a member's training. Unless agreed, it follows the training times. */
  roundLimit: z.object({ ms: z.number(), isAgreed: z.boolean() }).optional(),
  /** With commitments or under LEARN: this process's longest work in one round, with evaluating and saving. */
  longestTrainingMs: z.number().optional(),
  /**
   * With commitments or a round limit: what this peer awaits from `waitingFor`, and for how much longer at most if it
   * has a quorum. Under LEARN, `commitments` means a round's first vectors, `closings` a quorum of its second, and
   * `models` all others.
   */
  wait: z
    .object({
      why: z.enum(['commitments', 'closings', 'updates', 'positions', 'models']),
      leftMs: z.number().optional(),
    })
    .optional(),
  /** The vote on an early end. Absent while no member wants one. */
  ending: z
    .object({
      voters: z.array(z.string()),
      needed: z.number(),
      /** The setting `training.steps`. */
      planned: z.number(),
      /** The last step, once it is decided. `swarm.steps` then has this value too. */
      step: z.number().optional(),
    })
    .optional(),
  /** Time spent since training started, in milliseconds. */
  times: z.object({ compute: z.number(), network: z.number(), rule: z.number(), waiting: z.number() }),
  /**
   * `met` is true while enough members are connected for the swarm's proven guarantee to hold. `lapses` counts how
   * often this stopped being true during training. Absent until the roster is known.
   */
  quorum: z.object({ met: z.boolean(), lapses: z.number() }).optional(),
  /** The number of rounds that no proof covers, because too many vectors were missing. */
  unprovenRounds: z.number(),
  /** The number of exchanges in which absent members counted towards f. Absent if there were none. */
  exchangesWithAbsences: z.number().optional(),
  /** The number of rounds in which too few vectors arrived for the rule, so that trimmed mean replaced it. */
  fallbackRounds: z.number(),
  /** The number of steps that left the model unchanged. */
  refusedSteps: z.number(),
  /**
   * The number of agreements that had at least two rounds. An agreement is a series of rounds that should bring the
   * members' vectors closer together. This peer measures the effect by comparing the first round with the last.
   */
  measuredAgreements: z.number(),
  /** The number of `measuredAgreements` that failed to bring the members' vectors closer together. */
  unshrunkAgreements: z.number(),
  /** Faults of other peers, by peer and fault code. */
  faults: z.array(
    z.object({
      peer: z.string(),
      code: z.string(),
      message: z.string(),
      count: z.number(),
      /** Text that names the step and the message in which the fault was first seen. */
      evidence: z.string().optional(),
    }),
  ),
  /** The name of the metric that `--best` has chosen. */
  leadMetric: z.string().optional(),
  /** The latest result on this peer's own test data. `common` is the result on the data of `--common-test`. */
  evaluation: testResult.extend({ step: z.number(), common: testResult.optional() }).optional(),
  /**
   * The numbers of datagrams that this peer sent, accepted and dropped. Dropped datagrams are counted by
   * reason. Absent if the protocol does not use datagrams.
   */
  datagrams: z
    .object({ sent: z.number(), taken: z.number(), dropped: z.record(z.string(), z.number()) })
    .optional(),
  bytesIn: z.number(),
  bytesOut: z.number(),
  rssBytes: z.number(),
})

const problem = z.object({ code: z.string(), message: z.string() })
/** A warning with `about` is a finding about that member (docs/guides/monitoring.md). */
const warning = problem.extend({ about: z.string().optional() }).readonly()

export const statusSchema = currentStatus.extend({
  /** The error that ended the peer or its training, or that of a script at the end. */
  failure: problem.readonly().exactOptional(),
  /** What seemed wrong with this peer's training, with a member's attendance, or with the script. Absent if nothing did. */
  warnings: z.array(warning).readonly().exactOptional(),
  /** Whether this peer's labels were checked, or why not (docs/guides/monitoring.md). Absent until the check is due. */
  labelCheck: z
    .enum(['checked', 'not-run', 'no-labels', 'one-class', 'few-samples', 'inconclusive'])
    .optional(),
  /** The number of test samples of each class. Only a rehearsed script without the balanced loss reports it. */
  labelCounts: z.array(z.number()).readonly().optional(),
  /**
   * The results of all sites' cases together, once the run is done, if a member passes `--publish-scores`. The first entry
   * is of the training sites. Sites that only evaluate have an entry of their own.
   */
  pooledScores: z.array(pooledScoresSchema).optional(),
  /** The gains over training alone and the personalised models' results, of the members that pass `--publish-own`. */
  comparisons: comparisonsSchema.optional(),
  /** What this peer had counted about the members that have left since it started. */
  formerMembers: z
    .array(currentStatus.shape.members.element.omit({ self: true, connected: true }))
    .optional(),
  /** While the run waits for absent members: the time after which it starts without them. */
  startsInMs: z.number().optional(),
  /** With `membership.waitForAbsentMs`: who has been absent so far, and in the end what the record says. */
  attendance: z
    .object({
      absentAtStart: z.array(z.string()),
      absentThroughout: z.array(z.string()),
      toleratedAttackers: z.number(),
    })
    .optional(),
  /**
   * The record of the finished run (docs/guides/models.md): its file, the digest of this peer's final weights, the members that
   * vouch for them, and how many `medoid verify` needs.
   */
  record: z
    .object({
      path: z.string(),
      digest: z.string(),
      signers: z.array(z.string()),
      needed: z.number(),
      /** If too few vouch: the members for whose model enough do. */
      takeFrom: z.array(z.string()).optional(),
      /** How many step numbers were skipped after restarts, or observed by too few signers. Absent if none. */
      unobservedSteps: z.number().optional(),
      /** How many further steps took place, but are not in the model, because a restart has lost them. Absent if none. */
      lostSteps: z.number().optional(),
    })
    .optional(),
})

export type DaemonStatus = z.infer<typeof statusSchema>

export type LabelCheckState = NonNullable<DaemonStatus['labelCheck']>

/** The combined test results of the training sites, or of the evaluating sites. */
export type ResultSummary = {
  members: number
  step: number
  samples: number
  /** Includes loss and accuracy. */
  metrics: Record<string, number>
  /** The metrics that cannot be pooled, such as an AUC. Their figure is the mean of the sites, weighted by samples. */
  meansOfSites?: string[]
  /** The sites that do not count, each with the reason. */
  leftOut?: string[]
  evaluatesOnly?: boolean
}

/** The result of `runDaemon`, which `medoid up --report` writes to a file. */
export interface DaemonReport extends DaemonStatus {
  /** The durations of the last `maxStepDurations` steps, in milliseconds. */
  readonly stepMs: readonly number[]
  /** The path of the saved model. Absent if no model was saved: for an attacker, and after a failure. */
  readonly modelPath?: string
  /**
   * The summary of the training sites' results, which `medoid up` adds. `evaluators` has that of the evaluating sites.
   * If no training site has published a result, this is the evaluating sites' summary.
   */
  readonly pooled?: (ResultSummary & { evaluators?: ResultSummary }) | undefined
  /** The best round by the option `best`. */
  readonly best?:
    | Readonly<{ metric: string; step: number; value: number; samples: number; path: string }>
    | undefined
  /** True if the script of `medoid up --trainer` asks for a model of its own. */
  readonly validates?: boolean
  /** True if that script has weights that are not exchanged, and may differ between members. */
  readonly keepsWeights?: boolean
  /** True if that script has changed the statistics of BatchNorm until the end, without `freeze_batch_norm`. */
  readonly movesStatistics?: boolean
  /** For `medoid up --trainer`: the settings that the script has never read, and whether it left a study's frozen code. */
  readonly scriptUsage?: ScriptUsage
  /** True if this start has trained nothing, because the state directory already held the finished run. */
  readonly isRepeated?: boolean
  /** The duration of the whole run, in seconds, from the call of `runDaemon`. */
  readonly seconds: number
}

/** The largest number of step durations in a report. With steps of 100 ms, this covers an hour. */
export const maxStepDurations = 36_000

/** Stores the last `maxStepDurations` durations. */
export class StepDurations {
  #durations: number[] = []

  readonly add = (stepMs: number): void => {
    this.#durations.push(Math.round(stepMs * 100) / 100)
    // Shorten the list only when it is twice as long as needed, because shortening copies it.
    if (this.#durations.length > 2 * maxStepDurations)
      this.#durations = this.#durations.slice(-maxStepDurations)
  }

  values(): number[] {
    return this.#durations.slice(-maxStepDurations)
  }
}
