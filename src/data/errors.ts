/** Errors with a user's data. */
import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'
import { saveAsUtf8 } from '../util/utf8.ts'

export type DataProblem =
  | { readonly code: 'DATA_MISSING'; readonly source: string; readonly remedy: string }
  | { readonly code: 'DATA_UNREADABLE'; readonly file: string; readonly reason: string }
  | { readonly code: 'DATA_NO_SPACE'; readonly directory: string; readonly reason: string }
  | { readonly code: 'DATA_TABLE_BAD_HEADER'; readonly file: string; readonly reason: string }
  | {
      readonly code: 'DATA_TABLE_BAD_ROW'
      readonly file: string
      readonly reason: string
      readonly remedy?: string
    }
  | {
      readonly code: 'DATA_COLUMN_MISSING'
      readonly file: string
      readonly column: string
      readonly known: readonly string[]
    }
  | { readonly code: 'DATA_WRONG_ENCODING'; readonly file: string }
  | {
      readonly code: 'DATA_AMBIGUOUS_NUMBER'
      readonly file: string
      readonly column: string
      readonly value: string
    }
  | {
      readonly code: 'DATA_MISSING_CODE'
      readonly file: string
      readonly column: string
      readonly value: string
      readonly nearby: string
    }
  /** `reason` has the cause and the remedy, and quotes no record. */
  | { readonly code: 'DATA_NOT_ISOLATED'; readonly file: string; readonly reason: string }
  | { readonly code: 'DATA_BAD_TARGET'; readonly target: string; readonly reason: string }
  | { readonly code: 'DATA_BAD_FACTS'; readonly reason: string }
  | { readonly code: 'DATA_BAD_ARRAYS'; readonly path: string; readonly reason: string }
  | { readonly code: 'DATA_BAD_PICTURES'; readonly path: string; readonly reason: string }
  | { readonly code: 'DATA_NO_INPUTS'; readonly target: string }
  | { readonly code: 'DATA_NO_ARRAY'; readonly file: string }
  | {
      readonly code: 'DATA_IDX_TRUNCATED'
      readonly file: string
      readonly bytes: number
      readonly wantedBytes: number
    }
  | {
      readonly code: 'DATA_IDX_TOO_LONG'
      readonly file: string
      readonly bytes: number
      readonly wantedBytes: number
    }
  | {
      readonly code: 'DATA_TOO_LARGE'
      readonly file: string
      readonly bytes: number
      readonly maxBytes: number
    }
  | {
      readonly code: 'DATA_TOO_FEW_SAMPLES'
      readonly samples: number
      readonly members: number
      readonly atLeast: number
    }
  | { readonly code: 'DATA_BATCH_TOO_LARGE'; readonly batch: number; readonly samples: number }
  | { readonly code: 'DATA_BAD_SPLIT'; readonly reason: string }
  | { readonly code: 'DATA_NPY_WRONG_MAGIC'; readonly file: string }
  | { readonly code: 'DATA_NPY_WRONG_VERSION'; readonly file: string; readonly version: number }
  | { readonly code: 'DATA_NPY_BAD_HEADER'; readonly file: string; readonly header: string }
  | { readonly code: 'DATA_NPY_WRONG_TYPE'; readonly file: string; readonly descr: string }
  | {
      readonly code: 'DATA_NPY_WRONG_SHAPE'
      readonly file: string
      readonly shape: readonly number[]
    }
  | {
      readonly code: 'DATA_NPY_WRONG_LENGTH'
      readonly file: string
      readonly bytes: number
      readonly wantedBytes: number
    }
  | {
      readonly code: 'DATA_RAW_WRONG_LENGTH'
      readonly file: string
      readonly bytes: number
      readonly n: number
    }

/** A remedy may change both the data's path and their contents, by which a private member finds its ledger. */
export const keepLedger =
  'If the data have been in a private run and both their path and their contents change, name their ledger with --ledger FILE, or they get a fresh privacy budget'

