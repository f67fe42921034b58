/** Recognises the names that mark files, folders, arrays and rows as training or test data. */
import { isFirstReading, type Reading } from '../reading.ts'

export type DataPart = 'train' | 'test'

const firstTestWord = /(?:^|[^a-z])(?:tests?|t10k|val|valid|validation|holdout|eval)(?:[^a-z]|$)/i

const ending = '(?:[-_ ]?(?:sets?|dat(?:a|en)|dataset|split|images|imgs|files?|samples|cases))?'
const testWords = `(?:test(?:s|ing)?|t10k|val|valid|validat(?:e|ion)|validierungs?|h[eo]ld[-_ ]?out|eval(?:uation)?)${ending}`
const trainWords = `train(?:ings?|val)?${ending}`
const within = (words: string) => new RegExp(`(?:^|\\P{L})${words}(?:\\P{L}|$)`, 'iu')
const [testWord, trainWord] = [within(testWords), within(trainWords)]
const [onlyTest, onlyTrain] = [new RegExp(`^${testWords}\\d*$`, 'i'), new RegExp(`^${trainWords}\\d*$`, 'i')]

const wordsOf = (name: string) => name.replaceAll(/(?<=\p{Ll})(?=\p{Lu})/gu, ' ')

export const hasTestWord = (name: string): boolean => testWord.test(wordsOf(name))

/** Returns the part that a word of `name` marks, as in `heartTest.csv`. A name with words of both parts marks none. */
export function partInName(name: string): DataPart | undefined {
  const [isTest, isTrain] = [hasTestWord(name), trainWord.test(wordsOf(name))]
  return isTest === isTrain ? undefined : isTest ? 'test' : 'train'
}

/** Returns the part whose name is all of `value`, such as `Testing`. */
export function partNamed(value: string): DataPart | undefined {
  return onlyTest.test(value) ? 'test' : onlyTrain.test(value) ? 'train' : undefined
}

/** Whether the name of a file, folder or array marks it as test data. */
export function isTestName(name: string, reading: Reading = {}): boolean {
  return isFirstReading(reading) ? firstTestWord.test(name) : partInName(name) === 'test'
}

/** Returns what is left of a file's or folder's name without digits, extensions and the words for its part. */
const subjectOf = (name: string): string =>
  wordsOf(name.replace(/(?<=.)(?:\.\w+)?(?:\.gz)?$/, ''))
    .replace(testWord, ' ')
    .replace(trainWord, ' ')
    .replaceAll(/\P{L}/gu, '')
    .toLowerCase()

/**
 * Whether a name with a word such as `test` can mean nothing but test data, unlike `blood_tests.csv`. That is so for
 * `test_2024.csv`, for `heart_test.csv` beside `heart.csv` or `heart_train.csv`, and for `holdout`.
 *
 * @param trained the names of the files and folders that are trained on
 */
export function marksTestDataClearly(name: string, trained: readonly string[]): boolean {
  const subject = subjectOf(name)
  // At a hospital, `tests.csv` has laboratory results.
  if (/^tests\./i.test(name)) return trained.some((other) => partInName(other) === 'train')
  if (subject === '' || name.includes('=') || /t10k|h[eo]ld[-_ ]?out|validat|validier/i.test(name))
    return true
  if (/tests/i.test(name)) return false
  if (trained.some((other) => subjectOf(other) === subject)) return true
  // `blood_test.csv` stays unclear even beside `train.csv`.
  const isQualified = /^(?:test|val|eval|external|internal)/i.test(name)
  return isQualified && trained.some((other) => partInName(other) === 'train')
}

/** Whether the name of a file or folder usually marks the cohort of an external validation, such as `external` or `external_2.csv`. */
export const isExternalName = (name: string): boolean =>
  /^external(?:cohort|set|sites?|data|validation)?$/.test(subjectOf(name))

/** Whether a column or a partition with this name usually says which rows are for testing. */
export const isSplitName = (name: string): boolean =>
  /^(?:data[-_ ]?)?(?:split|set|subset|partition|usage|train[-_ /]?test(?:[-_ ]?split)?)$/i.test(name)
