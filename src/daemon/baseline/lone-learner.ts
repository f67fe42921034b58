/** Trains and evaluates a member's built-in or ONNX model outside the swarm. */
import type { Evaluation, Learner } from '../../model/learner.ts'
import type { BackendChoice, LearnerOptions, LocalLearner } from '../../model/learner-options.ts'
import { startLearner } from '../../model/thread/worker-learner.ts'
import { takeRounds } from '../../model/training/train-rounds.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { abortable } from '../../util/signal.ts'
import type { BestMetric } from '../state/best-round.ts'
import { modelPath } from '../state/state-directory.ts'
import { CheckpointCollector, type Checkpoints } from './blends.ts'
import type { Candidate } from './personalised-model.ts'
import { fieldsOfFigures, type Tested } from './scores.ts'
import { readStoredLearner, type TrainedMember } from './stored-learner.ts'

export interface BaselineOptions {
  readonly backend: BackendChoice
  /** See `LearnerOptions.threads`. */
  readonly threads?: number
  /** Whether the member calibrates its outputs, as in `DaemonOptions`. @default true */
  readonly calibration?: boolean | undefined
  /** Whether to make a model of the member's own. */
  readonly own: boolean
  /** The metric of `--metric`. @default one that suits the task */
  readonly metric?: BestMetric | undefined
  readonly signal: AbortSignal
}

/** What every training of one member needs. */
export interface LoneMember {
  /** The state directory. */
  readonly data: string
  readonly swarm: ResolvedSwarm
  readonly options: LearnerOptions
  /** The rounds of a training, by the model from which it starts. */
  readonly rounds: Readonly<Record<Candidate['from'], number>>
  /** For how many members' gradients the learner stands. @default 1 */
  readonly sites?: number
  readonly metric: BestMetric | undefined
  readonly signal: AbortSignal
}

/** @param ownRoundsOf returns the rounds of fine-tuning, given those of the run */
export async function openLoneMember(
  trained: TrainedMember,
  { backend, threads, calibration, metric, signal }: BaselineOptions,
  ownRoundsOf: (steps: number) => number,
): Promise<LoneMember> {
  const { swarm, options } = await readStoredLearner(trained, backend)
  // No other member teaches the rare classes now.
  // In the swarm, balanced batches leave out a member's rarest classes. The baseline trains on them too.
  const lone = { ...options, threads, calibration, minClassSamples: 1 }
  const { steps } = swarm.settings.training
  const rounds = { swarm: ownRoundsOf(steps), first: steps }
  return { data: trained.data, swarm, options: lone, rounds, metric, signal }
}

/** Starts a learner in a thread of its own, with a new optimiser, and closes it after `use`. */
export async function withLearner<T>(
  { data, swarm, options, rounds: { swarm: steps }, signal }: LoneMember,
  { from, validates }: Pick<Candidate, 'from'> & { readonly validates?: true },
  use: (learner: LocalLearner) => Promise<T>,
): Promise<T> {
  const { rate, warmUp = 0 } = options.schedule
  const shortening = Math.ceil(swarm.settings.training.steps / steps)
  const schedule = { kind: 'cosine', rate, steps, warmUp: Math.floor(warmUp / shortening) } as const
  const start = from === 'swarm' && { weights: modelPath(data), schedule }
  const learner = await startLearner(
    { ...options, ...start, data: { ...options.data, validates } },
    { signal },
  )
  try {
    return await abortable(use(learner), signal)
  } finally {
    await learner.close()
  }
}

/** Takes the steps of a swarm of one under `local-steps`. Other protocols take one gradient in a round. */
export function trainRounds(
  { swarm: { settings, protocol }, sites = 1 }: LoneMember,
  learner: Learner,
  rounds: number,
  afterRound?: (round: number) => Promise<void>,
): Promise<void> {
  const growingBatch = settings.agreement.growingBatch ? settings.training.batch : undefined
  const stepsPerRound = sites * (protocol.localSteps ?? 1)
  return takeRounds(learner, { rounds, stepsPerRound, growingBatch, afterRound })
}

/** Trains a learner that has started at `from`. Returns undefined if it diverges. */
export async function trainCheckpoints(
  member: LoneMember,
  learner: LocalLearner,
  from: Candidate['from'],
): Promise<Checkpoints | undefined> {
  const rounds = member.rounds[from]
  const collector = new CheckpointCollector(from, rounds, { layout: learner.summary.layout })
  await trainRounds(member, learner, rounds, async (round) => {
    if (round >= collector.firstAveraged) collector.add(await learner.parameters(), round)
  })
  const { checkpoints } = collector
  return checkpoints?.last.every(Number.isFinite) ? checkpoints : undefined
}

/** Evaluates on at most `samples` of the learner's test samples. */
export async function testLearner(learner: Learner, samples?: number): Promise<Tested> {
  return testedOf(await learner.evaluate({ keepsCases: true, ...(samples !== undefined && { samples }) }))
}

export function testedOf({ samples, accuracy, loss, figures, cases }: Evaluation): Tested {
  return {
    samples,
    accuracy: Number.isNaN(accuracy) ? null : accuracy,
    loss: Number.isFinite(loss) ? loss : null,
    hasDiverged: !Number.isFinite(loss),
    ...(figures && fieldsOfFigures(figures)),
    cases,
  }
}
