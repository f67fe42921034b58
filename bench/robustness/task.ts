/** What the command needs from a task. */
import type { Attack } from '../../src/attack/parse-attack.ts'
import type { AttackerResult } from '../../src/lab/results.ts'
import type { Method } from './methods.ts'
import type { ObservedRound } from './round-recorder.ts'

export interface Run {
  readonly method: Method
  readonly seed: number
  /** The attack of the last f sites. */
  readonly attack: Attack | undefined
  /** For a method that lacks an honest site: that site. Its updates do not count. */
  readonly ignoredSite?: number
  /** What to measure during the run. It costs time, and changes no result. */
  readonly records: { readonly curve: boolean; readonly rounds: boolean }
}

/** Scores are those of the sites that never attack, so all runs of a task share their test samples. */
export interface Outcome {
  /** The accuracy, or the task's own score. Null if the run diverged or stalled. */
  readonly score: number | null
  /** Why there is no score. */
  readonly failure?: string
  /** The mean AUC within a site, for two classes. For more, the mean AUC of a class against the rest. */
  readonly auc?: number
  /** The expected calibration error of the model's own probabilities. */
  readonly calibrationError?: number
  /** The same for the probabilities that the balanced loss gives each site. */
  readonly siteCalibrationError?: number
  /** The share of the other classes' test images that a backdoor's trigger turns into class 0. */
  readonly backdoorSuccess?: number
  /** The digest of the first honest site's final model. */
  readonly model?: string
  /** The duration of the run, if the task gives its sites computing times. */
  readonly virtualMinutes?: number
  /** Pairs of a round and the score after it. */
  readonly curve: readonly (readonly [number, number])[]
  readonly attackers: readonly AttackerResult[]
  /** The simulator's warnings about the training scripts. */
  readonly warnings?: readonly string[]
  /** The rounds as the first site saw them. */
  readonly rounds?: readonly ObservedRound[]
  /** The CPU time of another process. */
  readonly scriptSeconds?: number
}

export interface Task {
  /** The number of sites that never attack. */
  readonly honestSites: number
  /** Returns everything besides the seed and the attack that decides a run, without reading any data. */
  settings(method: Method): unknown
  /** @param data the folder that has a folder for each data set */
  run(run: Run, data: string): Promise<Outcome>
  /** Releases what the runs share, such as a process or files. */
  close(): Promise<void>
}
