/** Refuses `--learn` together with differential privacy, for `medoid init` and `medoid demo`. */
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { medoidCommand } from '../../util/shell-command.ts'

/**
 * @param words the command line, from the subcommand on
 * @param option the option that has asked for privacy
 */
export function privateLearnError(words: readonly string[], option = '--private'): CodedError {
  const isLearn = (word: string, i: number) => /^--learn(?:=|$)/.test(word) || words[i - 1] === '--learn'
  const command = medoidCommand(...words.filter((word, i) => !isLearn(word, i)))
  return commandError({
    code: 'COMMAND_CONFLICT',
    options: `--learn and ${option}`,
    remedy: `A private swarm keeps the default protocol, because MDA and the median withstand attackers badly under noise. For LEARN without privacy, leave out ${option}. For privacy, leave out --learn. Run: ${command}`,
  })
}
