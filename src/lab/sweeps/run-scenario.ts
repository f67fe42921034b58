/** Lets a scenario file run as a program: `node my-scenario.ts [DIR]`. */
import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { exitCodeOf, exitCodes } from '../../util/terminal/exit-codes.ts'
import { onStopRequest } from '../../util/terminal/stop-requests.ts'
import { onOutputFailure, Screen } from '../../util/terminal/terminal.ts'
import type { Scenario } from '../scenarios/scenario.ts'
import type { Presentation } from './simulate.ts'

export interface RunScenarioOptions {
  /** The directory for the results, unless the command line names one. @default no directory */
  readonly out?: string
}

/**
 * Runs `scenario` as `medoid simulate` does, if the user started its file directly: `node my-scenario.ts [DIR]`. Writes
 * the results to DIR, if given. Does nothing if another module imported the file.
 *
 * Never rejects. If the simulation fails, prints the error and sets the same exit code as `medoid simulate` would.
 *
 * @param url `import.meta.url` of the scenario's file
 */
export function runScenario(
  scenario: Scenario,
  url: string,
  options: RunScenarioOptions = {},
): Promise<void> {
  return runAs(scenario, url, options)
}

/** Like `runScenario`, but with the output of `medoid compare`. */
export function runComparison(
  scenario: Scenario,
  url: string,
  options: RunScenarioOptions = {},
): Promise<void> {
  return runAs(scenario, url, options, async () => (await import('./compare.ts')).comparisonPresentation)
}

/** Loads the commands only if the file runs as a program, so that importing `medoid/lab` stays quick. */
async function runAs(
  scenario: Scenario,
  url: string,
  options: RunScenarioOptions,
  loadPresentation?: () => Promise<Presentation>,
): Promise<void> {
  const path = fileURLToPath(url)
  const [, program, out = options.out] = process.argv
  if (program !== path) return
  const leaving = new AbortController()
  const leave = () => leaving.abort()
  const stopListening = onStopRequest(leave)
  let hasOutput = true
  onOutputFailure([process.stdout, process.stderr], (error) => {
    if (leaving.signal.aborted) return
    hasOutput = false
    process.exitCode = error === undefined ? exitCodes.unread : exitCodes.failed
    if (error !== undefined) console.error(error.message)
    leave()
  })
  try {
    const { simulateScenario } = await import('./simulate.ts')
    const file = { path, source: await readFile(path, 'utf8'), scenario }
    const screen = new Screen(process.stdout)
    await simulateScenario(
      file,
      out === undefined ? {} : { out },
      { screen, signal: leaving.signal },
      await loadPresentation?.(),
    )
  } catch (error) {
    if (!hasOutput) return
    process.exitCode = exitCodeOf(error)
    const text = error instanceof Error ? error.message : String(error)
    console.error(process.exitCode === exitCodes.interrupted ? 'stopped' : text)
  } finally {
    stopListening()
  }
}
