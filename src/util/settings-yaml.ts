/** Parses the YAML files in which users write settings. */
import { isScalar, LineCounter, parseDocument, visit } from 'yaml'

/**
 * Signed settings have at most 512 KiB, and indentation and comments add to that. The parser needs some hundred bytes
 * of memory for each character.
 */
const maxLength = 2 ** 21

/** Throws an error whose message says in one line what is wrong. */
export function parseYaml(text: string): unknown {
  if (text.length > maxLength)
    throw new Error(`it has ${text.length} characters, and the limit is ${maxLength}`)
  const lineCounter = new LineCounter()
  // The parser takes a lone carriage return for a part of the line, so a comment would swallow the whole file.
  // Its own search for repeated keys takes quadratic time.
  const document = parseDocument(text.replaceAll(/\r\n?/g, '\n'), {
    schema: 'core',
    uniqueKeys: false,
    lineCounter,
  })
  const [error] = document.errors
  if (error !== undefined) throw new Error(error.message.split(':\n', 1).join(), { cause: error })
  for (const warning of document.warnings) process.emitWarning(warning)

  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>()
      for (const { key } of items) {
        if (!isScalar(key) || seen.size < seen.add(key.value).size) continue
        const { line, col } = lineCounter.linePos(key.range?.[0] ?? 0)
        throw new Error(`Map keys must be unique at line ${line}, column ${col}`)
      }
    },
  })
  // With aliases, a short file could describe a huge value.
  return document.toJS({ maxAliasCount: 0 })
}
