/**
 * A CRC-32 in JSON's white space: 32 characters, a space for 0 and a tab for 1, the highest bit first.
 *
 * Earlier releases refuse unknown fields, but every parser skips white space. A program that parses a file and writes it
 * again drops this checksum, and so leaves no stale one. python/medoid/_checksum.py writes the same form.
 */
import { crc32 } from 'node:zlib'

export const checksumLength = 32

export function toBlanks(crc: number): string {
  return crc.toString(2).padStart(checksumLength, '0').replaceAll('0', ' ').replaceAll('1', '\t')
}

/** Returns the text of a JSON file whose first line is the checksum of the rest. A file that is cut short keeps that line. */
export function withChecksum(json: string): string {
  return `${toBlanks(crc32(json))}\n${json}`
}

/** False for a text without a checksum. A copy with the line ends of Windows, or with a last newline, is no damage. */
export function failsChecksum(text: string): boolean {
  const [, blanks, json = ''] = /^([ \t]{32})\n(.*)$/s.exec(text.replaceAll('\r\n', '\n')) ?? []
  const forms = [json.trimEnd(), `${json.trimEnd()}\n`]
  return blanks !== undefined && forms.every((form) => toBlanks(crc32(form)) !== blanks)
}

export const wrongChecksum = 'its content does not match its checksum'

/** Like `JSON.parse`, but also throws if the text has a wrong checksum. */
export function parseCheckedJson(text: string) {
  if (failsChecksum(text)) throw new Error(wrongChecksum)
  return JSON.parse(text)
}
