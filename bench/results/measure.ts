/**
 * Runs what the journal lacks of the plan, the most important first. An interruption loses only the current run.
 *
 *     npx node bench/results/measure.ts DATA [--tasks TASK,...] [--journal FILE]
 *
 * A line with outdated settings is measured again.
 * After a change of the code that alters results, delete their lines.
 * bench/results/README.md describes the folder DATA.
 */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { journalFile, nameOf, outdated, readLines, root, writeLines } from './lines.ts'
import { plan } from './plan.ts'
import { Runner } from './runner.ts'

function cleanCommit(): string {
  const git = (...words: string[]) => execFileSync('git', words, { cwd: root, encoding: 'utf8' }).trim()
  const code = ['src', 'python', 'bench', 'package-lock.json', `:!${journalFile}*`]
  const changes = git('status', '--porcelain', '--', ...code)
  if (changes !== '') throw new Error(`Each line names its commit. Commit these changes first:\n${changes}`)
  return git('rev-parse', '--short=8', 'HEAD')
}

const { values, positionals } = parseArgs({
  options: { tasks: { type: 'string' }, journal: { type: 'string', default: join(root, journalFile) } },
  allowPositionals: true,
})
const [data] = positionals
if (data === undefined) throw new Error('Name the folder that has a folder for each data set.')
const plannedTasks = [...new Set(plan.map(({ task }) => task))]
const tasks = values.tasks?.split(',') ?? plannedTasks
for (const task of tasks)
  if (!plannedTasks.includes(task))
    throw new Error(`The plan has no task "${task}". Choose from ${plannedTasks.join(', ')}.`)

const commit = cleanCommit()
const lines = new Map((await readLines(values.journal)).map((line) => [nameOf(line), line]))
const stale = new Set(outdated([...lines.values()]).map(nameOf))
const lacking = plan
  .filter(({ task }) => tasks.includes(task))
  .filter((run) => !lines.has(nameOf(run)) || stale.has(nameOf(run)))

await using runner = new Runner(data)
for (const [i, run] of lacking.entries()) {
  const line = { ...run, commit, ...(await runner.run(run)) }
  lines.set(nameOf(run), line)
  await writeLines([...lines.values()], values.journal)
  const { score, notes = [] } = line.result
  console.log(`${i + 1} of ${lacking.length}: ${nameOf(run)}: ${score} in ${line.cpuSeconds} CPU s`, ...notes)
}
console.log('Now update the pages: npx node bench/results/publish.ts')
