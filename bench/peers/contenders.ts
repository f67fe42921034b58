/** The frameworks, and their settings. */
import { basename, resolve } from 'node:path'

export interface Contender {
  readonly name: string
  /** A file of requirements/. */
  readonly requirements: string
  /** A script of this folder, and its arguments. */
  readonly command: readonly [string, ...string[]]
  /** The type of Flower's arrays. @default 'float32' */
  readonly dtype?: string
  readonly hasServer?: boolean
  /** Whether the sites search for a group before each round. That search is not measured. */
  readonly hasMatchmaking?: boolean
  /** For a coarser quantisation than average.ts allows. A missing update fails the run whatever this is. */
  readonly allowedError?: number
  /** How many updates its rule leaves out of each round on purpose. @default 0 */
  readonly droppedUpdates?: number
}

const here = resolve(import.meta.dirname, '../..')
const medoid = (name: string, clone: string, ...options: string[]): Contender => ({
  name,
  requirements: 'numpy',
  command: ['run_medoid.py', process.execPath, resolve(clone, 'bin/medoid.js'), ...options],
  // The error of a round includes the correction of the previous round's quantisation.
  allowedError: 0.6,
})
const flower = (name: string, script: string): Contender => ({
  name,
  requirements: 'flwr',
  command: [script],
  hasServer: true,
})
const nvflare = (name: string, ...quantisations: string[]): Contender => ({
  name,
  requirements: 'nvflare',
  command: ['run_nvflare.py', 'tcp', 'clear', 'pytorch', ...quantisations],
  hasServer: true,
})
const hivemind = (name: string, compression: string): Contender => ({
  name,
  requirements: 'hivemind',
  command: ['run_hivemind.py', compression],
  hasMatchmaking: true,
})

/** medoid from another built clone. */
export const earlier = (clone: string) => medoid(`medoid, earlier (${basename(clone)})`, clone)

export const today = medoid('medoid', here)

/** MDA needs five sites, and drops f updates even if all are honest. */
export const learn: Contender = {
  ...medoid('medoid, LEARN', here, '--script', '--learn=mda', '--set=f=1'),
  droppedUpdates: 1,
}

/** The fastest settings of each other framework on a slow link. */
export const fastest = {
  // Among many sites, a round can end without one part of the average. The columns of errors show that.
  hivemind: { ...hivemind('hivemind, 8 bits', 'Uniform8BitQuantization'), allowedError: 1 },
  flower: { ...flower('Flower, float16', 'run_flower_legacy.py'), dtype: 'float16' },
  nvflare: { ...nvflare('NVFlare, adaquant', 'float16', 'adaquant'), allowedError: 0.5 },
} satisfies Record<string, Contender>

/** Sends two thin matrices for each tensor, as float16, and adds their error to the next update. */
export const powerSgd = (rank: number) => hivemind(`hivemind, PowerSGD of rank ${rank}`, `PowerSGD:${rank}`)

export const otherSettings: readonly Contender[] = [
  // Momentum departs from the mean on purpose, so only this row's errors are those of quantisation.
  medoid('medoid, no momentum', here, '--set=agreement.serverOptimiser=none'),
  { ...medoid('medoid, 1 bit', here, '--set=agreement.protocol=local-steps:bits=1'), allowedError: 2 },
  hivemind('hivemind, quantiles', 'Quantile8BitQuantization'),
  hivemind('hivemind, float16', 'Float16Compression'),
  hivemind('hivemind, float32', 'NoCompression'),
  flower('Flower, float32', 'run_flower_legacy.py'),
  { ...flower('Flower, SuperLink, float16', 'run_flower.py'), dtype: 'float16' },
  flower('Flower, SuperLink, float32', 'run_flower.py'),
  nvflare('NVFlare, float16', 'float16', 'float16'),
  nvflare('NVFlare, float32'),
  { ...nvflare('NVFlare, adaquant both ways', 'adaquant', 'adaquant'), allowedError: 5 },
]
