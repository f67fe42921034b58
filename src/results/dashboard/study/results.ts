/** The runs of a study as one site knows them. `medoid study list --json` prints this, and the dashboard receives it. */
import type { PooledScores } from '../../scores/pooled-scores.ts'
import type { FiguresByName } from '../../status/run-content.ts'

export type SiteRole = 'trainer' | 'held-out'

export interface SiteInRun {
  readonly name: string
  readonly role: SiteRole
  /** The site's own word on its part in the run. */
  readonly state?: string | undefined
  readonly cause?: string | undefined
  /** Absent if this site has neither a signed record nor its own notes of every round. */
  readonly trainedRounds?: number | undefined
  /** The site's last result on its own data. Other sites know it only if it was published. */
  readonly result?: SiteFigures | undefined
  /** The digest of the site's code. */
  readonly code?: string | undefined
  /** The options that the site has changed before or during this run: `dataset` or `trainer`. */
  readonly newInputs?: readonly string[] | undefined
  /** Whether the site's process was started again in the middle of the run. */
  readonly hasResumed?: boolean | undefined
  /** The varied settings that the site's script has never read. */
  readonly unread?: readonly string[] | undefined
  /** Whether the site's script has used code outside the frozen copy. */
  readonly isUnfrozen?: boolean | undefined
}

export interface SiteFigures {
  readonly round: number
  readonly samples: number
  readonly metrics: FiguresByName
}

/** The trainers' final results, combined. It never includes a held-out site. */
export interface TrainersFigures extends SiteFigures {
  readonly sites: readonly string[]
  /** The metrics that cannot be pooled, such as an AUC. Their figure is the mean of the sites, weighted by samples. */
  readonly meansOfSites: readonly string[]
}

/** What a private run has cost at this site. Other sites may have other limits. */
export interface SiteSpending {
  /** The epsilon that the run has spent, and the most that it may spend. */
  readonly epsilon: number
  readonly limit: number
  /** The epsilon of all runs on this site's data up to this one, and the most that they may spend. */
  readonly total: number
  readonly budget: number
}

/** A reason to read the figures of a run with care. */
export interface RunFlag {
  readonly kind:
    | 'absent'
    | 'kept out'
    | 'missed rounds'
    | 'recovery'
    | 'changed members'
    | 'ended early'
    | 'other weights'
    | 'new sites'
    | 'no effect'
    | 'unread setting'
    | 'same model'
    | 'other code'
    | 'other columns'
    | 'unfrozen code'
    | 'local tensors'
    | 'new code'
    | 'new dataset'
    | 'new trainer'
    | 'other model'
    | 'unsigned'
    | 'unreadable'
  readonly text: string
}

export interface ComparedRun {
  readonly number: number
  /**
   * The state in this site's history; `finished` also for a fetched run; `stopped` if the supervisor ended during the run; `unknown` for a gap.
   *
   * The history's states are `queued`, `waiting`, `running`, `finished`, `failed`, `refused`, `cancelled` and `missed`.
   */
  readonly state: string
  /** Why the run has this state. */
  readonly cause?: string | undefined
  /** The values of the settings that the study may vary. A list is given as its JSON text. */
  readonly settings: Readonly<Record<string, string | number | boolean>>
  readonly f?: number | undefined
  /** The run from whose model this one began. */
  readonly from?: number | undefined
  /** The run whose final model this one only evaluates. */
  readonly evaluates?: number | undefined
  /** The site that a fold, or the fold that is evaluated, has held out. */
  readonly heldOut?: string | undefined
  /** The run's state directory, if there is one. */
  readonly directory?: string | undefined
  /** The last completed round. Absent if the run has not begun here. */
  readonly round?: number | undefined
  /** The last round of the run. It is less than `training.steps` after an early end. */
  readonly rounds?: number | undefined
  readonly sites: readonly SiteInRun[]
  readonly trainers?: TrainersFigures | undefined
  /** The results of all cases of the sites that pass `--publish-scores`. */
  readonly pooledScores?: readonly PooledScores[] | undefined
  /** Present if the run could start without some sites. */
  readonly attendance?:
    | {
        /** The sites that took part in no round, and those that joined after the start. */
        readonly absent: readonly string[]
        readonly late: readonly string[]
        /** f, minus the largest number of sites that were missing at once. */
        readonly toleratedAttackers: number
      }
    | undefined
  /** How far apart the members' models were in the closing agreement. */
  readonly closingSpread?: number | undefined
  /** Whether all members have signed the same final weights. Absent unless all have signed. */
  readonly hasEqualWeights?: boolean | undefined
  /** The digest of the final weights that this site holds. */
  readonly weights?: string | undefined
  readonly privacy?: SiteSpending | undefined
  readonly flags: readonly RunFlag[]
  /** The warnings of this site's `medoid up`. */
  readonly warnings: readonly { readonly code: string; readonly message: string }[]
}

