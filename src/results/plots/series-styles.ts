/** Chooses the colour and the dashes of each series. A method that many plots show has one colour in all of them. */

/** A colour in the light and in the dark scheme. */
export type Colour = readonly [light: string, dark: string]

/**
 * Colours that people with any kind of colour blindness can tell apart. Their contrast ratio to the background is at
 * least 3.
 */
export const seriesColours: readonly Colour[] = [
  ['#3e57af', '#5278ac'],
  ['#cc551c', '#c78620'],
  ['#368d88', '#9cd09f'],
  ['#53146a', '#d199f8'],
  ['#5f4801', '#e5ee77'],
  ['#1c9ae0', '#79f4ff'],
  ['#292929', '#9a9c9e'],
  ['#893967', '#a36754'],
]
const dashes = [[], [7, 4], [2, 3], [9, 3, 2, 3]]

/** Maximum number of series that a reader can tell apart by colours and dashes. */
export const maxSeries = seriesColours.length * dashes.length

/** The names of a method, in lower case, for each of `seriesColours`. */
const methodNames: readonly (readonly string[])[] = [
  ['learn with mda', 'mda', 'brute (mda)'],
  ['average', 'mean', 'plain averaging', 'plain exchange', 'fedavg', 'ps-average'],
  ['default protocol', 'lenient>clamp', 'medoid'],
  ['median'],
  ['krum'],
  ['trimmed mean', 'trmean'],
  ['bulyan'],
  ['multi-krum', 'multikrum'],
]

export interface SeriesStyle {
  /** The colour in the light scheme. */
  readonly colour: string
  readonly dash: readonly number[]
}

/**
 * Returns a different style for each of up to `maxSeries` names. The variants of a method share its colour, and differ
 * in their dashes. Other series take the remaining colours.
 */
export function stylesOf(names: readonly string[]): SeriesStyle[] {
  const fixed = names.map(methodOf)
  const free = [...seriesColours.keys()].filter((colour) => !fixed.includes(colour))
  let others = 0
  const byMethod = fixed.map((colour) => colour ?? free[others++ % free.length] ?? 0)
  const variants = Array.from(Map.groupBy(byMethod, Number).values(), ({ length }) => length)
  // Colours must tell the variants apart if the dashes do not suffice, or if the plot has only one method.
  const isByPosition = Math.max(...variants) > dashes.length || (variants.length === 1 && names.length > 1)
  const colours = isByPosition ? names.map((_, i) => i % seriesColours.length) : byMethod
  return colours.map((colour, i) => ({
    colour: seriesColours[colour]?.[0] ?? '',
    dash: dashes[colours.slice(0, i).filter((earlier) => earlier === colour).length] ?? [],
  }))
}

/** Returns the index of the first method that a label names, such as `fill=nan, median` or `Krum (f = 11)`. */
function methodOf(label: string): number | undefined {
  return label
    .toLowerCase()
    .replace(/ \(f = \d+\)/, '')
    .split(/, | = /)
    .map((part) => methodNames.findIndex((names) => names.includes(part)))
    .find((index) => index >= 0)
}
