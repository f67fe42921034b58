/** The result of a rehearsal, which `--report` writes to a file. */

import type { AttackCounts } from '../../attack/attack-log.ts'
import { parseAttack } from '../../attack/parse-attack.ts'
import type { SplitLog } from '../../attack/split-log.ts'
import type { MemberVerdict } from '../../daemon/baseline/compare-with-swarm.ts'
import type { FineTuning } from '../../daemon/baseline/fine-tuning.ts'
import type { OwnModel } from '../../daemon/baseline/personalised-model.ts'
import type { Measured } from '../../daemon/baseline/scores.ts'
import type { Comparisons } from '../../results/scores/comparisons.ts'
import type { PooledScores } from '../../results/scores/pooled-scores.ts'
import type { DaemonReport, DaemonStatus, TestResult } from '../../results/status/status.ts'
import { isScriptPath } from '../../settings/script-file.ts'
import type { RehearsalMember } from './members.ts'

export interface RehearsalReport {
  readonly swarm: Pick<
    DaemonStatus['swarm'],
    'n' | 'f' | 'rule' | 'modelRule' | 'protocol' | 'steps' | 'model'
  >
  readonly seconds: number
  /** The largest distance between two honest models, divided by their mean norm; null if training diverged. */
  readonly spread: number | null
  /** The error that ended training at an honest member before the last step, or of a script at the end; null without one. */
  readonly failure: DaemonReport['failure'] | null
  /** True if the sites' class frequencies differ, and their script could use the balanced loss. Otherwise absent. */
  readonly suggestsBalancedLoss?: boolean
  /** The results of all honest members' cases together. Absent without class scores, and in a private swarm. */
  readonly pooledScores?: readonly PooledScores[] | undefined
  /** Each site's gain, and the pooled results of the personalised models and the reference. Absent without a baseline. */
  readonly comparisons?: Comparisons | undefined
  /** The members, in the order of the roster. */
  readonly peers: readonly MemberReport[]
}

/** The measurements are the last ones on the member's own test data. They are null for an attacker. */
export interface MemberReport {
  readonly peer: string
  readonly pid: number
  readonly role: string
  readonly dataset: string | null
  readonly honest: boolean
  readonly attack: string | null
  /** How many updates an attacker forged and saw. Absent for an honest member. */
  readonly attackCounts?: AttackCounts | undefined
  /** How often an attacker asked for a gradient, and got none. Absent if it never asked. */
  readonly attackGradients?: DaemonStatus['attackGradients']
  /** Null if the model does not predict classes, or if the script reports no accuracy. */
  readonly accuracy: number | null
  /** Null if the loss is not finite, or if the script reports none. */
  readonly loss: number | null
  /** The number of test samples; 0 if a script does not count them. */
  readonly samples: number
  /** The round after which the model was last measured. */
  readonly measuredStep?: number | undefined
  /** The number of training samples, if the rule weighs members by it. */
  readonly trainingSamples?: number | undefined
  /** The metrics that fit the task, such as `auc`, or the script's own metrics. */
  readonly metrics: Readonly<Record<string, number>>
  /** What medoid has computed from the script's labels and scores, such as `auc`. The script's own are left out. */
  readonly computed?: Readonly<Record<string, number>>
  /** When the script measured: in an `evaluation`, or in its last `training`. Null without a script. */
  readonly fromScript: TestResult['fromScript'] | null
  /** What seemed wrong with the script, such as a model that never changed. */
  readonly warnings: NonNullable<DaemonReport['warnings']>
  /** True if the script has weights that stay at this member. `spread` does not cover them. */
  readonly keepsWeights?: true
  /** The faults of other members that this member saw. Absent if there were none. */
  readonly faults?: readonly Pick<DaemonStatus['faults'][number], 'peer' | 'code' | 'count'>[]
  /** Whether the member's labels were checked, or why not. Absent for an attacker. */
  readonly labelCheck?: DaemonStatus['labelCheck']
  /**
   * The share of the test samples of other classes that the model gives the attacker's class once they carry the
   * trigger. Null unless an attacker plants a backdoor.
   *
   * It is measured without the member's calibration.
   */
  readonly backdoorSuccess: number | null
  /** What the run has cost the member. Null if the swarm is not private, or if the member attacks without noise. */
  readonly epsilon: number | null
  /** The comparison with training alone. Null if there was none, as for an attacker. */
  readonly verdict: MemberVerdict | null
  /** The file with the trained weights; null if none is kept. */
  readonly modelPath: string | null
  /** The member's own model; null if it has made none. */
  readonly ownModel: OwnModel | null
  /** How that model compares with the global one. Present only under `--personalise`. */
  readonly fineTuning?: FineTuning
  /** The result of one model that was trained on the honest members' data together. Absent for a script, and without a baseline. */
  readonly reference?: Measured
  readonly steps: number
  readonly bytesIn: number
  readonly bytesOut: number
  readonly rssBytes: number
  /** The median duration of a step; 0 if the member was stopped before it wrote a report. */
  readonly stepMs: number
}

