import type { StudyResults } from './results.ts'

type StudySites = Pick<StudyResults, 'sites'>

const maxListedSites = 12

/** Whether a table has neither a column nor a name for each of `names`. */
export const areTooMany = (names: readonly unknown[]): boolean => names.length > maxListedSites

const maxExceptions = 2

/** Names `some` of the sites, or counts them if they are many. */
export function nameSomeSites(some: readonly string[], study: StudySites): string {
  const all = study.sites
  const missing = all.filter((name) => !some.includes(name))
  if (missing.length === 0 && some.length === all.length) return `all ${all.length}`
  if (!areTooMany(some)) return some.join(', ')
  const isSubset = some.length + missing.length === all.length
  if (isSubset && missing.length <= maxExceptions) return `all but ${missing.join(', ')}`
  return isSubset ? `${some.length} of ${all.length}` : `${some.length} sites`
}

/** Returns a function that cuts each long list of these sites within a sentence. */
export function siteListShortener(study: StudySites): (text: string) => string {
  const { sites } = study
  if (!areTooMany(sites)) return (text) => text
  // `site-10` must not be taken for `site-1`.
  const escaped = sites.toSorted((a, b) => b.length - a.length).map((name) => name.replace(/\W/g, '\\$&'))
  const name = `(?:${escaped.join('|')})`
  const longList = new RegExp(`(${name}(?:, ${name}){${maxListedSites - 2}})((?:, ${name}){2,})`, 'g')
  const countNames = (list: string) => list.match(new RegExp(`, ${name}`, 'g'))?.length
  return (text) => text.replace(longList, (_, kept, rest) => `${kept} and ${countNames(rest)} more`)
}
