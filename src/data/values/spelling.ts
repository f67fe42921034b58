/** Decides when two texts are spellings of one value: in classes, categories, headers and file names. */
import { isFirstReading, type Reading } from '../reading.ts'

/** Returns `text` in NFC, without invisible characters, and with single spaces between its words. */
export function cleanText(text: string): string {
  return text
    .normalize('NFC')
    .replaceAll(/[\u00ad\u200b\u200e\u200f\u2060\ufeff]/g, '')
    .replaceAll(/\s+/g, ' ')
    .replace(/(?<!\0)\0+$|\cZ$/, '')
    .trim()
}

/**
 * Returns the usual spelling of a decimal number: 1 for 1.0, and 2.5 for 2,50. Leading zeros stay, because they tell
 * codes apart. Other text is only cleaned.
 */
export function usualSpelling(text: string): string {
  const clean = cleanText(text)
  // NumPy's savetxt writes 1 as 1.000000000000000000e+00.
  if (/^-?\d\.\d+e[+-]\d\d$/i.test(clean)) return `${Number(clean)}`
  const [, whole, fraction] = /^(-?\d+)(?:\.|,(?!\d{3}$))(\d{1,20})$/.exec(clean) ?? []
  if (whole === undefined || fraction === undefined) return clean
  return `${whole}.${fraction}`.replace(/\.?0*$/, '')
}

const truthValues: ReadonlyMap<string, string> = new Map([
  ['true', '1'],
  ['false', '0'],
])

/**
 * Returns the text that all spellings of a value share. It ignores case, spacing, Unicode forms, the style of quotes
 * and dashes, a final full stop and trailing decimal zeros. True is 1 and false is 0, as in Parquet.
 */
export function spellingKey(text: string): string {
  const folded = text
    .normalize('NFKC')
    .toUpperCase()
    .toLowerCase()
    .replaceAll(/[‘’]/g, "'")
    .replaceAll(/[“”]/g, '"')
    .replaceAll(/[‐-—−]/g, '-')
  const key = usualSpelling(cleanText(folded).replace(/(?<=[^.])\.$/, ''))
  return truthValues.get(key) ?? key
}

/** The settings that decide which texts are spellings of one value. */
export interface SpellingSettings extends Reading {
  readonly exact?: readonly string[] | undefined
}

/** Returns the rules for the values of `column`. One in `data.exact` has those of reading 1, which joins no spellings. */
export const spellingOf = ({ reading, exact }: SpellingSettings, column: string | undefined): Reading => ({
  reading: column !== undefined && exact?.includes(column) ? 1 : reading,
})

/** The matcher forgets its results beyond this number of different texts, so a column of ids cannot fill the memory. */
const maxRemembered = 100_000

/**
 * Returns a function that finds the one of `names` that a text spells. The exact spelling wins, so a list with both
 * `a` and `A` keeps them apart.
 */
export function nameMatcher(
  names: readonly string[],
  reading: Reading = {},
): (text: string) => string | undefined {
  const exact = new Set(names)
  if (isFirstReading(reading)) return (text) => (exact.has(text) ? text : undefined)
  const byText = new Map(names.toReversed().map((name) => [cleanText(name), name]))
  const byKey = new Map(names.toReversed().map((name) => [spellingKey(name), name]))
  const found = new Map<string, string | undefined>()
  return (text) => {
    if (exact.has(text)) return text
    if (found.size > maxRemembered) found.clear()
    if (!found.has(text)) found.set(text, byText.get(cleanText(text)) ?? byKey.get(spellingKey(text)))
    return found.get(text)
  }
}

/** Returns the name for each text of `counts`: the most frequent spelling of its value, or else the first. */
export function commonSpellings(counts: ReadonlyMap<string, number>): Map<string, string> {
  const names = new Map<string, string>()
  for (const group of Map.groupBy(counts, ([text]) => spellingKey(text)).values()) {
    const [name] = group.reduce((best, one) => (one[1] > best[1] ? one : best))
    for (const [text] of group) names.set(text, usualSpelling(name))
  }
  return names
}