/** A member's report, or its last status if the member was stopped before it wrote a report. */
export type FinalStatus = DaemonStatus &
  Partial<
    Pick<
      DaemonReport,
      'stepMs' | 'modelPath' | 'failure' | 'warnings' | 'validates' | 'keepsWeights' | 'movesStatistics'
    >
  >

export function reportMember(
  { attack, role, dataset }: RehearsalMember,
  ending: FinalStatus,
  measured: Pick<
    MemberReport,
    'backdoorSuccess' | 'verdict' | 'modelPath' | 'ownModel' | 'fineTuning' | 'reference'
  >,
): MemberReport {
  const { peer, pid, evaluation, step, bytesIn, bytesOut, rssBytes, stepMs = [] } = ending
  const faults = ending.faults.map(({ peer, code, count }) => ({ peer, code, count }))
  return {
    ...{
      peer,
      pid,
      role,
      dataset: dataset ?? null,
      honest: attack === undefined,
      attack: ending.attack ?? null,
    },
    ...(ending.attackCounts && { attackCounts: ending.attackCounts }),
    ...(ending.attackGradients && { attackGradients: ending.attackGradients }),
    accuracy: evaluation?.accuracy ?? null,
    loss: evaluation?.loss ?? null,
    samples: evaluation?.samples ?? 0,
    measuredStep: evaluation?.step,
    trainingSamples: ending.members.find(({ self }) => self)?.size,
    metrics: evaluation?.metrics ?? {},
    ...(evaluation?.computed && { computed: evaluation.computed }),
    fromScript: evaluation?.fromScript ?? null,
    warnings: ending.warnings ?? [],
    ...(ending.keepsWeights && { keepsWeights: true }),
    ...(faults.length > 0 && { faults }),
    ...(ending.labelCheck && { labelCheck: ending.labelCheck }),
    epsilon: ending.privacy?.epsilon ?? null,
    ...measured,
    ...{ steps: step, bytesIn, bytesOut, rssBytes, stepMs: median(stepMs) },
  }
}

/** Adds `reachedRule` to an attacker's counts. Only the honest members know what their rule got. */
export function withReachedRule(report: MemberReport, honest: readonly FinalStatus[]): MemberReport {
  if (report.attackCounts === undefined) return report
  const counts = honest.map(({ step, members }) => {
    const attacker = members.find(({ peer }) => peer === report.peer)
    return attacker === undefined ? 0 : step - attacker.missed
  })
  return { ...report, attackCounts: { ...report.attackCounts, reachedRule: Math.max(0, ...counts) } }
}

/** Adds `split` to an attacker's counts, and a warning if its attack has failed to split the members. */
export function withSplits(
  report: MemberReport,
  { attack }: RehearsalMember,
  log: SplitLog | undefined,
  policy: string,
): MemberReport {
  const { attackCounts, warnings } = report
  if (log === undefined || attack === undefined || attackCounts === undefined) return report

  const result = log.resultFor(isScriptPath(attack) ? { text: attack } : parseAttack(attack), policy)
  return {
    ...report,
    attackCounts: { ...attackCounts, ...result.counts },
    warnings: [...warnings, ...result.warnings.map(({ code, message }) => ({ code, message }))],
  }
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)] ?? 0
}
