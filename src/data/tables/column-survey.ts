/** Decides from its cells whether a column has numbers, categories, or nothing to learn from. */
import type { DataSettings } from '../data-settings.ts'
import { Examples, type Finding, inQuotes, warningFinding } from '../findings.ts'
import type { ColumnNote } from '../local-data.ts'
import { isFirstReading } from '../reading.ts'
import { type Moments, maxTermLength } from '../shared-facts.ts'
import { isDash, isPlaceholder } from '../values/missing.ts'
import { isBound, isDecorated, numberReader } from '../values/numbers.ts'
import { type Cell, textOf } from '../values/table-reader.ts'
import { nameTerms } from '../values/terms.ts'

/**
 * Maximum number of categories in a column. A column with more distinct values is assumed to contain free text or ids.
 */
const maxCategories = 1000
/**
 * Maximum number of classes in the target column. It exceeds `maxCategories`, because a target such as a species or a
 * product can have very many classes.
 */
const maxClasses = 65_536
/** In reading 1, a column is numeric if at least this fraction of its values are numbers. */
const firstNumericShare = 0.95
/**
 * A column needs at least this many distinct values before it can be taken for a column of ids. Ids are recognised by
 * being mostly distinct, but in a tiny table ordinary categories are mostly distinct too.
 */
const minIdentifiers = 11
/** Many different numbers and at most this many different texts, such as "not measured", are a column of numbers. */
const maxRemarks = 3

const datePattern =
  /^(?:\d{4}[-/.]\d\d?[-/.]\d\d?|\d\d?[-/.]\d\d?[-/.](?:\d\d){1,2}|\d\d?[-. ]{0,2}\p{L}{3,9}[-. ]{0,2}\d{4}|\p{L}{3,9}\.? \d\d?, \d{4})(?:[T ]\d.*)?$/u
