/** The errors of `medoid track`. */
import { createErrorFactory, type Sentences, withFullStop } from '../../util/coded-error.ts'
import { quoteWord } from '../../util/shell-command.ts'
import { type TrackerName, trackerPackages, trackerTitles } from './trackers.ts'

export type TrackerProblem =
  | {
      readonly code: 'TRACKER_NOT_INSTALLED'
      readonly tracker: TrackerName
      readonly python: string
      readonly reason: string
    }
  | {
      readonly code: 'TRACKER_FAILED'
      readonly tracker: TrackerName
      readonly reason: string
      readonly remedy?: string | undefined
    }

export const trackerSentences: Sentences<TrackerProblem> = {
  // medoid is not on PyPI, so a request for `medoid[...]` could install a stranger's package.
  /** Python is missing, or cannot import the tracker's library. */
  TRACKER_NOT_INSTALLED: ({ tracker, python, reason }) =>
    `${python} cannot load ${trackerTitles[tracker]}: ${withFullStop(reason)} Name another Python in MEDOID_PYTHON, or run:\n  ${quoteWord(python)} -m pip install ${trackerPackages[tracker].join(' ')}`,
  /** `medoid track` cannot write to the tracker. With `--follow`, it retries. */
  TRACKER_FAILED: ({ tracker, reason, remedy = `Check --${tracker}.` }) =>
    `Cannot write to ${trackerTitles[tracker]}: ${withFullStop(reason, 600)} ${remedy} Training is not affected, and the next copy that succeeds adds the missing points.`,
}

export const trackerError = createErrorFactory(trackerSentences)
