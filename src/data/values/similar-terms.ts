/** Finds classes or categories that count as different, although they probably mean the same. */
import { type Finding, inQuotes, listSome, warningFinding } from '../findings.ts'
import { numberOf } from './table-reader.ts'

const answers: readonly (readonly [string, RegExp])[] = [
  ['yes', /^(?:1|y|yes|t|true|j|ja|wahr|oui|vrai|s[ií])$/i],
  ['no', /^(?:0|n|no|f|false|nein|falsch|non|faux)$/i],
]
const answerOf = (term: string) => answers.find(([, pattern]) => pattern.test(term))?.[0]

/** Drops accents, quotes, and what joins two words. Signs stay, because they tell A+ from A-. */
function roughKey(term: string): string {
  const bare = term
    .replace(/^b?(['"])(.*)\1$/, '$2')
    .normalize('NFD')
    .replaceAll(/[\u0300-\u036f]/g, '')
    .replaceAll(/(?<=\p{L})[-_ ]+(?=[\p{L}\d])/gu, '')
  return `${numberOf(bare) ?? bare.toLowerCase()}`
}

/** What remains of a letter such as é if its UTF-8 bytes were read as Windows-1252, or if it was lost. */
const garbled = /[ÃÂ][\u0080-\u00bf]|â€|\ufffd/

/** @param remedy how the user joins values of this column */
export function findingsOfSimilarTerms(column: string, terms: readonly string[], remedy: string): Finding[] {
  const keyOf = terms.every(answerOf) ? answerOf : roughKey
  const similar = [...Map.groupBy(terms, keyOf).values()]
    .filter(({ length }) => length > 1)
    .map((group) => group.map(inQuotes).join(' and '))
  const damaged = terms.filter((term) => garbled.test(term)).map(inQuotes)
  return [
    similar.length > 0 &&
      `${inQuotes(column)} has similar values that count as different: ${listSome(similar)}. If they mean the same, ${remedy}.`,
    damaged.length > 0 &&
      `${inQuotes(column)} has garbled letters, from a wrong encoding before the data were saved: ${listSome(damaged)}. Export the data again, as UTF-8.`,
  ].flatMap((text) => (text ? warningFinding(text) : []))
}
