/**
 * The setting `data.reading`: the version of the rules by which files become samples.
 *
 * Settings without a version get the newest rules. Signed swarm descriptions and model files always state a version
 * above 1, so those without one have reading 1: every spelling is a value of its own, and a seeded shuffle holds out
 * the test samples. Those change once rows are added. Reading 1 also uses a row index as an input, and reads tables only
 * as CSV, TSV or Parquet, with the header in the first row.
 */

export interface Reading {
  readonly reading?: 1 | 2 | undefined
  /**
   * Whether no record may decide how another is read, as a private swarm requires. The settings, the header and the
   * record's own cells and path then decide, or the data are refused. A member chooses this itself: it is no setting.
   */
  readonly isolated?: boolean | undefined
}

export const newestReading = 2

export const isFirstReading = ({ reading }: Reading): boolean => reading === 1