export const dataSentences: Sentences<DataProblem> = {
  /** The data set is missing or not installed. */
  DATA_MISSING: ({ source, remedy }) => `There are no data in ${printable(source)}: ${remedy}.`,
  /** A data file cannot be read. */
  DATA_UNREADABLE: ({ file, reason }) =>
    `Cannot read ${file}: ${reason}. Check that the file exists, is complete, and may be read.`,
  /** Large data could not be written to the temporary directory. */
  DATA_NO_SPACE: ({ directory, reason }) =>
    `Data that do not fit into memory could not be written to ${printable(directory)}: ${reason}. Free space there, or set TMPDIR to another directory.`,
  /** A table has no header, or a duplicate column name. */
  DATA_TABLE_BAD_HEADER: ({ file, reason }) =>
    `The first row of ${file} does not name its columns: ${reason}. Correct that row.`,
  /** A row has another length, or an unclosed quote. */
  DATA_TABLE_BAD_ROW: ({ file, reason, remedy = 'Correct the row' }) =>
    `${file} has an invalid row: ${reason}. ${remedy}.`,
  /** A table lacks the named column. */
  DATA_COLUMN_MISSING: ({ file, column, known }) =>
    `${file} has no column "${printable(column, 80)}". Its columns are: ${printable(known.join(', '))}. Name the right column (--set data.target=NAME, or --swarm FILE). If the swarm requires this name, rename yours, or add an empty column if you have no such values.${known[0] === '1' ? ' Columns without a header are named by their position.' : ''}`,
  /** A table has another encoding than UTF-8. */
  DATA_WRONG_ENCODING: ({ file }) =>
    `${file} is not text in UTF-8, or only a part of it is. ${saveAsUtf8}. The new file needs the same name and order of rows.`,
  /** A table needs the setting `data.decimal`. */
  DATA_AMBIGUOUS_NUMBER: ({ file, column, value }) =>
    `${printable(value, 80)} in the column "${printable(column, 80)}" of ${file} can have a decimal mark or a thousands mark, and the file does not show which. Set data.decimal to point or comma, or save the file without thousands marks and with another number of decimals.`,
  /** New data have a number such as -999, which seems to stand for a missing value. */
  DATA_MISSING_CODE: ({ file, column, value, nearby }) =>
    `The column "${printable(column, 80)}" of ${file} has ${value}, far from the model's training data. If that stands for a missing value, leave the cells empty. If it is a measurement, write it as ${nearby}.`,
  /** In a private swarm, one record could [change how others are read](docs/guides/data.md). */
  DATA_NOT_ISOLATED: ({ file, reason }) =>
    `A private swarm cannot use ${printable(file)}, because one record could change how others are read: ${reason}. ${keepLedger}.`,
  /** The target does not suit `data.predict`, or members share fewer than two classes. */
  DATA_BAD_TARGET: ({ target, reason }) => `"${printable(target, 80)}" cannot be predicted: ${reason}.`,
  /** `data.scales` or `data.levels` contradicts another setting. */
  DATA_BAD_FACTS: ({ reason }) =>
    `The settings data.scales and data.levels cannot be used: ${printable(reason, 400)}. Correct the swarm file.`,
  /**
   * The arrays are incomplete, or do not fit together.
   *
   * The target or the inputs may be missing, or an integer may exceed 32 bits.
   */
  DATA_BAD_ARRAYS: ({ path, reason }) =>
    `The arrays in ${printable(path)} cannot be used as samples: ${printable(reason, 400)}.`,
  /** The images have no labels, or are not arrays of bytes. */
  DATA_BAD_PICTURES: ({ path, reason }) =>
    `The images in ${printable(path)} cannot be used as samples: ${printable(reason, 400)}.`,
  /** The members have no column in common besides the target. */
  DATA_NO_INPUTS: ({ target }) =>
    `The members have no column in common besides "${printable(target, 80)}". List the columns to learn from under data.inputs.`,
  /** The file is neither `.npy`, `.npz` nor IDX. */
  DATA_NO_ARRAY: ({ file }) =>
    `${file} is not an array. Write it with numpy.save or numpy.savez, or use an IDX file.`,
  /** An IDX file is shorter than its header says. */
  DATA_IDX_TRUNCATED: ({ file, bytes, wantedBytes }) =>
    `${file} has ${bytes} bytes, but its header says ${wantedBytes}. The file is truncated: fetch it again.`,
  /** An IDX file is longer than its header says. */
  DATA_IDX_TOO_LONG: ({ file, bytes, wantedBytes }) =>
    `${file} has ${bytes} bytes, but its header says ${wantedBytes}. The header is wrong: fetch the file again.`,
  /** The file is too large once unpacked. */
  DATA_TOO_LARGE: ({ file, bytes, maxBytes }) =>
    `${file} unpacks to ${bytes} bytes or more, and the limit is ${maxBytes}. Split it.`,
  /** There are too few samples for all members. */
  DATA_TOO_FEW_SAMPLES: ({ samples, members, atLeast }) =>
    `${samples} samples are too few for ${members} members with at least ${atLeast} each. Lower the batch size or the number of members.`,
  /** The batch is larger than the data set. */
  DATA_BATCH_TOO_LARGE: ({ batch, samples }) =>
    `A batch of ${batch} cannot be drawn from ${samples} samples. Lower the batch size.`,
  /** The samples cannot be partitioned as requested. */
  DATA_BAD_SPLIT: ({ reason }) => `The data cannot be divided like this: ${reason}.`,
  /** The file is not `.npy`. */
  DATA_NPY_WRONG_MAGIC: ({ file }) => `${file} is not a .npy file. Write one with numpy.save.`,
  /** The `.npy` version is not 1, 2 or 3. */
  DATA_NPY_WRONG_VERSION: ({ file, version }) =>
    `${file} has version ${version} of the .npy format. medoid reads versions 1 to 3: write the file with numpy.save.`,
  /** The `.npy` header is invalid, or exceeds 10,000 bytes. */
  DATA_NPY_BAD_HEADER: ({ file, header }) =>
    `The header of ${file} is cut short or invalid ("${printable(header, 80)}"). Write the file with numpy.save.`,
  /**
   * The array is not numeric.
   *
   * medoid never reads object arrays, because they are pickles.
   */
  DATA_NPY_WRONG_TYPE: ({ file, descr }) =>
    `${file} has elements of type "${printable(descr, 40)}". Convert them to numbers with astype('<f4').`,
  /** A file of vectors has more than two dimensions or none. */
  DATA_NPY_WRONG_SHAPE: ({ file, shape }) =>
    `${file} has the shape (${shape.slice(0, 8).join(', ')}). Reshape it to one vector per row: [n][d].`,
  /** A `.npy` file's length does not match its header. */
  DATA_NPY_WRONG_LENGTH: ({ file, bytes, wantedBytes }) =>
    `${file} has ${bytes} bytes, but its header says ${wantedBytes}. Write it again.`,
  /** A raw file does not hold n float32 vectors. */
  DATA_RAW_WRONG_LENGTH: ({ file, bytes, n }) =>
    `${file} has ${bytes} bytes, which cannot be split into ${n} float32 vectors of equal length. Check n.`,
}

export const dataError = createErrorFactory(dataSentences)

/** @param reason the cause and the remedy. It must quote no record */
export const notIsolated = (file: string, reason: string): Error =>
  dataError({ code: 'DATA_NOT_ISOLATED', file, reason })

/** Returns the message of an error that the system or a library has thrown. */
export function printableReason(cause: unknown): string {
  return printable(cause instanceof Error ? cause.message : String(cause))
}
