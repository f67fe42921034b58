/** Writes the commented study file of `medoid init --study`. */
import { stringify } from 'yaml'
import { formatShortSwarmFile } from '../settings/swarm-file/short-swarm-file.ts'
import type { SwarmSettings } from '../settings/swarm-file/swarm-schema.ts'
import { rowsOf } from '../util/settings-table.ts'
import { type StudyTerms, termsSchema } from './terms.ts'

const heading = `# A study: many runs of one training script. Every site gets this file, and accepts it by running
#   medoid study up <this file> --code <folder> --trainer <command>
# A run may differ from the settings below only as the section study allows. Any change makes another study.`

const inline = (value: unknown) => stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()

/** @param written the settings that the file states @param settings those with their defaults */
export function formatStudyFile(written: unknown, settings: SwarmSettings, terms: StudyTerms): string {
  // The largest f that leaves a proof when one site does not train.
  const foldF = Math.max(0, Math.min(settings.f, Math.floor((settings.n - 2) / 3)))
  const examples = {
    until: `${new Date().getFullYear() + 1}-12-31`,
    leaveOneOut: { f: foldF },
    evaluations: true,
    vary: { 'training.steps': { min: 1, max: 100 }, seed: [1, 2, 3] },
  }
  const values = { ...terms, vary: Object.keys(terms.vary).length > 0 ? terms.vary : undefined }
  const lines = ['', 'study:']
  for (const { path, about } of rowsOf(termsSchema).filter((row) => !row.path.includes('.'))) {
    const value = Reflect.get(values, path)
    const entry = formatTerm(path, value ?? Reflect.get(examples, path))
    lines.push(`  # ${about}`, ...entry.map((line) => (value === undefined ? `  # ${line}` : `  ${line}`)))
  }
  return `${formatShortSwarmFile(written, true, heading)}${lines.join('\n')}\n`
}

function formatTerm(name: string, value: object): string[] {
  if (name !== 'vary') return [`${name}: ${inline(value)}`]
  return ['vary:', ...Object.entries(value).map(([path, choices]) => `  ${inline(path)}: ${inline(choices)}`)]
}
