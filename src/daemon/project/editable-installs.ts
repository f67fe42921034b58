/** Reads where the editable installations of a Python environment have their sources. */
import { globSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

const packageFolders = 'lib/python*/{site,dist}-packages'

/** Returns the folders from which Python imports those sources. The list may also have other lines of .pth files. */
export async function editableFolders(environment: string): Promise<string[]> {
  const folders: string[] = []
  const patterns = [`${packageFolders}/*.pth`, `${packageFolders}/__editable___*_finder.py`]
  for (const file of globSync(patterns, { cwd: environment }).sort()) {
    const text = await readFile(join(environment, file), 'utf8').catch(() => '')
    folders.push(...(file.endsWith('.pth') ? text.split(/\r?\n/) : foldersOfFinder(text)))
  }
  return folders
}

/**
 * For a project without a folder `src`, setuptools writes a module with a line such as
 * `MAPPING = {'app': '/project/app'}`. A package whose folder has another name cannot be found by a search path.
 */
function foldersOfFinder(source: string): string[] {
  const mapping = /^MAPPING\b.*$/m.exec(source)?.[0] ?? ''
  return [...mapping.matchAll(/'([^']+)': (['"])(.+?)\2/g)].flatMap(([, name = '', , path = '']) => {
    const ending = `/${name.replaceAll('.', '/')}`
    return path.endsWith(ending) ? path.slice(0, -ending.length) : []
  })
}
