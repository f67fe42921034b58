/** The options of `runDaemon`, with their defaults. */

import type { AggregatorOptions } from '../../gar/threads/aggregator.ts'
import type { Learner } from '../../model/learner.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import type { FeatureStatistics } from '../../model/trainer/feature-statistics.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { peerError } from '../../peer/errors.ts'
import type { Certificate } from '../../peer/network/certificate.ts'
import { withUsableAddresses } from '../../peer/network/given-addresses.ts'
import { parseInvitation } from '../../peer/network/invitation.ts'
import type { PublishOwn } from '../../results/scores/own-results.ts'
import type { DaemonReport, DaemonStatus } from '../../results/status/status.ts'
import type { OwnRuleCopy } from '../../settings/swarm-file/own-rule-setting.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf, silentLog } from '../../util/log.ts'
import type { AttackChoice } from '../learner/attacker.ts'
import type { KnownSwarm, SwarmOrigin } from '../membership/find-swarm.ts'
import type { RoundStop } from '../recovery/round-stop.ts'

// To add a flag of `up` (`publishMetrics` is an example):
// 1. Declare it in cli/swarm/declare.ts, add it to the flags in up.ts, and pass it on as a field here.
//    Give `runDaemon` the same checks in daemon/embedded/embedded-checks.ts.
// 2. If a restart must remember it, add an optional field to daemon/state/stored-options.ts, and a flag that undoes it.
// 3. If it sends anything that depends on a member's data, refuse it for private swarms in privacy-choices.ts.
// 4. List it in coverage.ts and up-words.ts of test/scenarios/operator, and run `npx node scripts/settings.ts`.
export interface DaemonOptions {
  /**
   * The path of the state directory, which contains the key, the membership and the model. It is created if it
   * does not exist.
   */
  readonly data: string
  /** Where the peer gets the description of its swarm. */
  readonly origin: SwarmOrigin
  /**
   * The name by which the other members know this one (docs/guides/swarms.md).
   * @default the name in `membership.names`, or else that of the last start in `data`, or else none
   */
  readonly name?: string | undefined
  /**
   * Your own learner, with your own model and data. In the swarm file, set `model` to the number of parameters
   * (`learner.dimension`). The daemon applies `training.momentum` for you. It does not close the learner at the end of
   * the run. In a private swarm, it must be a `PrivateLearner`.
   *
   * In a swarm of scripts, `gradient` must return the update of a whole round, and `training.momentum: 0` keeps medoid
   * from smoothing it. The learner's weights have the name `parameters`, so the scripts must join with that one tensor.
   * @default a learner that trains the swarm's model on `dataset`, in a thread
   */
  readonly learner?: Learner | undefined
  /**
   * Creates `learner` once the swarm's settings are known, and before this peer asks to join.
   * @default none
   */
  readonly learnerFor?: ((swarm: KnownSwarm) => Promise<Learner>) | undefined
  /**
   * For `medoid up`: whether `learnerFor` starts a script, which may choose its data by the member's number. If only the
   * roster gives that number, the script starts after this peer has joined.
   * @default false
   */
  readonly learnerNeedsNumber?: boolean | undefined
  /**
   * For `medoid up`: the further steps for a script that asks for common statistics.
   * @default none
   */
  readonly statisticsSteps?: StatisticsSteps | undefined
  /**
   * Your own rule for gradients. In the swarm file, set `agreement.rule` to `own:ID`, where ID is `ownRule.id`. Every
   * member must pass the same rule.
   * @default the built-in rule that the swarm names
   */
  readonly ownRule?: OwnRuleCopy | undefined
  /**
   * Multiaddrs on which this peer listens. With an empty list, this peer only dials out, and members relay for it.
   * @default a free TCP port. Other machines can reach it if this peer founds a swarm with listed members or with
   *   `admitAnyone`, joins one on another machine, or was reachable at its admission
   */
  readonly listen?: readonly string[] | undefined
  /**
   * Whether the founder of a swarm without listed members gives its places to the first peers that ask from any machine.
   * @default false
   */
  readonly admitAnyone?: boolean | undefined
  /**
   * Multiaddrs at which other peers can dial this peer.
   * @default the addresses on which this peer listens
   */
  readonly announce?: readonly string[] | undefined
  /**
   * The certificate for addresses that end in `/tls/ws`.
   * @default a self-signed one
   */
  readonly certificate?: Certificate | undefined
  /**
   * Whether to ask the router to forward this peer's ports.
   * @default false
   */
  readonly upnp?: boolean | undefined
  /**
   * Whether to find the swarm in the local network, and to let others find it.
   * @default false
   */
  readonly mdns?: boolean | undefined
  /**
   * The backend that computes gradients. Not used with `learner`.
   * @default auto: the fastest backend on this machine
   */
  readonly backend?: BackendChoice | undefined
  /**
   * The threads and kernels that compute the aggregation rules.
   * @default a thread for each processor, and the fastest kernels on this machine
   */
  readonly rules?: AggregatorOptions | undefined
  /**
   * Whether to keep the vectors of members on disk, and to stream them into the rules (docs/guides/large-models.md).
   * @default true if the model is large and the protocol can stream
   */
  readonly stream?: boolean | undefined
  /**
   * The file or directory with this peer's own data.
   * @default MNIST, if the swarm trains on it
   */
  readonly dataset?: string | undefined
  /** The file or directory with test samples that all members have. Not used with `learner`. */
  readonly commonTest?: string | undefined
  /**
   * Whether results on this peer's own test data are calibrated to its class frequencies. Not used with `learner`.
   * @default true
   */
  readonly calibration?: boolean | undefined
  /**
   * The most that a run may cost this member (docs/guides/privacy.md). With it, the peer refuses a swarm that is not private.
   * @default that of the last start in `data`, or else the swarm's
   */
  readonly epsilon?: number | undefined
  /**
   * The most that all runs on these data may cost together. It is fixed once anything is spent.
   * @default the epsilon of the first run
   */
  readonly budget?: number | undefined
  /**
   * The file that records what these data have spent. False allows a swarm that is not private on data with a ledger.
   * @default the ledger that belongs to the real path of `dataset`
   */
  readonly ledger?: string | false | undefined
  /**
   * The column that the swarm must have as `data.group`, so that it protects all rows of a patient together.
   * @default that of the last start in `data`, or else any
   */
  readonly unit?: string | undefined
  /** The attack that this peer runs, to test a swarm's resilience. */
  readonly attack?: AttackChoice | undefined
  /**
   * Whether to start a swarm that has no proven guarantee.
   * @default false
   */
  readonly outsideProof?: boolean | undefined
  /**
   * Whether to tell the other members the loss and the metrics on this peer's test data.
   * @default false
   */
  readonly publishMetrics?: boolean | undefined
  /**
   * Whether to send the other members grouped scores of the final model on this peer's test data, once in the run. A
   * `learner` must return `cases` from `evaluate`.
   * @default false
   */
  readonly publishScores?: boolean | undefined
  /**
   * Whether to send the other members this peer's gain over training alone, and grouped scores of its personalised model,
   * once in the run. The peer then waits for the others that do so.
   * @default false
   */
  readonly publishOwn?: boolean | undefined
  /**
   * The least number of values from which a statistic, a category or a metric that this peer sends may come.
   * @default 10
   */
  readonly minCount?: number | undefined
  /** Whether to refuse a swarm that does not list this peer under `membership.evaluators`. @default false */
  readonly evaluateOnly?: boolean | undefined
  /** The SHA-256 of this member's training script in hex, for its statement in the record. */
  readonly scriptDigest?: string | undefined
  /**
   * The metric by which this peer keeps its best round beside the last: `auc`, `loss`, or `max:NAME` and `min:NAME`.
   * @default keeps only the last round
   */
  readonly best?: string | undefined
  /** Called after each measurement of the model. */
  readonly onEvaluation?: ((evaluation: NonNullable<DaemonStatus['evaluation']>) => void) | undefined
  /** Called for each measurement that another member publishes. Nobody has checked it, not even its step. */
  readonly onPublished?:
    | ((peer: string, measurement: NonNullable<DaemonStatus['members'][number]['published']>) => void)
    | undefined
  /** @default no log */
  readonly log?: Log | undefined
  /** Called once, just before `onRunning`. A joining peer has got the settings from the founder. */
  readonly onSettings?: ((settings: SwarmSettings) => void) | undefined
  /** Called once, as soon as the swarm is known, with a function that returns the current status. */
  readonly onRunning?: ((status: () => DaemonStatus) => void) | undefined
  /**
   * Called with the report before `runDaemon` resolves, also at each later start of a finished run. Meanwhile the peer
   * holds its state directory, stays connected, and answers status requests. If it rejects, so does `runDaemon`.
   * @default none
   */
  readonly onFinished?: ((report: DaemonReport, publishOwn: PublishOwn) => Promise<void> | void) | undefined
  /**
   * For the founder of a study: answers the polls of its sites while this peer holds the port.
   * @default polls are not served
   */
  readonly answerPoll?: ((poll: string, caller: string) => Promise<string | undefined>) | undefined
  /**
   * For `medoid up`: delays `signal` after a scheduler's warning, until the round has ended.
   * @default no delay
   */
  readonly roundStop?: RoundStop | undefined
  /**
   * When this signal aborts, the peer leaves the swarm, and `runDaemon` rejects with the signal's reason.
   * @default never aborts
   */
  readonly signal?: AbortSignal | undefined
}

