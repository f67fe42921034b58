/**
 * The result of reading a member's data once: a summary to send to the other members, more detailed statistics for the
 * data's owner (the survey), and access to the samples.
 */
import type { GroupCounts } from './common/group-counter.ts'
import type { Finding } from './findings.ts'
import type { CacheOptions } from './kinds/picture-cache.ts'
import type { Reading } from './reading.ts'
import type { Dataset } from './samples.ts'
import type { DataSummary } from './shared-facts.ts'

/** Statistics and problems that were found in the training data, or in the test data. */
export interface PartSurvey {
  readonly samples: number
  /** The number of samples of each class; empty if the task predicts no class. */
  readonly classes: ReadonlyMap<string, number>
  /** For pictures with `data.group`: the patients behind the samples and the classes. */
  readonly groups?: GroupCounts
  /** For each examined table column: its type, and how many values are missing or invalid. Empty for other data. */
  readonly columns: readonly ColumnNote[]
  /** For text: how often each word or character occurs. */
  readonly words?: ReadonlyMap<string, number>
  /** The highest pixel value (0 to 255) found in a spot check of the pictures. Absent for other kinds of data. */
  readonly brightest?: number
  /** Files that cannot be read, with the reason. */
  readonly unreadable: readonly { readonly file: string; readonly reason: string }[]
  /** A fingerprint of each sample, to find duplicates; empty unless `isThorough` is set. */
  readonly fingerprints: Float64Array
  /** For training data without test data: how many samples are held out. Absent if `data.holdout` tells it. */
  readonly heldOut?: number
  /** With `isolated`: how many training samples have a path or a cell that says `train`. */
  readonly marked?: Portion
  /** The columns of a table that `data.inputs` does not list. */
  readonly unusedColumns?: readonly string[]
  /** For pictures: the files of the tables that list them. */
  readonly tables?: readonly string[]
  /** Problems that the reader of this kind of data has found. */
  readonly findings?: readonly Finding[]
}

export type Portion = 'none' | 'some' | 'all'

export const portionOf = (answers: readonly boolean[]): Portion =>
  !answers.includes(true) ? 'none' : answers.includes(false) ? 'some' : 'all'

export interface ColumnNote {
  readonly column: string
  /** The type of the column's values. `prose` is text whose values are too varied or too long to be categories. */
  readonly kind: 'number' | 'category' | 'prose'
  readonly missing: number
  /** How often each category occurs, in a column of categories. */
  readonly counts?: ReadonlyMap<string, number>
  /** With `data.group`: the patients behind the numbers or the categories. */
  readonly groups?: GroupCounts
  /** Whether the column belongs under `data.exact`, as one of genotypes does. */
  readonly needsExact?: boolean
  /** The number of invalid values in a numeric column. */
  readonly odd: number
  /** Some of the invalid values, ready to be printed. */
  readonly oddValues?: string
  /** For `prose` that is left out for another cause than its variety: the cause and the remedy. */
  readonly reason?: string
}

export interface TrainAndTest {
  readonly train: Dataset
  readonly test: Dataset
  /** The values that could not be used in the file with the test samples, in sentences for the user. */
  readonly warnings?: readonly string[]
}

export interface LocalData {
  readonly train: PartSurvey
  /**
   * Statistics and problems of the test data. Absent if the member has no separate test data: part of the training data
   * is then held out for testing.
   */
  readonly test?: PartSurvey
  readonly summary: DataSummary
  /**
   * Opens the samples for training and testing. Encodes them with `facts`: the means, deviations, categories and
   * vocabulary on which all members have agreed.
   */
  open(facts: DataSummary): Promise<TrainAndTest>
  close(): Promise<void>
}

export interface LocalDataOptions extends Reading, CacheOptions {
  /** Whether to read every sample to the end, and to look for duplicates, as `medoid data` does. @default false */
  readonly isThorough?: boolean
  /** Whether the caller has the facts and only wants the samples. The survey may then omit the inputs. @default false */
  readonly hasFacts?: boolean
  /** Whether `open` refuses a table with a code such as -999 that lies far from the facts. @default false */
  readonly refusesCodes?: boolean
  /** Whether rows without a value of `data.group` are left out. @default `isolated` */
  readonly needsGroup?: boolean
}
