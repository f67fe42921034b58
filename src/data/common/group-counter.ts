/** Counts the values of `data.group`, such as patients, behind a column and behind each of its texts. */

/** Bounds the memory. So many groups count as infinitely many, and the number of samples then decides. */
const manyGroups = 100

export interface GroupCounts {
  readonly all: number
  readonly byTerm: ReadonlyMap<string, number>
}

export class GroupCounter {
  readonly #all = new Set<string>()
  readonly #byText = new Map<string, Set<string>>()

  addToColumn(group: string): void {
    if (this.#all.size < manyGroups) this.#all.add(group)
  }

  addToText(text: string, group: string): void {
    const groups = this.#byText.get(text) ?? new Set()
    if (groups.size < manyGroups) this.#byText.set(text, groups.add(group))
  }

  /** @param termOf returns the category or class that a text stands for, if any */
  counts(termOf: (text: string) => string | undefined): GroupCounts {
    const byTerm = new Map<string, number>()
    for (const [term, texts] of Map.groupBy(this.#byText, ([text]) => termOf(text)))
      if (term !== undefined) byTerm.set(term, countOf(new Set(texts.flatMap(([, groups]) => [...groups]))))
    return { all: countOf(this.#all), byTerm }
  }
}

const countOf = ({ size }: ReadonlySet<string>): number =>
  size < manyGroups ? size : Number.POSITIVE_INFINITY
