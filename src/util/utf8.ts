/** Turns the bytes of a user's text file into text. medoid reads UTF-8, and guesses no other encoding. */

export const saveAsUtf8 =
  'Save it as UTF-8 ("CSV UTF-8" in Excel), or rename it to OLD and run iconv -f windows-1252 -t utf-8 OLD > FILE. Write -f utf-16 if file --mime-encoding OLD reports utf-16'

/** UTF-16 without a byte order mark can be valid UTF-8, in which every other character is zero. */
const utf16 = /\0[^\0]\0/

/**
 * Returns a function that decodes the pieces of one file, and drops its byte order mark. It throws if the file is not
 * UTF-8.
 */
export function utf8Decoder(): (piece: Uint8Array, isLast?: boolean) => string {
  const decoder = new TextDecoder('utf-8', { fatal: true })
  return (piece, isLast = true) => {
    try {
      const text = decoder.decode(piece, { stream: !isLast })
      if (text.includes('\0') && utf16.test(text)) throw new TypeError('The text is in UTF-16')
      return text
    } catch (cause) {
      throw new Error(`It is not text in UTF-8. ${saveAsUtf8}`, { cause })
    }
  }
}
