/** package.json has the version. `npm version` runs this file, which copies it to the Python package and the manual. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const root = join(import.meta.dirname, '../..')

export const manifest: {
  readonly name: string
  readonly version: string
  readonly description: string
  readonly license: string
  readonly scripts: Readonly<Record<string, string>>
} = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

const copies = {
  'python/pyproject.toml': /(?<=^version = ")[^"]+/gm,
  'python/medoid/__init__.py': /(?<=^__version__ = ")[^"]+/gm,
  '{README.md,docs/**/!(upgrading).md,scripts/require-dependencies.js}':
    /(?<=\bmedoid(?:-|==))\d+\.\d+\.\d+/g,
}

/** Returns the files that state another version than `version`, each with its corrected text. */
export function outdatedFiles(version = manifest.version): Map<string, string> {
  const outdated = new Map<string, string>()
  for (const [files, pattern] of Object.entries(copies))
    for (const path of globSync(files, { cwd: root })) {
      const text = readFileSync(join(root, path), 'utf8')
      const corrected = text.replaceAll(pattern, version)
      if (corrected !== text) outdated.set(path, corrected)
    }
  return outdated
}

if (import.meta.main) for (const [path, text] of outdatedFiles()) writeFileSync(join(root, path), text)
