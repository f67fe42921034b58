/** Formats numbers for people, in the terminal and on the page. */
const units = ['B', 'kB', 'MB', 'GB', 'TB']

/** Formats a number of bytes with three digits, for example `33.8 MB`. Units are powers of 1000. */
export function formatBytes(value: number): string {
  const power = value < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log10(value) / 3))
  return `${Number((value / 1000 ** power).toPrecision(3))} ${units[power]}`
}

/** Formats an epsilon that has been spent. It is rounded up, so that it never looks smaller than it is. */
export const formatEpsilon = (epsilon: number): string => (Math.ceil(100 * epsilon) / 100).toFixed(2)

export function formatDuration(ms: number): string {
  const seconds = ms / 1000
  if (seconds < 90) return `${Math.ceil(seconds)} s`
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`
}

/** A member that returns late closes the run in a step past the planned ones. */
export const shownStep = ({ step, swarm }: { step: number; swarm: { steps: number } }): number =>
  Math.min(step, swarm.steps)

/** Describes the setting `model`, which for a script is only a number of parameters. */
export const describeModel = (model: string): string =>
  /^\d+$/.test(model)
    ? `a script's or program's model of ${Number(model).toLocaleString('en')} numbers`
    : model

/**
 * `silent` means that a tenth of the last 20 pings went unanswered. `invalid` also covers a member that is left out
 * for sending two vectors in one round. `left` also covers a script that returns the model unchanged and reports no `samples`. A
 * private member reports no cause of its own.
 */
export const missTexts = {
  away: 'it was not connected',
  silent: 'its connection did not answer',
  invalid: 'its vector was refused',
  late: 'its vector did not come in time',
  slow: 'its script was still training',
  failed: 'its script had failed',
  left: 'it did not train',
  behind: 'it skipped its training to catch up',
}

/** Why a member added nothing to a round. */
export type MissCause = keyof typeof missTexts
export const missCauses = Object.keys(missTexts) as readonly MissCause[]

/** Says why a member missed steps, such as `in 3 its script was still training, in 1 it was not connected`. */
export function describeMisses(missedBy: Readonly<Partial<Record<MissCause, number>>>): string {
  return Object.entries(missedBy)
    .sort((a, b) => b[1] - a[1])
    .map(([cause, steps]) => `in ${steps} ${missTexts[cause as MissCause]}`)
    .join(', ')
}

/** Whether the end of a run names a member that has missed so many steps. A single step must be half of them. */
export const isMany = (missed: number, steps: number): boolean =>
  missed > 0 && missed >= Math.max(steps / 10, Math.min(2, steps / 2))

/**
 * Formats rows as columns, each as wide as its widest cell. The first row is the header. Empty columns are left out.
 */
export function alignColumns(rows: readonly (readonly string[])[]): string[] {
  const [head = [], ...body] = rows
  const shown = head.map((_, column) => body.length === 0 || body.some((row) => row[column] !== ''))
  const widths = head.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)))
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .filter((_, column) => shown[column])
      .join('  ')
      .trimEnd(),
  )
}
