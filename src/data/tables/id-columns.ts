/** Recognises the columns that name rows or patients. */
import { manyValues } from './column-kind.ts'

const counterName = /^(?:index|level_0|row|row[_ ]?(?:no|num|number)|#|nr\.?)$/i

const person = '(?:patient(?:en|in)?|paciente|paziente|subject|participant|person|proband(?:en)?)'
/** These words name a person only before a word such as `id`. */
const abbreviation = '(?:pat|pt|p|u?subj|case|donor|medical ?record|nhs)'
/** These words name a person, or an animal in a study, only before `id` or `name`. Alone, they are often categories. */
const otherSubject =
  '(?:client|customer|user|resident|employee|individual|student|child|infant|mother|animal|mouse|rat)'
const idWord = '(?:id|identifier|uu?id|no|nr|nbr|num|number|nummer|code|key|pseudonym|hash)'
const nameWord = '(?:(?:first|last|full|given|family|middle|sur|fore|vor|nach|familien) ?name)'
const personId = new RegExp(
  [
    `^${person}s?$`,
    `(?:^| )${person}s? (?:\\p{L}+ )?(?:${idWord}|name|${nameWord})s?(?: |$)`,
    `(?:^| )${person}(?:${idWord}|name)(?: |$)`,
    `^(?:id|name|code|nr|no) (?:of )?${person}$`,
    `^${abbreviation} ?${idWord}$`,
    `^(?:${person}|${abbreviation}) ?(?:ref|reference|idx|index)$`,
    '^(?:subj|fallnummer)$',
    '^(?:pat|pt) ?name$',
    // As eICU and NHANES name them.
    '^(?:patient\\p{L}*stayid|uniquepid|seqn)$',
    '(?:^| )(?:mrn|ssn)(?: |$)',
  ].join('|'),
  'u',
)
const personalDetail = new RegExp(
  [
    '^(?:[fl]? ?name|initials|nom|pr[eé]nom|apellidos?|cognome)$',
    `(?:^| )${nameWord}(?: |$)`,
    `^(?:${otherSubject} ?name|nombre)$`,
    `^(?:(?:${person}|${otherSubject}|contact) )?(?:e ?mail(?: address| id)?|(?:tele)?phone (?:no|number)|(?:home|street|postal) address)$`,
  ].join('|'),
  'u',
)
/** REDCap names its patients `record_id`. Elsewhere, such a column numbers the rows. */
const anyId = new RegExp(
  `^(?:(?:${otherSubject}|sub|record|study|member|hadm|(?:icu ?)?stay|admission|encounter) ?id|[eir]?id|donor)$`,
)
/** `pt` is also a clotting time, and `hospital_no` can number the sites. */
const ambiguousId = /^(?:pt|pat|(?:hosp|hospital|chart) ?(?:no|nr|num|number))$/

/** Returns the words of a name such as `PatientID` or `patient_no.`, in lower case and separated by spaces. */
const wordsOf = (column: string): string =>
  column
    .replaceAll(/(?<=\p{Ll})(?=\p{Lu})/gu, ' ')
    .replaceAll(/\P{L}+/gu, ' ')
    .trim()
    .toLowerCase()

/** Whether a column with this name usually has names or addresses, which several patients can share. */
export function hasPersonalDetails(column: string): boolean {
  const words = wordsOf(column)
  return personalDetail.test(words) || (personId.test(words) && words.includes('name'))
}

/** Whether a column with this name usually has patients' ids. `inpatient_visits` and `patient_age` do not. */
export const hasPersonIds = (column: string): boolean =>
  personId.test(wordsOf(column)) && !hasPersonalDetails(column)

/** Whether a column with this name is worth suggesting as `data.group`, in a table that has patients' names. */
export const mayHavePersonIds = (column: string): boolean => ambiguousId.test(wordsOf(column))

/** Whether a column with this name tells patients or their stays apart, if its values repeat. */
export const mayNamePersons = (column: string): boolean => anyId.test(wordsOf(column))

/** Whether the values of a column with this name must stay at their site. */
export const identifiesPersons = (column: string): boolean =>
  hasPersonIds(column) || hasPersonalDetails(column)

/**
 * Whether a column of whole numbers only tells the rows apart.
 *
 * @param counts how often each number occurs
 */
export function numbersRows(column: string, counts: ReadonlyMap<string, number>, isRising: boolean): boolean {
  if (counts.size < manyValues || [...counts.values()].some((count) => count > 1)) return false
  const isId = /(?:^|[-_. ])id$/i.test(column) || /\p{Ll}I[dD]$/u.test(column)
  return isId || (isRising && counterName.test(column))
}
