/**
 * Writes the journal's figures into the README, docs/results.md and this folder's README, and draws the README's picture.
 *
 *     npx node bench/results/publish.ts
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { quotesOf, tablesOf } from './figures.ts'
import { learnQuotesOf, learnTablesOf } from './learn-figures.ts'
import { type Line, readLines, root } from './lines.ts'
import { Measurements } from './measurements.ts'
import { measuringQuotesOf, measuringTablesOf } from './measuring-figures.ts'
import { modelQuotesOf, modelTablesOf } from './model-figures.ts'
import { drawPicture } from './picture.ts'
import { learnRuns, measuringRuns, modelRuns } from './plan.ts'
import { quantisedQuotesOf, quantisedTablesOf } from './quantised-figures.ts'
import { selectiveTablesOf } from './selective-figures.ts'
import { switchOffTablesOf } from './switch-off-figures.ts'
import { worstQuotesOf } from './worst-runs.ts'

export const generatedTable = /(?<=<!-- (\w+): generated -->).*?(?=<!-- \1: end -->)/gs
/** A figure within a sentence. It must not start a line, which Markdown would then take for HTML. */
export const generatedQuote = /(?<=<!--(\w+)-->).*?(?=<!--\/-->)/g

function named(texts: Readonly<Record<string, string>>, name: string): string {
  const text = texts[name]
  if (text === undefined) throw new Error(`A page asks for "${name}". Add it to bench/results/figures.ts.`)
  return text
}

/** Returns the path of each file that shows the journal, and the content that it must have. */
export async function publishedFiles(lines: readonly Line[]): Promise<Map<string, string>> {
  const measured = new Measurements(lines)
  const underLearn = new Measurements(lines, learnRuns)
  const ofBatchNorm = new Measurements(lines, measuringRuns)
  const ofModels = new Measurements(lines, modelRuns)
  const tables = {
    ...tablesOf(measured),
    ...learnTablesOf(underLearn),
    ...measuringTablesOf(ofBatchNorm),
    ...quantisedTablesOf(ofModels),
    ...modelTablesOf(ofModels),
    ...selectiveTablesOf(lines),
    ...switchOffTablesOf(lines),
  }
  const quotes = {
    ...quotesOf(measured),
    ...learnQuotesOf(underLearn),
    ...measuringQuotesOf(ofBatchNorm),
    ...quantisedQuotesOf(ofModels),
    ...modelQuotesOf(ofModels),
    ...worstQuotesOf(lines),
  }
  const files = new Map([['docs/pictures/one-attacker.svg', await drawPicture(measured)]])
  for (const path of ['README.md', 'docs/results.md', 'bench/results/README.md']) {
    const text = (await readFile(join(root, path), 'utf8'))
      .replace(generatedTable, (_, name) => `\n\n${named(tables, name)}\n\n`)
      .replace(generatedQuote, (_, name) => named(quotes, name))
    files.set(path, text)
  }
  return files
}

if (import.meta.main)
  for (const [path, text] of await publishedFiles(await readLines())) await writeFile(join(root, path), text)
