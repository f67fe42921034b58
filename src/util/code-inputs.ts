/**
 * Finds what a user's modules depend on, so that a stored result is reused only for the same code.
 *
 * It follows imports of files, and `process.env.NAME`. Packages are not covered. Neither are files that the code opens
 * itself, but `fileAccess` says whether it can.
 */
import { readFile, realpath } from 'node:fs/promises'
import { basename } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { sha256, toHex } from './digest.ts'
import { isMedoidModule } from './module-file.ts'

export interface CodeInputs {
  /** A digest of the imported files, and of the environment variables that the code names. Absent if there are none. */
  readonly digest?: string
  /** Why the code can read files that `digest` does not cover, such as `attack.ts imports node:fs`. */
  readonly fileAccess?: string
  /** The digest of each file that was read, by its path. */
  readonly files: Readonly<Record<string, string>>
}

const commentLines = /^\s*(?:\/\/.*|\/\*[\s\S]*?\*\/)/gm
const importedName = /\b(?:from|import|(?:import|require)\s*\()\s*['"]([^'"\n]+)['"]/g
const variable = /\bprocess\.env(?:\.(\w+)|\[['"](\w+)['"]\])/g
const filePath = /^(?:\.{0,2}\/|file:\/\/\/)/

/** Matches imports with their modules' names. It also matches comments, strings and imports of types, to skip them. */
const importOrText = new RegExp(
  [
    /\/\/.*|\/\*[\s\S]*?\*\//,
    /\bimport\s+type\s+(?:\{[^}]*\}|\*\s*as\s+\w+|\w+)\s*from\b/,
    /\b(?:from|import|(?:import|require|getBuiltinModule)\s*\()\s*['"`]([^'"`\n]+)['"`]/,
    /'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\\n$]|\\.)*`/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
)
const readsFiles = /^(?:(?:node:)?(?:fs|fs\/promises|child_process)|node:sqlite|fs-extra|graceful-fs)$/

/** Returns the digest of a file's bytes; undefined if the file cannot be read. */
export async function digestOfModule(path: string): Promise<string | undefined> {
  const bytes = await readFile(path).catch(() => undefined)
  return bytes && toHex(sha256(bytes))
}

/** @param modules the modules that medoid imports itself. The result's `digest` does not cover their own text */
export async function readCodeInputs(modules: readonly string[]): Promise<CodeInputs> {
  const files: Record<string, string> = {}
  const inputs: unknown[] = []
  let fileAccess: string | undefined
  const roots = new Set(await Promise.all(modules.map(resolveLinks)))
  // Iteration also visits the files that are added on the way.
  const paths = new Set(roots)
  for (const path of paths) {
    const bytes = await readFile(path).catch(() => undefined)
    if (bytes === undefined) continue
    files[path] = toHex(sha256(bytes))
    if (!roots.has(path)) inputs.push(files[path])
    if (path.endsWith('.json')) continue
    fileAccess ??= findFileAccess(path, bytes.toString())
    const code = bytes.toString().replace(commentLines, '')
    for (const [, dotted, quoted = ''] of code.matchAll(variable))
      inputs.push([dotted ?? quoted, process.env[dotted ?? quoted] ?? null])
    for (const [, specifier = ''] of code.matchAll(importedName)) {
      if (!filePath.test(specifier)) continue
      const imported = await resolveLinks(fileURLToPath(new URL(specifier, pathToFileURL(path))))
      if (!isMedoidModule(imported)) paths.add(imported)
    }
  }
  return {
    files,
    ...(inputs.length > 0 && { digest: toHex(sha256(JSON.stringify(inputs))) }),
    ...(fileAccess !== undefined && { fileAccess }),
  }
}

function findFileAccess(path: string, source: string): string | undefined {
  for (const [, specifier = ''] of source.matchAll(importOrText))
    if (readsFiles.test(specifier)) return `${basename(path)} imports ${specifier}`
  return undefined
}

/** Node.js resolves a module's imports from its real path. */
const resolveLinks = (path: string): Promise<string> => realpath(path).catch(() => path)
