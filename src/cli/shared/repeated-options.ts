/** Finds the values that a later option replaces on a command line. */
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { withoutCredentials } from '../../util/credentials.ts'

/** One occurrence of an option. */
export interface GivenOption {
  /** What the option sets. Occurrences with the same target replace each other, as `--page` and `--no-page` do. */
  readonly target: string
  /** The flag with its value. */
  readonly text: string
}

/** Returns COMMAND_REPEATED_OPTION for each value that is replaced by a different one. */
export function repeatedOptionWarnings(given: readonly GivenOption[]): CodedError[] {
  return [...Map.groupBy(given, ({ target }) => target).values()].flatMap((occurrences) => {
    const texts = occurrences.map(({ text }) => text)
    const last = texts.at(-1) ?? ''
    return [...new Set(texts)]
      .filter((text) => text !== last)
      .map((text) =>
        commandError({
          code: 'COMMAND_REPEATED_OPTION',
          ignored: withoutCredentials(text),
          used: withoutCredentials(last),
        }),
      )
  })
}
