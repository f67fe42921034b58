/** The verdict of the one member that `medoid up` runs. */
import type { DaemonReport } from '../status/status.ts'
import { reasonOf } from '../util/coded-error.ts'
import type { Log } from '../util/log.ts'
import type { MemberVerdict } from './compare-with-swarm.ts'
import { canTrainAlone, findOutcome, isWithheld, type Outcome, type OutcomeOptions } from './outcome.ts'
import { withResultsProtected } from './second-run.ts'
import { isOwnModelStale, readOwnModel, retireOwnModel } from './stored-personalised-model.ts'

export interface OwnVerdictOptions extends OutcomeOptions {
  /** The state directory. */
  readonly data: string
  readonly dataset: string | undefined
  /** Whether to train alone. @default if that takes under a minute, or if the script validates */
  readonly baseline: boolean | undefined
  /** The outcome that an earlier start in this run has recorded. */
  readonly earlier?: Outcome | undefined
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
 * Trains the member alone after its run, and compares. A later start returns the first one's outcome, unless it asks for
 * an own model that is missing, or for a baseline on other test data.
 */
export async function findOwnVerdict(
  report: DaemonReport,
  { earlier, ...options }: OwnVerdictOptions,
): Promise<Outcome> {
  const { data, baseline, own, script, log } = options
  const hasNewModel = report.stepMs.length > 0 && report.modelPath !== undefined
  if (hasNewModel || (await isOwnModelStale(data)))
    await retireOwnModel(data).then(
      (path) => path && log.info('the personalised model of the earlier run is moved', { path }),
      (error) => log.warn('own.safetensors belongs to an earlier run', { reason: reasonOf(error) }),
    )
  if (hasNewModel || report.modelPath === undefined) return trainAlone(report, options)

  const stored = await readOwnModel(data)
  const ownModel = stored && { ...stored, heldOut: earlier?.ownModel?.heldOut ?? null }
  const verdict = earlier?.verdict && isSameTest(earlier.verdict, report) ? earlier.verdict : undefined
  const lacksModel = own && ownModel === undefined && (script === undefined || report.validates)
  const lacksVerdict = baseline && verdict === undefined
  if (!lacksModel && !lacksVerdict) return { verdict, ownModel }
  const added = await trainAlone(report, options)
  return { verdict: added.verdict ?? verdict, ownModel: added.ownModel ?? ownModel }
}

function isSameTest({ samples, together }: MemberVerdict, { evaluation }: DaemonReport): boolean {
  // The last bits depend on the threads and the card.
  const isClose = (a: number | null, b: number | null) =>
    Math.abs(Number(a) - Number(b)) <= 1e-4 * Math.abs(Number(a))
  return (
    samples === evaluation?.samples &&
    isClose(together.loss, evaluation.loss) &&
    isClose(together.accuracy, evaluation.accuracy)
  )
}

/** A failure or Ctrl-C costs only this outcome. */
async function trainAlone(
  report: DaemonReport,
  { data, dataset, baseline: asked, log, ...options }: OwnVerdictOptions,
): Promise<Outcome> {
  const baseline = asked ?? (options.script && report.validates === true)
  if (!(baseline ?? (dataset !== undefined && isBaselineCheap(report)))) return {}
  if (report.swarm.evaluators?.includes(report.peer) || !canTrainAlone(report, options.own)) {
    const needs = options.script ? 'a script that evaluates' : 'test samples'
    if (baseline) log.warn(`there is no verdict: it needs a member that has trained, and has ${needs}`)
    return {}
  }
  const { script, signal } = options
  const train = (script: OutcomeOptions['script']) => {
    log.info('training alone, for comparison; --no-baseline skips this')
    return findOutcome({ peer: report.peer, data, dataset }, report, { ...options, script })
  }
  try {
    const outcome = await (script === undefined
      ? train(undefined)
      : withResultsProtected(
          { folder: process.cwd(), data, datasets: [dataset] },
          { mayDropNoise: asked === true, say: log.info, warn: script.onWarning, signal },
          (kept) => train({ ...script, kept }),
        ))
    if (baseline && outcome.verdict === undefined) log.warn('there is no verdict: it needs test samples')
    return outcome
  } catch (error) {
    if (isWithheld(error)) script?.onWarning(error)
    else if (signal?.aborted)
      log.warn('there is no verdict, because training alone was stopped; a restart repeats it')
    else log.warn('there is no verdict, because training alone ended early', { reason: reasonOf(error) })
    return {}
  }
}