type Defaults = 'announce' | 'backend' | 'rules' | 'outsideProof' | 'log' | 'signal'

/** `DaemonOptions`, with defaults for all missing options. */
export type CompleteOptions = Omit<DaemonOptions, Defaults> & {
  readonly [K in Defaults]: NonNullable<DaemonOptions[K]>
}

/** Also warns of each address that can never work. @throws PEER_BAD_ADDRESS */
export function completeOptions(options: DaemonOptions): CompleteOptions {
  const { listen, announce = [], log = silentLog } = options
  const warn = (warning: CodedError) => log.warn(...logLineOf(warning))
  const usable = withUsableAddresses({ listen: listen ?? [], announce }, warn)
  return {
    ...options,
    listen: listen && usable.listen,
    announce: usable.announce,
    origin: withUsableOrigin(options.origin, warn),
    dataset: options.dataset ?? (options.origin.kind === 'found' ? options.origin.swarm.dataset : undefined),
    backend: options.backend ?? 'auto',
    rules: options.rules ?? {},
    outsideProof: options.outsideProof ?? false,
    log,
    signal: options.signal ?? new AbortController().signal,
  }
}

function withUsableOrigin(origin: SwarmOrigin, warn: (warning: CodedError) => void): SwarmOrigin {
  if (origin.kind !== 'join' || origin.address === '') return origin
  const invitation = parseInvitation(origin.address, warn)
  const [expected, found] = [origin.swarmId, invitation.swarmId]
  if (expected !== undefined && found !== undefined && expected !== found)
    throw peerError({ code: 'PEER_WRONG_SWARM', expected, found })
  return { ...origin, ...invitation }
}

export interface StatisticsSteps {
  /** Only the wording of errors depends on this. */
  readonly isJavaScript: boolean
  /** Starts the script until it asks, and returns the statistics of this member's samples. */
  readOwn(swarm: KnownSwarm): Promise<FeatureStatistics>
  /** At the founder: completes the outline with the model of the script that `learnerFor` has started. */
  describeModel(outline: KnownSwarm, script: Trainer): Promise<ResolvedSwarm>
}

/** Whether the caller supplies the learner, now or later. */
export const bringsLearner = ({
  learner,
  learnerFor,
}: Pick<DaemonOptions, 'learner' | 'learnerFor'>): boolean => (learner ?? learnerFor) !== undefined
