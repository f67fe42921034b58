/** What happens if the options that a state directory remembers are damaged or overwritten. */

import { printable, reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import type { StoredRunState } from './run-state.ts'
import { OverwrittenOptions, type RememberedOptions } from './stored-options.ts'

/** Returns a warning if a program has saved its own options.json in the state directory. */
export function lostOptionsWarning({ options, directory }: StoredRunState): string | undefined {
  if (!(options instanceof OverwrittenOptions)) return undefined
  return `a program has overwritten options.json in ${directory}, so no earlier option is remembered. Give medoid up all options, including any --min-count`
}

/**
 * Returns the remembered options, if there are any. No command line replaces damaged ones, because they may have held a
 * minimum count, or kept a port closed.
 *
 * @param option the flag that names the directory
 * @throws COMMAND_BAD_OPTION
 */
export function requireOptions(
  { options, directory }: StoredRunState,
  option = '--data',
): RememberedOptions | undefined {
  if (!(options instanceof Error)) return options
  const allowed = `a directory without a damaged options.json (${printable(reasonOf(options))}). Repair this file, or delete it and give medoid up all options again, including any --min-count`
  throw commandError({ code: 'COMMAND_BAD_OPTION', option, value: directory, allowed }, { cause: options })
}
