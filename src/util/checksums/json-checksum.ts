/**
 * The checksum of a JSON object: a first field `crc32`, which covers the text after it. It counts only with a space after
 * the opening brace. JSON libraries write none, so a program that parses, changes and saves the file leaves no stale
 * checksum. python/medoid/_checksum.py writes the same form.
 *
 * White space at the end of the file is not covered.
 */
import { crc32 } from 'node:zlib'
import { failsBlankLine } from './blank-checksum.ts'

export const checksumOpening = '{ "crc32": "'
export const wrongChecksum = 'its content does not match its checksum'

const fieldFor = (rest: string) =>
  `${checksumOpening}${crc32(rest.trimEnd()).toString(16).padStart(8, '0')}",`
const fieldLength = fieldFor('').length

/** Adds the field to the text of an object. A value without fields stays as it is. */
export function withChecksum(json: string): string {
  if (!/^\{\s*"/.test(json)) return json
  const rest = json.slice(1)
  return fieldFor(rest) + rest
}

/** Undoes what an editor on Windows adds: a byte order mark, and carriage returns. */
const asWritten = (text: string) => text.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n')

/** False for a text without a checksum. */
export function failsChecksum(text: string): boolean {
  const json = asWritten(text)
  if (!json.startsWith(checksumOpening)) return failsBlankLine(json)
  return !json.startsWith(fieldFor(json.slice(fieldLength)))
}

/** Like `JSON.parse`, but throws if the text has a wrong checksum, and leaves out its field. */
export function parseCheckedJson(text: string) {
  if (failsChecksum(text)) throw new Error(wrongChecksum)
  const value = JSON.parse(asWritten(text))
  delete value?.crc32
  return value
}
