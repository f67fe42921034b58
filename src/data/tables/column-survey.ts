/** Collects the statistics of a column: its mean or its categories, and the values that cannot be used. */
import { GroupCounter } from '../common/group-counter.ts'
import type { DataSettings } from '../data-settings.ts'
import { Examples, type Finding, inQuotes, warningFinding } from '../findings.ts'
import type { ColumnNote } from '../local-data.ts'
import { isFirstReading } from '../reading.ts'
import { type Moments, maxTermLength } from '../shared-facts.ts'
import { isPlaceholder } from '../values/missing.ts'
import { isBound, isDecorated, numberReader, UnitsSeen } from '../values/numbers.ts'
import { spellingOf } from '../values/spelling.ts'
import { type Cell, textOf } from '../values/table-reader.ts'
import { nameTerms } from '../values/terms.ts'
import { type ColumnKind, kindOfColumn, manyValues } from './column-kind.ts'
import { numbersRows } from './id-columns.ts'
import { MissingCodes } from './missing-codes.ts'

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
  readonly #isInput: boolean
  readonly #settings: DataSettings
  readonly #numberIn: (cell: Cell) => number | undefined
  readonly #maxTexts: number
  /** How often each text occurs. Holds one text more than the limit, so that `result` sees the excess. */
  readonly #counts = new Map<string, number>()
  /** The values that are no numbers. */
  readonly #odd = new Examples()
  /** The numbers with a bound or a unit. */
  readonly #decorated = new Examples()
  readonly #units = new UnitsSeen()
  readonly #codes = new MissingCodes()
  #groups: GroupCounter | undefined
  #missing = 0
  #placeholders = 0
  #bounds = 0
  #numbers = 0
  #mean = 0
  /** The running sum of squared distances from the mean. It gives the column's standard deviation (Welford, 1962). */
  #squares = 0
  #last = Number.NEGATIVE_INFINITY
  #isRising = true
  #areWhole = true

  /** @param isInput whether `data.inputs` lists the column */
  constructor(name: string, role: ColumnRole, settings: DataSettings, isInput: boolean) {
    this.#isInput = isInput
    this.#name = name
    this.#role = role
    this.#settings = settings
    this.#numberIn = role === 'classes' || role === 'categories' ? () => undefined : numberReader(settings)
    this.#maxTexts = role === 'classes' ? maxClasses : maxCategories
  }

  /** @param group the row's patient, if the table has `data.group` */
  add(cell: Cell, group?: string): void {
    if (cell === undefined) {
      this.#missing += 1
      return
    }
    const number = this.#numberIn(cell)
    if (number !== undefined) this.#addNumber(number, cell)
    else if (!isFirstReading(this.#settings) && isPlaceholder(textOf(cell))) this.#placeholders += 1
    else this.#odd.add(textOf(cell))
    // Beyond the limit, the counts only show whether whole numbers repeat. Spelling a number takes long.
    if (this.#counts.size > this.#maxTexts && !this.#areWhole && group === undefined) return
    const text = textOf(cell)
    const count = this.#counts.get(text)
    if (count !== undefined || this.#counts.size <= this.#maxTexts) this.#counts.set(text, (count ?? 0) + 1)
    if (group === undefined) return
    this.#groups ??= new GroupCounter()
    if (number !== undefined) this.#groups.addToColumn(group)
    if (this.#counts.size <= this.#maxTexts) this.#groups.addToText(text, group)
  }

  #addNumber(number: number, cell: Cell): void {
    this.#numbers += 1
    const distance = number - this.#mean
    this.#mean += distance / this.#numbers
    this.#squares += distance * (number - this.#mean)
    this.#areWhole &&= Number.isInteger(number)
    this.#isRising &&= number > this.#last
    this.#last = number
    this.#codes.add(number)
    if (!isDecorated(cell)) return
    this.#decorated.add(cell)
    this.#units.add(cell)
    if (isBound(cell)) this.#bounds += 1
  }

  get result(): ColumnSurvey {
    const base = {
      name: this.#name,
      missing: this.#missing,
      odd: 0,
      counts: new Map(),
      mean: this.#mean,
      deviation: this.#numbers === 0 ? 0 : Math.sqrt(this.#squares / this.#numbers),
    }
    const decided = this.#kind()
    if (decided.kind === 'prose') return { ...base, ...decided, findings: [] }
    const findings = decided.finding ? [decided.finding] : []
    if (decided.kind === 'number')
      return {
        ...base,
        kind: 'number',
        missing: this.#missing + this.#placeholders,
        odd: this.#odd.count,
        oddValues: this.#odd.text,
        ...(this.#groups && { groups: this.#groups.counts(() => undefined) }),
        findings: [...this.#findingsOfNumbers(), ...findings],
      }
    const spelling = this.#role === 'classes' ? this.#settings : spellingOf(this.#settings, this.#name)
    const terms = nameTerms(this.#name, this.#counts, spelling)
    if (this.#isProse(terms.counts.size)) return { ...base, kind: 'prose', findings: [] }
    return {
      ...base,
      kind: 'category',
      missing: this.#missing + terms.missing,
      counts: terms.counts,
      ...(this.#groups && { groups: this.#groups.counts((text) => terms.termOf.get(text)) }),
      ...(terms.needsExact && { needsExact: true }),
      findings: [...terms.findings, ...findings],
    }
  }

  get #present(): number {
    return this.#numbers + this.#odd.count + this.#placeholders
  }

  #kind(): ColumnKind {
    if (this.#role !== 'open') return { kind: this.#role === 'numbers' ? 'number' : 'category' }
    if (isFirstReading(this.#settings))
      return { kind: this.#numbers >= firstNumericShare * this.#present ? 'number' : 'category' }
    const isTarget = this.#name === this.#settings.target
    const isListed = isTarget || this.#isInput
    const areWhole = this.#areWhole && this.#numbers === this.#present
    if (areWhole && !isListed && numbersRows(this.#name, this.#counts, this.#isRising))
      return { kind: 'prose', reason: 'it only numbers the rows. List it under data.inputs to learn from it' }
    const exact = this.#numbers - this.#bounds
    const odd = this.#odd.count
    const decided = kindOfColumn({
      name: this.#name,
      counts: this.#counts,
      exact,
      odd,
      units: this.#units,
      isListed,
    })
    if (!isTarget || decided.kind === 'number') return decided
    // The settings ask for a number, so the target's other values are left out with their rows.
    return { kind: exact > odd ? 'number' : 'category' }
  }

  #isProse(distinct: number): boolean {
    // Members send each other their categories. Names and patient ids must never be among them.
    const isIdentifier = this.#role === 'open' && distinct >= manyValues && distinct > this.#present / 2
    return (
      isIdentifier ||
      this.#counts.size > this.#maxTexts ||
      [...this.#counts.keys()].some((text) => text.length > maxTermLength)
    )
  }

  *#findingsOfNumbers(): Generator<Finding> {
    const column = inQuotes(this.#name)
    if (!isFirstReading(this.#settings)) yield* this.#codes.findings(this.#name)
    if (this.#decorated.count > 0)
      yield warningFinding(
        `${column} has ${this.#decorated.count} values with a bound or a unit (${this.#decorated.text}), which count as the bare number. All rows and all members must have the same unit. For grades, list the column under data.categories.`,
      )
    if (this.#role === 'numbers' && this.#units.areMixed)
      yield warningFinding(
        `${column} has numbers in different units in the test data (${this.#units.text}). Convert them to the unit of the training data.`,
      )
    if (this.#role === 'open' && this.#numbers >= manyValues && this.#squares === 0)
      yield warningFinding(
        `${column} is ${this.#mean} in every row that has it. If that stands for a missing value, leave the cells empty.`,
      )
  }
}
