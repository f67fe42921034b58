/** The texts that stand for a missing value. */

/** Most of those that pandas recognises, and `?`. */
const common = [
  '',
  '?',
  'NA',
  'N/A',
  'n/a',
  '#N/A',
  '<NA>',
  'NaN',
  'nan',
  '-nan',
  'NULL',
  'null',
  '#NA',
  'NaT',
]

/** In reading 1. */
export const firstMissingTexts: ReadonlySet<string> = new Set([...common, 'None'])

/** In every column. SAS and Stata write `.`, databases `\N`, and spreadsheets their errors. */
export const missingTexts: ReadonlySet<string> = new Set([
  ...common,
  ...['.', '\\N', 'N/a', 'Null', 'NAN', '#NULL!', '#DIV/0!', '#VALUE!', '#REF!', '#NUM!', '#NAME?', '#NV'],
])

export const isMissingText = (cell: unknown): boolean => typeof cell === 'string' && missingTexts.has(cell)

export const isDash = (text: string): boolean => /^[-–—]{1,3}$/.test(text)

/** Whether `text` is a missing value among numbers. Among texts it can be a value, as in None, Mild, Severe. */
export const isPlaceholder = (text: string): boolean =>
  isDash(text) || /^(?:none|nil|missing|unknown|n\.?a\.?)$/i.test(text)
