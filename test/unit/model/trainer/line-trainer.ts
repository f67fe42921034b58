/** The scripts of this folder as commands for `--trainer`. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Behaviour } from './normalised.ts'
import type { Probed } from './probed.ts'

const pathOf = (name: string) => JSON.stringify(fileURLToPath(new URL(name, import.meta.url)))

/** The options of a test that runs `python3`. */
export const withPython = { skip: spawnSync('python3', ['--version']).status !== 0 && 'python3 is missing' }

/** Runs `line.ts`. */
export function nodeTrainer(...parameters: readonly (string | number)[]): string {
  return [JSON.stringify(process.execPath), pathOf('line.ts'), ...parameters.map(quote)].join(' ')
}

/** Runs `line.py`. */
export function lineTrainer(...parameters: readonly (string | number)[]): string {
  return ['python3', pathOf('line.py'), ...parameters.map(quote)].join(' ')
}

const quote = (parameter: string | number) => JSON.stringify(`${parameter}`)

/** Runs `normalised.ts`. */
export function normalisedTrainer(behaviour: Behaviour = {}): string {
  return `${JSON.stringify(process.execPath)} ${pathOf('normalised.ts')} '${JSON.stringify(behaviour)}'`
}

/** Runs `probed.ts`. */
export function probedTrainer(probed: Probed): string {
  return `${JSON.stringify(process.execPath)} ${pathOf('probed.ts')} '${JSON.stringify(probed)}'`
}
