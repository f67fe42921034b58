/**
 * Finds what a user's modules depend on, so that a stored result is reused only for the same code.
 *
 * It follows imports of files, and `process.env.NAME`. Packages, and files that the code opens itself, are not covered.
 */
import { readFile, realpath } from 'node:fs/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { sha256, toHex } from './digest.ts'
import { isMedoidModule } from './module-file.ts'

export interface CodeInputs {
  /** A digest of the imported files, and of the environment variables that the code names. Absent if there are none. */
  readonly digest?: string
  /** The digest of each file that was read, by its path. */
  readonly files: Readonly<Record<string, string>>
}

const commentLines = /^\s*(?:\/\/.*|\/\*[\s\S]*?\*\/)/gm
const importedName = /\b(?:from|import|(?:import|require)\s*\()\s*['"]([^'"\n]+)['"]/g
const variable = /\bprocess\.env(?:\.(\w+)|\[['"](\w+)['"]\])/g
const filePath = /^(?:\.{0,2}\/|file:\/\/\/)/

/** Returns the digest of a file's bytes; undefined if the file cannot be read. */
export async function digestOfModule(path: string): Promise<string | undefined> {
  const bytes = await readFile(path).catch(() => undefined)
  return bytes && toHex(sha256(bytes))
}

/** @param modules the modules that medoid imports itself. The result's `digest` does not cover their own text */
export async function readCodeInputs(modules: readonly string[]): Promise<CodeInputs> {
  const files: Record<string, string> = {}
  const inputs: unknown[] = []
  const roots = new Set(await Promise.all(modules.map(resolveLinks)))
  // Iteration also visits the files that are added on the way.
  const paths = new Set(roots)
  for (const path of paths) {
    const bytes = await readFile(path).catch(() => undefined)
    if (bytes === undefined) continue
    files[path] = toHex(sha256(bytes))
    if (!roots.has(path)) inputs.push(files[path])
    if (path.endsWith('.json')) continue
    const code = bytes.toString().replace(commentLines, '')
    for (const [, dotted, quoted = ''] of code.matchAll(variable))
      inputs.push([dotted ?? quoted, process.env[dotted ?? quoted] ?? null])
    for (const [, specifier = ''] of code.matchAll(importedName)) {
      if (!filePath.test(specifier)) continue
      const imported = await resolveLinks(fileURLToPath(new URL(specifier, pathToFileURL(path))))
      if (!isMedoidModule(imported)) paths.add(imported)
    }
  }
  return { files, ...(inputs.length > 0 && { digest: toHex(sha256(JSON.stringify(inputs))) }) }
}

/** Node.js resolves a module's imports from its real path. */
const resolveLinks = (path: string): Promise<string> => realpath(path).catch(() => path)