export interface StudyResults {
  readonly id: string
  readonly name: string
  /** The site whose view this is. */
  readonly self: string
  readonly sites: readonly string[]
  /** Whether the runs have differential privacy. Then no site publishes figures. */
  readonly isPrivate: boolean
  /** Whether this site's supervisor runs. */
  readonly isRunning: boolean
  readonly isPaused: boolean
  /** What the supervisor is doing or waiting for. */
  readonly note: string
  /** In the order of their numbers, without a gap. */
  readonly runs: readonly ComparedRun[]
}

export const sitesWithRole = ({ sites }: ComparedRun, role: SiteRole): SiteInRun[] =>
  sites.filter((site) => site.role === role)

export const heldOutSite = ({ sites, heldOut }: ComparedRun): SiteInRun | undefined =>
  sites.find(({ name }) => name === heldOut)

/** Writes numbers as in `1-4, 7, 8`. */
export function numberRanges(numbers: readonly number[]): string {
  const ranges: number[][] = []
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1)
    if (last?.at(-1) === number - 1) last.push(number)
    else ranges.push([number])
  }
  return ranges
    .map((range) => (range.length > 2 ? `${range[0]}-${range.at(-1)}` : range.join(', ')))
    .join(', ')
}

export const describeRuns = (numbers: readonly number[]): string =>
  `${numbers.length > 1 ? 'runs' : 'run'} ${numberRanges(numbers)}`

export const flagKinds = ({ flags }: ComparedRun): string =>
  [...new Set(flags.map(({ kind }) => kind))].join(', ')

type WithSettings = Pick<ComparedRun, 'settings'>

export const settingNames = (runs: readonly WithSettings[]): string[] => [
  ...new Set(runs.flatMap(({ settings }) => Object.keys(settings))),
]

export function settingIn({ settings }: WithSettings, name: string): string | number | boolean | undefined {
  return Object.hasOwn(settings, name) ? settings[name] : undefined
}

/** A script may call a metric `constructor`, which every object inherits. */
export function figureIn(result: SiteFigures | undefined, metric: string): number | undefined {
  return result && Object.hasOwn(result.metrics, metric) ? result.metrics[metric] : undefined
}

/** Returns the names of all metrics. The first is the one that is shown unless the user chooses another. */
export function studyMetrics({ runs }: StudyResults): string[] {
  const results = runs.flatMap(({ sites }) => sites.flatMap(({ result }) => result ?? []))
  const names = new Set(results.flatMap(({ metrics }) => Object.keys(metrics)))
  const usual = ['accuracy', 'loss'].filter((name) => names.has(name))
  return [...new Set([...usual, ...[...names].sort()])]
}

/** Describes what tells a run from the others of `runs`, apart from f and a held-out site. */
export function describeVariant(run: ComparedRun, runs: readonly ComparedRun[]): string {
  const known = runs.filter(({ settings }) => Object.keys(settings).length > 0)
  const varied = Object.entries(run.settings).filter(([name, value]) =>
    known.some(({ settings }) => settings[name] !== value),
  )
  return [
    ...varied.map(([name, value]) => `${name}=${value}`),
    ...(run.from === undefined ? [] : [`from run ${run.from}`]),
  ].join(', ')
}
