/** Data sets in which each sample has a class. The inputs may be of any kind. */
import { indicesBelow } from '../../util/typed-array.ts'
import { dataError } from '../errors.ts'
import { type BatchTensor, type Dataset, subsetOf, type TensorSpec, takeRows } from '../samples.ts'
import type { DataSummary } from '../shared-facts.ts'

export interface LabelledInputs {
  readonly inputs: readonly TensorSpec[]
  /** The name of each sample's class. */
  readonly labels: readonly string[]
  /** The unit of each sample, such as its patient. */
  readonly units?: readonly string[] | undefined
  readInputs(indices: ArrayLike<number>): Promise<BatchTensor[]>
  prefetch?(indices: ArrayLike<number>): void
  close(): Promise<void>
}

/**
 * Returns the class names from the settings. If the settings list no classes, returns those on which the members
 * agreed.
 *
 * @throws DATA_BAD_TARGET if there are fewer than two classes
 */
export function classesOf(
  settings: { target: string; classes: readonly string[] },
  facts: DataSummary,
): readonly string[] {
  const { target } = settings
  const classes = settings.classes.length > 0 ? settings.classes : (facts.terms.get(target) ?? [])
  if (classes.length >= 2) return classes
  const reason = `it has ${classes.length} classes that members share; list them under data.classes if their names are public`
  throw dataError({ code: 'DATA_BAD_TARGET', target, reason })
}

/**
 * Makes a data set whose target is the index of the sample's class in `classes`. Leaves out samples whose class is not
 * in `classes`.
 */
export function labelledDataset(data: LabelledInputs, target: string, classes: readonly string[]): Dataset {
  const numberOf = new Map(classes.map((name, i) => [name, i]))
  const numbers = new Int32Array(data.labels.map((label) => numberOf.get(label) ?? -1))
  const targets: BatchTensor = { name: target, type: 'int32', shape: [numbers.length], data: numbers }
  const all: Dataset = {
    size: numbers.length,
    inputs: data.inputs,
    target: { name: target, type: 'int32', shape: [], classes },
    read: async (indices) => ({
      size: indices.length,
      inputs: await data.readInputs(indices),
      target: takeRows(targets, indices),
    }),
    readTargets: async (indices) => takeRows(targets, indices),
    ...(data.units && { readUnits: async () => (index: number) => data.units?.[index] }),
    ...(data.prefetch && { prefetch: data.prefetch }),
    close: () => data.close(),
  }
  if (!numbers.includes(-1)) return all
  const known = indicesBelow(all.size).filter((row) => numbers[row] !== -1)
  return subsetOf(all, known)
}

export function countLabels(labels: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const label of labels) counts.set(label, (counts.get(label) ?? 0) + 1)
  return counts
}
