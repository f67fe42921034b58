/** Reads numbers as people write them: with either decimal mark, thousands marks, a bound such as `<5`, or a unit. */
import { inQuotes, listSome } from '../findings.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import { type Cell, numberOf } from './table-reader.ts'
import { isUnit, unitKey } from './units.ts'

export type DecimalMark = 'point' | 'comma'

export interface WrittenNumber {
  /** The decimal mark that the text proves. `either`: the value depends on the mark, as that of 3.900 does. */
  readonly mark: DecimalMark | 'either' | undefined
  /** Returns the text with a decimal point and no thousands marks. A bound or unit stays, as `<5` or `12%`. */
  rewrite(mark: DecimalMark): string
}

/** Longer texts are no numbers. The limit also bounds the time that the patterns take. */
const maxLength = 64

/** No more different units of a column are remembered. */
const maxUnits = 100

const parts =
  /^(?<bound>[<>]=?|[≤≥])? ?(?<sign>[+-])?(?<before>[$€£¥] ?)?(?<digits>[.,]?\d[\d.,' ]*?)(?<exponent>e[+-]?\d+)?(?<after> ?[^\d.,' ].*)?$/i

/** The forms of a number's digits, each with the decimal mark that it proves. The first match counts. */
const forms: readonly (readonly [RegExp, WrittenNumber['mark']])[] = [
  [/^(?:\d+|\d{1,3}(?:[' ]\d{3})+)$/, undefined],
  [/^[1-9]\d{0,2}[.,]\d{3}$/, 'either'],
  [/^(?:\d*|\d{1,3}(?:[' ]\d{3})+)\.\d*$/, 'point'],
  [/^(?:\d*|\d{1,3}(?:[' ]\d{3})+),\d+$/, 'comma'],
  [/^\d{1,3}(?:,\d{2,3})*,\d{3}(?:\.\d+)?$/, 'point'],
  [/^\d{1,3}(?:\.\d{3})+(?:,\d+)?$/, 'comma'],
]

/** Replaces full-width digits, typographic signs and spaces, and the accountants' forms (12) and 12- of -12. */
function inAscii(text: string): string {
  return text
    .replaceAll(/[\uff01-\uff5e]/g, (character) => character.normalize('NFKC'))
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/[−–]/g, '-')
    .replaceAll('’', "'")
    .replace(/^'|^="(.*)"$/, '$1')
    .replace(/^\(([\d.,]+)\)$|^([\d.,]+)-$/, '-$1$2')
}

/** Returns undefined if `text` is no number. */
export function parseWrittenNumber(text: string): WrittenNumber | undefined {
  if (text.length > maxLength || !/[\d\uff10-\uff19]/.test(text)) return undefined
  const {
    bound,
    sign = '',
    before,
    digits = '',
    exponent = '',
    after,
  } = parts.exec(inAscii(text))?.groups ?? {}
  const form = forms.find(([pattern]) => pattern.test(digits))
  if (form === undefined || (after !== undefined && after.trim() !== '+' && !isUnit(after))) return undefined
  const [, found] = form
  const mark = found === 'either' && exponent !== '' ? (digits.includes(',') ? 'comma' : 'point') : found
  return {
    mark,
    rewrite(given) {
      const isComma = (mark === 'either' ? given : mark) === 'comma'
      const plain = digits.replaceAll(isComma ? /[.' ]/g : /[,' ]/g, '').replace(',', '.')
      return `${bound ?? ''}${sign}${plain}${exponent}${after?.replace(/^ (?=\P{L})/u, '') ?? before?.trim() ?? ''}`
    },
  }
}

/** Whether a rewritten number is a bound, such as `<5` or `90+`. */
export const isBound = (text: string): boolean => /^[<>≤≥]|\+$/.test(text)

export const isTruthValue = (text: string): boolean => /^(?:true|false)$/i.test(text)

const rewritten = /^(?:[<>]=?|[≤≥])?([+-]?[\d.]+(?:e[+-]?\d+)?)(?:\+|(.*))$/i

/** Returns the value of a cell that a `TableReader` has yielded. A bound or unit is dropped, and true is 1. */
export function valueOfCell(cell: Cell): number | undefined {
  let value = numberOf(cell)
  if (value === undefined && typeof cell === 'string' && cell.length <= maxLength) {
    if (isTruthValue(cell)) return Number(/^t/i.test(cell))
    const [, digits, unit] = rewritten.exec(cell) ?? []
    if (!unit || isUnit(unit)) value = numberOf(digits)
  }
  // Models compute in float32.
  return Number.isFinite(Math.fround(value ?? Number.NaN)) ? value : undefined
}

/** Returns the function that gives the number in a cell, or undefined if the cell has none. */
export const numberReader = (reading: Reading): ((cell: Cell) => number | undefined) =>
  isFirstReading(reading) ? numberOf : valueOfCell

/** Whether `cell`, which has a number, is one only without its bound or unit. */
export const isDecorated = (cell: Cell): cell is string =>
  typeof cell === 'string' && numberOf(cell) === undefined && !isTruthValue(cell)

/** Collects the units of a column's numbers. */
export class UnitsSeen {
  /** The first cell with each unit. */
  readonly #examples = new Map<string, string>()

  add(cell: string): void {
    const unit = rewritten.exec(cell)?.[2]
    if (unit && this.#examples.size < maxUnits && !this.#examples.has(unitKey(unit)))
      this.#examples.set(unitKey(unit), cell)
  }

  get areMixed(): boolean {
    // A laboratory marks high and low results with H and L.
    const areFlags = this.#examples.size === 2 && this.#examples.has('h') && this.#examples.has('l')
    return this.#examples.size > 1 && !areFlags
  }

  get text(): string {
    return listSome([...this.#examples.values()].map(inQuotes))
  }
}
