/** Formats the commands that messages suggest, so that users can paste them into a shell. */
import { basename } from 'node:path'

/** Quotes a word for a POSIX shell, if it needs quotes. zsh also expands a leading `=`. */
export function quoteWord(word: string): string {
  return /^(?!=)[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}

/**
 * Returns a `medoid` command line for the user to paste. The line begins with `npx` if this process was started by
 * `npx`, `npm start` or `node bin/medoid.js`. The wheel's launcher names itself in MEDOID_COMMAND.
 */
export function medoidCommand(...words: readonly string[]): string {
  const program = basename(process.argv[1] ?? '')
  const needsNpx = program === 'medoid.js' || (program === 'medoid' && process.env.npm_command === 'exec')
  const byNpm = needsNpx || process.env.npm_lifecycle_event === 'start' ? ['npx', 'medoid'] : ['medoid']
  const { MEDOID_COMMAND } = process.env
  return [...(MEDOID_COMMAND ? [MEDOID_COMMAND] : byNpm), ...words].map(quoteWord).join(' ')
}
