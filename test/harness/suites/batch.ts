/**
 * Runs test files one after another in this process: `node test/harness/suites/batch.ts FILE ...`. They may open sockets and
 * start processes. Loading and warming up the daemon's code takes longer than most files' tests.
 *
 * Each file is a suite with its own hooks, and begins with the original environment and working directory.
 */
import { resolve } from 'node:path'
import { after, before, suite } from 'node:test'
import { pathToFileURL } from 'node:url'
import { capturePromiseHook, pausePromiseHook, resumePromiseHook } from './promise-hook.ts'

/** Below the limit of a job, so that the test which hangs is named. */
const fileTimeoutMs = 600_000

const directory = process.cwd()
const { env } = process
const variables = { ...env }

capturePromiseHook(() => before(() => {}))
for (const file of process.argv.slice(2)) {
  // A test names itself by this in the command that repeats it.
  process.argv = [process.execPath, resolve(file)]
  await runFile(file)
  process.chdir(directory)
  for (const name of Object.keys(env)) if (!(name in variables)) delete env[name]
  process.env = Object.assign(env, variables)
}

function runFile(file: string): Promise<void> {
  const ended = Promise.withResolvers<void>()
  resumePromiseHook()
  void suite(file, { timeout: fileTimeoutMs }, async () => {
    await import(pathToFileURL(file).href).catch(ended.reject)
    after(() => ended.resolve())
    pausePromiseHook()
  })
  return ended.promise
}
