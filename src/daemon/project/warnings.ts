/** The sentences on files that medoid could not keep apart. */
import { printable } from '../../util/coded-error.ts'
import { shownPath } from './paths.ts'

const maxNames = 10

/** Lists the first paths, from the folder `project` where they lie in it. */
export function namePaths(project: string, paths: Iterable<string>): string {
  const names = [...paths].sort().map((path) => printable(shownPath(project, path) || '.', 200))
  const more = names.length - maxNames
  return `${names.slice(0, maxNames).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

export function changeWarnings(
  project: string,
  changed: readonly string[],
  unsearched: readonly string[],
): string[] {
  const warnings: string[] = []
  if (changed.length > 0)
    warnings.push(
      `Files outside the copy of the project have changed: ${namePaths(project, changed)}. If a script did that, other members and runs may have used them. Save under medoid.stateDirectory (in Python, state_directory) instead.`,
    )
  if (unsearched.length > 0)
    warnings.push(
      `There are too many files in ${namePaths(project, unsearched)} to check them all for changes.`,
    )
  return warnings
}
