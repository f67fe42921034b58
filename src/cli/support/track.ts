/**
 * `medoid track`: copies the recorded curves to an experiment tracker. It is a process of its own that only reads, so
 * a tracker cannot delay training. It stores no position: it compares each run with what the tracker already has.
 *
 * The curves can have gaps: in rounds that the daemon missed, in the last five seconds of a killed daemon, and where a
 * member outpaced its link and sent only its latest result. `spread` is sampled, so fast rounds lack it. The fast
 * rounds of a rehearsal are complete only once it has ended. Traffic is not copied.
 */
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { verdictError } from '../../daemon/baseline/errors.ts'
import { recentDirectories, recordPath } from '../../daemon/history/page.ts'
import { findRunFolders, type TrackedRun } from '../../lab/tracking/tracked-runs.ts'
import { TrackerProcess, type TrackerTarget } from '../../lab/tracking/tracker-process.ts'
import { stateRoot } from '../../settings/choices.ts'
import { isStudyDirectory, studyPaths } from '../../study/study-directory.ts'
import { isCodedError, printable } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { quoteWord } from '../../util/shell-command.ts'

export interface TrackFlags {
  readonly tensorboard?: string
  readonly mlflow?: string
  readonly data?: string
  readonly follow: boolean
  readonly keepNames?: boolean
}

type Print = (line: string) => void

/** A peer records its curves this often. */
const minPauseMs = 5_000
const maxPauseMs = 300_000
/** A pause lasts this many times as long as the copy before it, so that large curves leave the CPU to training. */
const pauseFactor = 10

/** @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT, COMMAND_NO_RUNS, TRACKER_NOT_INSTALLED, TRACKER_FAILED */
export async function track(flags: TrackFlags, print: Print, signal: AbortSignal): Promise<void> {
  const target = targetOf(flags)
  const data = flags.data ?? recentDirectories(activityPath)[0]
  const noRuns = () => verdictError({ code: 'COMMAND_NO_RUNS', data: data ?? stateRoot })
  if (data === undefined) throw noRuns()
  const isEmpty = (await findRunFolders(data)).length === 0
  if (isEmpty && !flags.follow) throw noRuns()
  using tracker = await TrackerProcess.start(target, signal)
  const copier = new Copier(data, tracker, flags.keepNames ?? false, print)
  if (flags.follow) {
    print(`Following ${data} until Ctrl-C. ${viewingHint(target)}`)
    if (isEmpty) print(`It has no run yet${existsSync(data) ? '' : ', and does not exist'}.`)
    await follow(copier, print, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    return
  }
  const [problem] = await copier.copyChanges(signal)
  if (problem !== undefined) throw problem
  if (copier.runCount === 0) throw noRuns()
  print(viewingHint(target))
}

function targetOf({ tensorboard, mlflow }: TrackFlags): TrackerTarget {
  if (tensorboard !== undefined && mlflow !== undefined)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--tensorboard and --mlflow' })
  if (tensorboard && !tensorboard.includes('://')) return { tracker: 'tensorboard', location: tensorboard }
  // MLflow would take a host and a port for a folder.
  if (mlflow && /^(?:[\w.-]+|\[[\da-f:]+\]):\d+(?:\/|$)/i.test(mlflow)) {
    const allowed = `a URL with its scheme, such as http://${mlflow}`
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--mlflow', value: mlflow, allowed })
  }
  if (mlflow) return { tracker: 'mlflow', location: mlflow }
  const allowed = 'a local log directory, or a tracking URI such as sqlite:///mlflow.db'
  const value = tensorboard ?? mlflow
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--tensorboard or --mlflow', value, allowed })
}

const activityPath = (directory: string) =>
  isStudyDirectory(directory) ? studyPaths(directory).status : recordPath(directory)

function viewingHint({ tracker, location }: TrackerTarget): string {
  const shown = withoutCredentials(location)
  if (tracker === 'tensorboard') return `See the curves with: tensorboard --logdir ${quoteWord(shown)}`
  if (/^(?:https?:|databricks)/.test(location)) return `See the curves at ${shown}`
  return `See the curves with: MLFLOW_DISABLE_TELEMETRY=true mlflow server --backend-store-uri ${quoteWord(shown)}`
}

/** Warns when a copy begins to fail, and tries again until `signal` aborts. */
async function follow(copier: Copier, print: Print, signal: AbortSignal): Promise<void> {
  let warned = new Set<string>()
  while (!signal.aborted) {
    const startMs = performance.now()
    const problems = await copier.copyChanges(signal)
    // The text of a lasting failure may differ each time.
    const kinds = new Map(problems.map((one) => [isCodedError(one) ? one.code : one.message, one.message]))
    for (const [kind, message] of kinds)
      if (!warned.has(kind)) console.error(`warning: ${withoutCredentials(message)}`)
    if (warned.size > 0 && kinds.size === 0) print('The tracker is up to date again.')
    warned = new Set(kinds.keys())
    const pauseMs = Math.min(maxPauseMs, Math.max(minPauseMs, pauseFactor * (performance.now() - startMs)))
    await sleep(pauseMs, undefined, { signal })
  }
}

class Copier {
  readonly #data: string
  readonly #tracker: TrackerProcess
  readonly #keepNames: boolean
  readonly #print: Print
  /** The copied version of each state directory. */
  readonly #versions = new Map<string, string>()
  /** How many points each run has gained since its last line. */
  readonly #unreported = new Map<string, number>()
  /** The printed state of each run. */
  readonly #states = new Map<string, TrackedRun['state']>()

  constructor(data: string, tracker: TrackerProcess, keepNames: boolean, print: Print) {
    this.#data = data
    this.#tracker = tracker
    this.#keepNames = keepNames
    this.#print = print
  }

  get runCount(): number {
    return this.#states.size
  }

  /** Returns the problems that a later call may overcome. A damaged run costs only its own curves. */
  async copyChanges(signal: AbortSignal): Promise<Error[]> {
    const problems: Error[] = []
    const note = (error: Error): undefined => {
      if (signal.aborted || this.#tracker.hasEnded) throw error
      problems.push(error)
    }
    for (const folder of (await findRunFolders(this.#data).catch(note)) ?? []) {
      if (this.#versions.get(folder.path) === folder.version) continue
      const runs = await folder.read().catch(note)
      if (runs === undefined) continue
      try {
        for (const run of runs) await this.#copy(run, signal)
      } catch (error) {
        note(error as Error)
        // The remaining runs would each wait for the same timeout.
        break
      }
      this.#versions.set(folder.path, folder.version)
    }
    return problems
  }

  async #copy(run: TrackedRun, signal: AbortSignal): Promise<void> {
    const added = await this.#tracker.write({ ...run, keepNames: this.#keepNames }, signal)
    const written = (this.#unreported.get(run.id) ?? 0) + added
    this.#unreported.set(run.id, written)
    if (this.#states.get(run.id) === run.state) return
    this.#unreported.delete(run.id)
    this.#states.set(run.id, run.state)
    const points = `${written} new ${written === 1 ? 'point' : 'points'}`
    this.#print(`${printable(run.title)}: ${run.state}, ${points} (${run.id})`)
  }
}
