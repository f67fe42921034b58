/**
 * Finds results that 0.9.0 stored. If a user's code had certain words, that release added a remark to the digests of its
 * runs, such as `attack.ts uses Date`. The patterns must stay as they were, and decide nothing about new results.
 */
import { readFile } from 'node:fs/promises'
import { basename } from 'node:path'

const ignored = /^\s*(?:\/\/.*|\/\*[\s\S]*?\*\/)|\bprocess\.env(?:\.\w+|\[['"]\w+['"]\])/gm
const word =
  /\bprocess\b(?!\.(?:exit|stdout|stderr))(?:\.\w+)?|\b(?:import|require|fetch|eval)(?=\s*\()|\bDate\b|\bMath\.random\b|\b(?:performance|crypto)\.\w+/
const importedPackage =
  /\b(?:from|import)\s*['"](?!\.{0,2}\/|file:\/\/\/|(?:medoid|node:(?:assert|path|url))[/'"])([^'"\n]+)['"]/

/** @param modules the user's modules and their imports, in the order of `readCodeInputs` */
export async function readFormerRemark(modules: readonly string[]): Promise<string | undefined> {
  for (const path of modules.filter((path) => !path.endsWith('.json'))) {
    const code = (await readFile(path, 'utf8')).replace(ignored, '')

    const used = word.exec(code)?.[0]
    if (used !== undefined) return `${basename(path)} uses ${used}`

    const imported = importedPackage.exec(code)?.[1]
    if (imported !== undefined) return `${basename(path)} imports ${imported}`
  }
  return undefined
}
