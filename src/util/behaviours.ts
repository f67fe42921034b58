/**
 * The behaviours that depend on a swarm's edition. A stricter check or a safer default could break a program that works
 * today, so it applies only from the edition that introduces it. docs/upgrading.md summarises them, and
 * python/medoid/_edition.py repeats those that the Python package implements.
 */

export const editions = [1, 2, 3] as const

export type Edition = (typeof editions)[number]

/** Each behaviour, and the edition that introduces it. */
export const behaviours = {
  /**
   * Training pauses while more than f members are missing. In edition 1, 2f + 1 members keep training with a warning,
   * unless the policy is `quorum`. The model then drifts towards their data, and both sides of a partition may train
   * separately. Under `gossip-average` and `local-sgd`, a member that has run ahead may stay alone.
   */
  pauseInOutage: 2,
  /** While f updates are missing, the default rule averages clipped updates. In edition 1 it becomes the median. */
  outageRule: 2,
  /** Small models are sent without quantisation. */
  exactSmallModels: 2,
  /**
   * Larger models are quantised with error feedback. They also take fewer bytes. Edition 1 loses changes smaller than
   * half a quantisation step, which is 1/14 of the largest change in a block.
   */
  errorFeedback: 2,
  /**
   * Checkpoints are more precise after a restart. After a restart among more than f members of 0.5.0, the first
   * checkpoint keeps the previous global model if the new one is mostly quantisation error.
   */
  preciseRestartCheckpoint: 2,
  /**
   * Evaluators do not count for the number of final exchanges. The closing agreement may therefore take more of them.
   */
  exchangesByTrainers: 2,
  /** A stopping daemon gives its script time to save. Edition 1 kills a busy script. */
  gracefulScriptStop: 2,
  /** `receive` raises `AbortedError` if the member is stopped early. In edition 1, the code after the loop runs. */
  abortedScriptLoop: 2,
  /** A script that exchanges no parameter is refused. So is `local=` where it cannot work. */
  strictScriptTensors: 2,
  /** `--from` keeps a script's local tensors. Edition 1 resets them. */
  inheritedLocalTensors: 2,
  /**
   * A Python generator works as `local=`. In edition 1, the tensors that it names are still exchanged, with a warning,
   * so a joining site refuses.
   */
  localGenerators: 2,
  /**
   * Members must have equal label maps and Keras preprocessing. A member with different `label2id`,
   * `trainable_token_indices` or preprocessing layers is refused.
   */
  signedModelFacts: 2,
  /** More of a script's embeddings count as embedding tables. In edition 1, name them in `tables=`. */
  wrappedEmbeddings: 2,
  /**
   * Callbacks count the samples of NumPy and detection batches. The latter are those of torchvision. Edition 1 counts
   * the rows of a batch's first tensor.
   */
  arrayBatchSizes: 2,
  /** Scripts may call `medoid.common_statistics`. */
  commonStatistics: 2,
  /**
   * Files that a script overwrites outside the swarm are restored. medoid skips such a run if their backup does not
   * fit. Edition 1 keeps copies and warns, and restores files only in a private swarm.
   */
  restoredScriptFiles: 2,
  /** A private script trains alone only with `--baseline`. That holds even if it has `validate`. */
  privateBaselineOptIn: 2,
  /**
   * A script's baseline is evaluated in the swarm's rounds. Edition 1 evaluates it only at the end. The script also
   * finds its input files in `state_directory`, and gets no verdict if its `samples` differ from those in the swarm.
   */
  comparableBaseline: 2,
  /**
   * A state directory remembers more options. They are those for the dashboard, calibration, baseline, personalised
   * model and streaming, `--sign-script` and `--trainer-timeout`.
   */
  rememberedOptions: 2,
  /** The founder of `init --from` keeps its `--listen`. */
  inheritedListenAddresses: 2,
  /**
   * `init --from` keeps `lookupTables: auto`. It does so even if that had no effect in the earlier swarm, as with f =
   * 0.
   */
  inheritedAutoTables: 2,
  /** `--swarm-id` refuses the state directory of another swarm. */
  strictSwarmId: 2,
  /**
   * With `--swarm-id`, `up --rounds` refuses unexpected members or rounds. It expects those of its own `--add`,
   * `--drop` and `--rounds`.
   */
  strictNextRun: 2,
  /** An evaluator cannot replace a dropped founder. This concerns `--rounds`. */
  trainingFounder: 2,
  /** An evaluator's script cannot vote for an early end. */
  trainersVoteToEnd: 2,
  /** The swarm may be part of a study. */
  studies: 2,
  /** `initSettings` passes `lookupTables` on to a scenario. */
  simulatedTables: 2,
  /**
   * A swarm may have the defences. Their value `auto` has an effect. Edition 1 refuses `agreement.commitReveal: true`.
   */
  defences: 2,
  /**
   * `init` writes the defences. In edition 2, it does so only if the command has a setting that 0.5.0 does not know.
   */
  defaultDefences: 3,
  /** For listed members, `init` writes `membership.waitForAbsentMs`. */
  absentMembers: 3,
  /** The closing agreement takes at most six exchanges. Edition 2 takes 32 among 71 members at the largest f. */
  shortAgreement: 3,
  /** From ten members on, `init` derives f from n. Edition 2 writes 1. */
  derivedF: 3,
  /** `init` writes fewer comments. `--all-settings` gives the long form. */
  shortSwarmFile: 3,
  /** Kardam gets no momentum, and a smaller learning rate. `init` writes these settings. */
  kardamTraining: 3,
  /**
   * `init` always gives Adam the learning rate 0.001. In edition 2, the published protocols get the rate of SGD, which
   * is far too large.
   */
  adamRate: 3,
  /**
   * Large swarms and studies are shown as summaries. The terminal summarises more than 16 members, and a study's tables
   * more than 12 sites. The status has `swarm.edition`.
   */
  summarisedMembers: 3,
  /**
   * Finished members of large swarms wait longer for the others. That holds among ten or more members, while fewer than
   * n - f have finished.
   */
  finishWithQuorum: 3,
  /**
   * A majority can change a study's sites. In edition 2, all sites that stay must vote, which needs 0.6.0, and a new
   * site passes `--await-vote`.
   */
  studyVotes: 3,
  /**
   * `init --study` allows runs that only evaluate. It writes `study.evaluations: true`, unless the study is private.
   */
  studyEvaluations: 3,
  /** Common standard deviations include differences between members. */
  spreadBetweenSites: 3,
  /**
   * Statistics and metrics of fewer than ten values are withheld. That holds even without `--min-count`. Edition 2 only
   * warns. There, a column that at most half of the members report stays unscaled, or is refused in a table.
   */
  minimumCount: 3,
  /** Buffers may hold common statistics. */
  statisticsInTensors: 3,
  /** A fact includes its pandas index and field names. */
  labelledFacts: 3,
  /** `init --study` refuses invalid values in `--vary`. */
  checkedVariations: 3,
  /** `study up` refuses a `--trainer` that bypasses the frozen code. */
  frozenTrainer: 3,
  /** Sites check the initial model of `study add --from`. They train only if it is the earlier run's final model. */
  checkedSourceRun: 3,
  /** `study add --from` keeps a Flower app's `context.state`. Edition 2 flags the run. */
  continuedFlowerState: 3,
} as const satisfies Readonly<Record<string, Edition>>

export type Behaviour = keyof typeof behaviours

/** Whether a swarm has `behaviour`. Settings without an edition have edition 1. */
export function hasBehaviour(
  { edition = 1 }: { readonly edition?: number | undefined },
  behaviour: Behaviour,
): boolean {
  return edition >= behaviours[behaviour]
}
