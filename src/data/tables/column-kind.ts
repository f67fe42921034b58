/** Decides from its values whether a column has numbers, categories, or nothing to learn from. */
import { errorFinding, type Finding, inQuotes, listSome, warningFinding } from '../findings.ts'
import { isDash, isPlaceholder } from '../values/missing.ts'
import { isBound, isTruthValue, type UnitsSeen, valueOfCell } from '../values/numbers.ts'
import { areDates, numbersAsDates } from './dates.ts'

/** From this many different values on, a column is taken for measurements or ids, and not for categories. */
export const manyValues = 11
/** Many different numbers and at most this many different texts, such as "not measured", are a column of numbers. */
const maxRemarks = 3

export interface ColumnValues {
  readonly name: string
  /** How often each text occurs. A column with very many texts has only its first ones here. */
  readonly counts: ReadonlyMap<string, number>
  /** The number of cells with a number that is no bound. */
  readonly exact: number
  /** The number of cells with neither a number nor a missing value. */
  readonly odd: number
  readonly units: UnitsSeen
  /** Whether the settings name the column as an input or as the target. */
  readonly isListed: boolean
}

export type ColumnKind =
  | { readonly kind: 'number' | 'category'; readonly finding?: Finding }
  /** `reason` has the cause and the remedy. */
  | { readonly kind: 'prose'; readonly reason: string }

/** A number with a letter or a word after it, such as the stage 4a. */
const suffixed = /^([<>≤≥]? ?-?\d[\d.,]*) ?[^\d\s.,/:+\-–—]/u

const someOf = (texts: readonly string[]) => listSome(texts.map(inQuotes))

export function kindOfColumn(column: ColumnValues): ColumnKind {
  const { name, counts, exact, odd, units } = column
  const texts = [...counts.keys()].filter((text) => !isPlaceholder(text))
  if (areDates(texts))
    return {
      kind: 'prose',
      reason:
        'it has dates. Turn them into numbers, such as an age, or list the column under data.categories',
    }
  const { numbers = [], words = [] } = Object.groupBy(texts, (text) =>
    valueOfCell(text) === undefined ? 'words' : 'numbers',
  )
  // Bounds alone, such as <30 and >60, are categories.
  const isNumeric =
    exact > odd ||
    [...counts.keys()].every(isDash) ||
    (words.length <= maxRemarks && numbers.length >= manyValues)
  if (!isNumeric) return kindOfTexts(name, texts)
  if (words.length > 0 && numbers.every(isTruthValue)) return { kind: 'category' }
  const values = new Set(numbers.flatMap((text) => valueOfCell(text) ?? []))
  const codes = values.size < manyValues ? codesAmong(column, numbers, words) : []
  if (codes.length === 0) return units.areMixed ? withMixedUnits(column) : kindOfNumbers(column, [...values])
  const text = `${inQuotes(name)} counts as categories, because it has few different values, and ${someOf(codes)} among them. If it has measurements, write them as bare numbers in one unit.`
  return { kind: 'category', finding: warningFinding(text) }
}

/** Returns the values that would lose their meaning as numbers: 4a among stages, or `<5` beside 5 and `>5`. */
function codesAmong(
  { exact, units, isListed }: ColumnValues,
  numbers: readonly string[],
  words: readonly string[],
): readonly string[] {
  const stages = words.filter((text) => suffixed.test(text))
  if (stages.length > 0) return stages
  if (units.areMixed && !isListed) return numbers
  const { bounds = [], bare = [] } = Object.groupBy(numbers, (text) => (isBound(text) ? 'bounds' : 'bare'))
  const values = new Set(bare.map(valueOfCell))
  const areGrades = bare.length <= bounds.length || exact >= 2 * bare.length
  return areGrades && bounds.some((text) => values.has(valueOfCell(text))) ? bounds : []
}

function withMixedUnits({ name, units, isListed }: ColumnValues): ColumnKind {
  const cause = `has numbers in different units (${units.text}). Convert them to one unit, or list the column under data.categories`
  return isListed
    ? { kind: 'number', finding: errorFinding(`${inQuotes(name)} ${cause}.`) }
    : { kind: 'prose', reason: `it ${cause}` }
}

function kindOfNumbers(column: ColumnValues, values: readonly number[]): ColumnKind {
  const asDates = column.isListed ? undefined : numbersAsDates(column.name, values)
  const dates = `dates that are written as numbers, such as ${values[0]}`
  if (asDates === 'certain')
    return {
      kind: 'prose',
      reason: `it has ${dates}. Turn them into an age or a duration, or list the column under data.inputs`,
    }
  const doubt = asDates
    ? `is an input, but may have ${dates}. Name the columns to learn from under data.inputs`
    : doubtOfNumbers(column)
  return { kind: 'number', ...(doubt && { finding: warningFinding(`${inQuotes(column.name)} ${doubt}.`) }) }
}

/** Returns why some numbers may be codes for a place, as 04103 is. */
function doubtOfNumbers({ counts, isListed }: ColumnValues): string | undefined {
  const padded = isListed ? [] : [...counts.keys()].filter((text) => /^0\d{2,}$/.test(text))
  if (padded.length === 0) return undefined
  return `counts as numbers, but has leading zeros (${someOf(padded)}). If these are codes, list the column under data.categories`
}

/** The forms of measurements that are no numbers, each with its remedy. The first group tells measurements apart. */
const otherForms = [
  [/^(\{.+)/s, 'several fields in a cell', 'Give each field a column'],
  [/^(\d[\d.,]* ?[/:x×±] ?\d.*)/s, 'two numbers in a cell', 'Give each number a column'],
  [suffixed, 'numbers with a text after them', 'Write them as bare numbers in one unit'],
] as const

/** Texts are categories, unless most are measurements in a form that is no number. */
function kindOfTexts(name: string, texts: readonly string[]): ColumnKind {
  for (const [pattern, form, remedy] of otherForms) {
    const matching = texts.filter((text) => pattern.test(text))
    if (2 * matching.length <= texts.length) continue
    const found = `${form} (${someOf(matching)})`
    const advice = `${remedy}, or list the column under data.categories`
    if (new Set(matching.map((text) => pattern.exec(text)?.[1])).size >= manyValues)
      return { kind: 'prose', reason: `it has ${found}. ${advice}` }
    const text = `${inQuotes(name)} has ${found}, which count as categories. ${advice}.`
    return { kind: 'category', finding: warningFinding(text) }
  }
  return { kind: 'category' }
}
