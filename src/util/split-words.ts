/** Splits a list that a person has typed or pasted. */

/**
 * Commas, spaces and line ends separate the words. A text without any gives one empty word: it often comes from an unset
 * variable, and must not pass for an absent option.
 */
export function splitWords(text: string): string[] {
  return text.match(/[^\s,]+/g) ?? ['']
}
