/** Formats numbers for people, in the terminal and on the page. */
const units = ['B', 'kB', 'MB', 'GB', 'TB']

/** Formats a number of bytes with three digits, for example `33.8 MB`. Units are powers of 1000. */
export function formatBytes(value: number): string {
  const power = value < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log10(value) / 3))
  return `${Number((value / 1000 ** power).toPrecision(3))} ${units[power]}`
}

/** Formats an epsilon that has been spent. It is rounded up, so that it never looks smaller than it is. */
export const formatEpsilon = (epsilon: number): string => (Math.ceil(100 * epsilon) / 100).toFixed(2)
