/** Turns the table of suites into jobs. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Row } from './table.ts'

export interface Job {
  readonly stage: string
  readonly command: string
  readonly files: readonly string[]
  readonly expectedSeconds: number
}

export interface Selection {
  /** Names of suites or stages. */
  readonly groups: readonly string[]
  /** If there are any, a file's path or stage must contain one. */
  readonly words: readonly string[]
  /** Makes this the short run: it leaves out these patterns, by their kind, and takes each row's `short` command. */
  readonly omitted?: Readonly<Record<string, readonly string[]>> | undefined
}

interface Place {
  readonly file: string
  readonly row: Row
  readonly seconds: number
}

export const nameOf = ({ files }: Job): string =>
  `${files[0]}${files.length > 1 ? ` and ${files.length - 1} more` : ''}`

/** Returns the selected jobs, longest first, what they leave out, and what is wrong with the table or the selection. */
export function planJobs(root: string, table: readonly Row[], { groups, words, omitted }: Selection) {
  const problems: string[] = []
  const filesOf = (pattern: string) => {
    const files = globSync(pattern, { cwd: root }).sort()
    if (files.length === 0) problems.push(`No file matches ${pattern}. Correct test/harness/suites/table.ts.`)
    return files
  }

  const places = new Map<string, Place>()
  for (const row of table)
    for (const [pattern, seconds] of Object.entries(row.files))
      for (const file of filesOf(pattern)) if (!places.has(file)) places.set(file, { file, row, seconds })
  for (const file of testFiles(root))
    if (!places.has(file)) problems.push(`${file} is in no suite. Add it to test/harness/suites/table.ts.`)

  const offered = [...places.values()].filter(
    ({ row }) => groups.includes(row.suite) || groups.includes(row.stage),
  )
  const matches = (words.length > 0 ? words : ['']).flatMap((word) => {
    const exact = offered.filter(({ file, row }) => `${row.stage} ${file}`.includes(word))
    const found = exact.length > 0 ? exact : offered.filter(({ file }) => matchesWithoutFolder(file, word))
    if (found.length === 0) problems.push(`No test of ${groups.join(' or ')} matches "${word}".`)
    return found
  })

  const chosen = new Map(matches.map((place) => [place.file, place]))
  const leftOut: string[] = []
  for (const [kind, patterns] of Object.entries(omitted ?? {})) {
    const files = patterns.flatMap(filesOf).filter((file) => chosen.has(file))
    for (const file of files) chosen.delete(file)
    if (files.length > 0) leftOut.push(`${kind}: ${files.join(' ')}`)
  }

  const jobs: Job[] = []
  for (const [row, ofRow] of Map.groupBy(chosen.values(), ({ row }) => row)) {
    const short = omitted && row.short
    if (short) leftOut.push(`${row.stage}: ${short.leavesOut}`)
    jobs.push(...jobsOf({ ...row, ...short }, ofRow))
  }
  return { jobs: jobs.sort((a, b) => b.expectedSeconds - a.expectedSeconds), leftOut, problems }
}

function* jobsOf({ stage, command, filesPerJob = 1 }: Row, places: readonly Place[]): Generator<Job> {
  for (let first = 0; first < places.length; first += filesPerJob) {
    const taken = places.slice(first, first + filesPerJob)
    const expectedSeconds = taken.reduce((sum, { seconds }) => sum + seconds, 0)
    yield { stage, command, files: taken.map(({ file }) => file), expectedSeconds }
  }
}

/** A word still finds tests that have moved into a folder: `test/data/` finds those of `test/unit/data/`. */
function matchesWithoutFolder(file: string, word: string): boolean {
  const parts = file.split('/')
  return parts.some((_, omitted) => parts.toSpliced(omitted, 1).join('/').includes(word))
}

/** Returns the files that are named like a test, or that declare one at their top level. */
function testFiles(root: string): string[] {
  const sources = globSync('{bench,examples,python,scripts,src,test}/**/*.{ts,tsx,mts,js,mjs,py}', {
    cwd: root,
    exclude: (path) => /(?:node_modules|site-packages)$/.test(path),
  })
  const hasName = (file: string) => /\.test\.\w+$|\/test_[^/]*\.py$|_test\.py$/.test(file)
  const declares = (file: string) =>
    file.startsWith('test/') && /^(?:test|suite|describe)\(/m.test(readFileSync(join(root, file), 'utf8'))
  return sources.filter((file) => hasName(file) || declares(file)).sort()
}