const counterName = /^(?:index|level_0|id|row|row[_ ]?(?:id|no|num|number)|#|nr\.?)$/i
const personName = /patient|subject|participant|person|^mrn$|^(?:p|case[_ ]?)id$/i

/** `open`: the cells decide. */
export type ColumnRole = 'classes' | 'categories' | 'numbers' | 'open'

export interface ColumnSurvey extends Moments, Omit<ColumnNote, 'column'> {
  readonly name: string
  /** How often each category occurs, in a column of categories. */
  readonly counts: ReadonlyMap<string, number>
  readonly findings: readonly Finding[]
}

export class ColumnCounter {
  readonly #name: string
  readonly #role: ColumnRole
  readonly #settings: DataSettings
  readonly #numberIn: (cell: Cell) => number | undefined
  readonly #maxTexts: number
  /** How often each text occurs. Holds one text more than the limit, so that `result` sees the excess. */
  readonly #counts = new Map<string, number>()
  /** The values that are no numbers. */
  readonly #odd = new Examples()
  /** The numbers with a bound or a unit. */
  readonly #decorated = new Examples()
  #missing = 0
  #placeholders = 0
  #bounds = 0
  #numbers = 0
  #mean = 0
  /** The running sum of squared distances from the mean. It gives the column's standard deviation (Welford, 1962). */
  #squares = 0
  #last = Number.NEGATIVE_INFINITY
  #isRising = true

  constructor(name: string, role: ColumnRole, settings: DataSettings) {
    this.#name = name
    this.#role = role
    this.#settings = settings
    this.#numberIn = role === 'classes' || role === 'categories' ? () => undefined : numberReader(settings)
    this.#maxTexts = role === 'classes' ? maxClasses : maxCategories
  }

  add(cell: Cell): void {
    if (cell === undefined) {
      this.#missing += 1
      return
    }
    const text = textOf(cell)
    const number = this.#numberIn(cell)
    if (number !== undefined) this.#addNumber(number, cell)
    else if (!isFirstReading(this.#settings) && isPlaceholder(text)) this.#placeholders += 1
    else this.#odd.add(text)
    const count = this.#counts.get(text)
    if (count !== undefined || this.#counts.size <= this.#maxTexts) this.#counts.set(text, (count ?? 0) + 1)
  }

  #addNumber(number: number, cell: Cell): void {
    this.#numbers += 1
    const distance = number - this.#mean
    this.#mean += distance / this.#numbers
    this.#squares += distance * (number - this.#mean)
    this.#isRising &&= Number.isInteger(number) && number > this.#last
    this.#last = number
    if (!isDecorated(cell)) return
    this.#decorated.add(cell)
    if (isBound(cell)) this.#bounds += 1
  }

  get result(): ColumnSurvey {
    const base = {
      ...{
        name: this.#name,
        missing: this.#missing,
        odd: 0,
        counts: new Map(),
        findings: [],
        mean: this.#mean,
      },
      deviation: this.#numbers === 0 ? 0 : Math.sqrt(this.#squares / this.#numbers),
    }
    const reason = this.#reasonToLeaveOut()
    if (reason !== undefined) return { ...base, kind: 'prose', reason }
    if (this.#isNumeric())
      return {
        ...base,
        kind: 'number',
        missing: this.#missing + this.#placeholders,
        odd: this.#odd.count,
        oddValues: this.#odd.text,
        findings: [...this.#findingsOfNumbers(), ...this.#findingsOfPersons()],
      }
    const { reading } = this.#settings
    const terms = nameTerms(this.#name, this.#counts, this.#role === 'classes' ? this.#settings : { reading })
    if (this.#isProse(terms.counts.size))
      return { ...base, kind: 'prose', findings: this.#findingsOfPersons() }
    const findings = [...terms.findings, ...this.#findingsOfPersons()]
    return {
      ...base,
      kind: 'category',
      missing: this.#missing + terms.missing,
      counts: terms.counts,
      findings,
    }
  }

  get #present(): number {
    return this.#numbers + this.#odd.count + this.#placeholders
  }

  #isNumeric(): boolean {
    if (this.#role !== 'open') return this.#role === 'numbers'
    if (isFirstReading(this.#settings)) return this.#numbers >= firstNumericShare * this.#present
    // Bounds alone, such as <30 and >60, are categories.
    if (this.#numbers - this.#bounds > this.#odd.count) return true
    const texts = [...this.#counts.keys()]
    const remarks = texts.filter((text) => this.#numberIn(text) === undefined).length
    return texts.every(isDash) || (remarks <= maxRemarks && texts.length - remarks >= minIdentifiers)
  }

  #isProse(distinct: number): boolean {
    // Members send each other their categories. Names and patient ids must never be among them.
    const isIdentifier = this.#role === 'open' && distinct >= minIdentifiers && distinct > this.#present / 2
    return (
      isIdentifier ||
      this.#counts.size > this.#maxTexts ||
      [...this.#counts.keys()].some((text) => text.length > maxTermLength)
    )
  }

  #reasonToLeaveOut(): string | undefined {
    const { inputs, target } = this.#settings
    if (this.#role !== 'open' || this.#name === target || isFirstReading(this.#settings)) return undefined
    const dates = [...this.#counts.keys()].filter((text) => text.length < 40 && datePattern.test(text))
    if (2 * dates.length > this.#counts.size)
      return 'it has dates. Turn them into numbers, such as an age, or list the column under data.categories'
    const isCounter = this.#isRising && this.#numbers >= minIdentifiers && this.#numbers === this.#present
    return isCounter && counterName.test(this.#name) && !inputs.includes(this.#name)
      ? 'it only numbers the rows. List it under data.inputs to learn from it'
      : undefined
  }

  *#findingsOfNumbers(): Generator<Finding> {
    const column = inQuotes(this.#name)
    if (this.#decorated.count > 0)
      yield warningFinding(
        `${column} has ${this.#decorated.count} values with a bound or a unit (${this.#decorated.text}), which count as the bare number. Correct them, or list the column under data.categories.`,
      )
    if (this.#role === 'open' && this.#numbers >= minIdentifiers && this.#squares === 0)
      yield warningFinding(
        `${column} is ${this.#mean} in every row that has it. If that stands for a missing value, leave the cells empty.`,
      )
  }

  #findingsOfPersons(): Finding[] {
    const { group, holdout, target } = this.#settings
    const distinct = this.#counts.size
    const repeats = [...this.#counts.values()].some((count) => count > 1)
    const isId = personName.test(this.#name) && /^[a-z]+$|id|n[or]\b|num|code|name/i.test(this.#name)
    if (group !== undefined || holdout === 0 || this.#name === target) return []
    if (!isId || !repeats || distinct < minIdentifiers) return []
    return [
      warningFinding(
        `${inQuotes(this.#name)} repeats its values. If it names patients, set data.group to it: otherwise a patient's rows are both trained and tested on, and results look better than they are.`,
      ),
    ]
  }
}
