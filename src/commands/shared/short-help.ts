/** For a command with many options: `-h` fits on one screen, and `--help` shows everything. */
import { type AddHelpTextContext, type Command, Help, type HelpConfiguration } from 'commander'

/** The heading of the options that `-h` shows. */
export const mainOptions = 'Main options:'

const wantsShortHelp = ({ args }: Command): boolean => args.includes('-h') && !args.includes('--help')

/** Extends the help configuration of `program`, for one of its commands. */
export function withShortHelp(program: Command): HelpConfiguration {
  return {
    ...program.configureHelp(),
    visibleOptions(command) {
      const all = new Help().visibleOptions(command)
      return wantsShortHelp(command) ? all.filter((option) => option.helpGroupHeading === mainOptions) : all
    },
  }
}

/** Returns the end of the help: `text`, or under `-h` the way to it. */
export function inLongHelp(text: string): (context: AddHelpTextContext) => string {
  return ({ command }) =>
    wantsShortHelp(command) ? `\nAll options, and examples: medoid ${command.name()} --help` : text
}
