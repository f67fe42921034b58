/** Splits a warning into a line that the page always shows, and the evidence and advice behind it. */

/**
 * The headline ends with the first sentence or at the first colon.
 *
 * @param names the members' names. They may contain both marks, and a colon may follow one at the start
 */
export function splitWarning(text: string, names: readonly string[]): { headline: string; details: string } {
  const masked = names
    .toSorted((a, b) => b.length - a.length)
    .reduce((rest, name) => rest.replaceAll(name, '_'.repeat(name.length)), text)
  const end = masked.search(/(?<!^_+)[.:] /)
  if (end < 0) return { headline: text, details: '' }
  const rest = text.slice(end + 2)
  return { headline: `${text.slice(0, end)}.`, details: rest.charAt(0).toUpperCase() + rest.slice(1) }
}
