/** The verdict of the one member that `medoid up` runs. */
import type { DaemonReport } from '../../daemon/status/status.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { type BaselineOptions, measureBaseline } from './baseline.ts'
import { compareWithBaseline, type MemberVerdict } from './verdict.ts'

export interface OwnVerdictOptions extends BaselineOptions {
  /** The state directory. */
  readonly data: string
  readonly dataset: string | undefined
  /** Whether to train alone. @default if that takes under a minute */
  readonly baseline: boolean | undefined
  readonly log: Log
}

const cheapMs = 60_000

/** Whether a member with these data trains alone unasked. It has as much to compute as in the swarm. */
export function isBaselineCheap({
  swarm,
  times,
  stepMs,
}: Pick<DaemonReport, 'swarm' | 'times' | 'stepMs'>): boolean {
  return swarm.n > 1 && stepMs.length > 0 && (times.compute / stepMs.length) * swarm.steps < cheapMs
}

/**
 * Trains the member alone after its run, and compares. Returns undefined if there is no verdict. A failure or Ctrl-C
 * costs only the verdict.
 */
export async function findOwnVerdict(
  report: DaemonReport,
  { data, dataset, baseline, log, ...options }: OwnVerdictOptions,
): Promise<MemberVerdict | undefined> {
  if (!(baseline ?? (dataset !== undefined && isBaselineCheap(report)))) return undefined
  const { peer, role = '', swarm, evaluation, modelPath } = report
  if (
    modelPath === undefined ||
    evaluation === undefined ||
    evaluation.samples === 0 ||
    swarm.servers.includes(role)
  ) {
    if (baseline) log.warn('there is no verdict: it needs a member that has trained, and has test samples')
    return undefined
  }
  log.info('training alone, for comparison; --no-baseline skips this')
  try {
    return compareWithBaseline(evaluation, await measureBaseline({ peer, data, dataset }, options))
  } catch (error) {
    log.warn('there is no verdict, because training alone ended early', { reason: reasonOf(error) })
    return undefined
  }
}
