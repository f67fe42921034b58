/** What the runner prints. It reads the output of node:test's `spec` reporter and of pytest. */
import { nameOf } from './jobs.ts'
import type { Result } from './queue.ts'

/** A log viewer may keep only the summary, so that repeats this much of an error. */
const maxErrorLines = 8
const maxErrorColumns = 300

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0)

export const clock = (seconds: number): string =>
  `${Math.floor(seconds / 60)}:${`${Math.floor(seconds % 60)}`.padStart(2, '0')}`

/** A job that counts no tests, such as the linter, is one test. */
function countsOf({ output, failure }: Result) {
  const ofPytest = output.match(/^\d+ \w+.* in [\d.]+s\b/gm)?.at(-1) ?? ''
  const numbers = (text: string, pattern: string) => text.match(new RegExp(pattern, 'gm'))?.map(Number) ?? []
  const count = (words: string) =>
    sum([...numbers(output, `(?<=^ℹ (?:${words}) )\\d+$`), ...numbers(ofPytest, `\\d+(?= (?:${words}))`)])
  const [passed, skipped] = [count('pass'), count('skipped|todo')]
  if (failure !== undefined) return { passed, skipped, failed: count('fail|cancelled|error') || 1 }
  return { passed: passed + skipped > 0 ? passed : 1, skipped, failed: 0 }
}

/** One line for a job. After a failure, also its output without the tests that have passed. */
export function describeResult({ job, failure, output, seconds, cpuSeconds }: Result): string {
  const line = `${job.stage}: ${nameOf(job)} (${seconds.toFixed(0)} s, CPU ${cpuSeconds.toFixed(0)} s)`
  if (failure === undefined) return `ok   ${line}`
  return `FAIL ${line}: ${failure}\n${output.replace(/^ *✔ .*\n/gm, '')}`
}

function timesTable(title: string, groups: Map<string, Result[]>, maxRows = groups.size): string[] {
  const rows = Array.from(groups, ([name, results]) => ({
    name,
    elapsed: sum(results.map(({ seconds }) => seconds)),
    cpu: sum(results.map(({ cpuSeconds }) => cpuSeconds)),
  }))
  const slowest = rows.sort((a, b) => b.elapsed - a.elapsed).slice(0, maxRows)
  return [
    `\nelapsed    CPU  ${title}`,
    ...slowest.map(
      ({ name, elapsed, cpu }) => `${clock(elapsed).padStart(7)}${clock(cpu).padStart(7)}  ${name}`,
    ),
  ]
}

/** Returns the names of the failed tests. Under each of node:test stand the beginning of its error, and the place. */
function failedTestsOf(output: string): string[] {
  const ofNode = Array.from(
    output.matchAll(/^test at .*\n✖ (.*)((?:\n .*|\n$)*)/gm),
    ([, name, error = '']) => {
      const lines = error.split('\n').filter((line) => line.trim() !== '')
      const place = lines.find((line) => /^ +at .*\btest\//.test(line)) ?? []
      const message = lines.filter((line) => !/^ +at /.test(line)).slice(0, maxErrorLines)
      return [name, ...message.concat(place).map((line) => line.trim().slice(0, maxErrorColumns))].join(
        '\n    ',
      )
    },
  )
  return [...new Set([...ofNode, ...(output.match(/(?<=^FAILED |^ERROR ).*/gm) ?? [])])]
}

export function summaryOf(results: readonly Result[], problems: readonly string[], seconds: number): string {
  const total = (kind: 'passed' | 'failed' | 'skipped') =>
    sum(results.map((result) => countsOf(result)[kind]))
  const skips = results.flatMap(({ output }) => output.match(/(?<=^ *﹣ |^SKIPPED ).*/gm) ?? [])
  const failures = results.flatMap(({ job, failure, output }) =>
    failure === undefined ? [] : [[`${nameOf(job)}: ${failure}`, ...failedTestsOf(output)].join('\n  ')],
  )
  const cpuSeconds = sum(results.map((result) => result.cpuSeconds))
  return [
    ...timesTable(
      'slowest jobs',
      Map.groupBy(results, ({ job }) => nameOf(job)),
      12,
    ),
    ...timesTable(
      'stage',
      Map.groupBy(results, ({ job }) => job.stage),
    ),
    '',
    ...skips.map((text) => `SKIP ${text}`),
    ...[...failures, ...problems].map((text) => `FAIL ${text}`),
    `${total('passed')} passed, ${total('failed') + problems.length} failed, ${total('skipped')} skipped ` +
      `in ${clock(seconds)} (CPU ${clock(cpuSeconds)})`,
  ].join('\n')
}
