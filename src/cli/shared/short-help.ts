/** Where a full help would be long, `--help` shows what most users need, and `--help --all` shows everything. */
import { type AddHelpTextContext, type Command, Help, type HelpConfiguration } from 'commander'

/** The heading of the options that `-h` shows. */
export const mainOptions = 'Main options:'

/** The words of the whole command line, because `medoid help up` passes none to `up`. */
const wordsOf = (command: Command): readonly string[] =>
  command.parent ? wordsOf(command.parent) : command.args

export const wantsAll = (command: Command): boolean => wordsOf(command).includes('--all')

const wantsOneScreen = (command: Command): boolean => wordsOf(command).includes('-h') && !wantsAll(command)

/**
 * Extends the help configuration of `program`, for a command with many options.
 *
 * @param common the options that `--help` shows beside the main ones
 */
export function withShortHelp(program: Command, common: readonly string[]): HelpConfiguration {
  return {
    ...program.configureHelp(),
    visibleOptions(command) {
      const all = new Help().visibleOptions(command)
      if (wantsAll(command)) return all
      const further = wantsOneScreen(command) ? [] : common
      return all.filter(
        ({ helpGroupHeading, long = '' }) => helpGroupHeading === mainOptions || further.includes(long),
      )
    },
  }
}

/** Returns the end of such a command's help: `examples` if there is room, and the way to the other options. */
export function endOfShortHelp(examples: string): (context: AddHelpTextContext) => string {
  return ({ command }) => {
    if (wantsAll(command)) return examples
    const way = `\nAll options: medoid ${command.name()} --help --all`
    return wantsOneScreen(command) ? way : `${examples}\n${way}`
  }
}
