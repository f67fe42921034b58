/** `--threshold`: the probability from which a case counts as positive. */
import { commandError } from '../../util/command-errors.ts'

/** @throws COMMAND_BAD_OPTION */
export function parseThreshold(value: string | undefined): number | undefined {
  if (value === undefined) return undefined
  const threshold = Number(value)
  if (threshold > 0 && threshold < 1) return threshold
  const allowed = 'a probability between 0 and 1, such as 0.2'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--threshold', value, allowed })
}
