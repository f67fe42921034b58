/** The frameworks, and their settings. */
import { basename, resolve } from 'node:path'

export interface Contender {
  readonly name: string
  /** A file of requirements/. */
  readonly requirements: string
  /** A script of this folder, and its arguments. */
  readonly command: readonly [string, ...string[]]
  /** The encryption between sites, with these settings. */
  readonly encryption: string
  /** The type of Flower's arrays. @default 'float32' */
  readonly dtype?: string
  readonly hasServer?: boolean
  /** For a coarser rounding than average.ts allows. */
  readonly allowedError?: number
}

const here = resolve(import.meta.dirname, '../..')
const medoid = (name: string, clone: string, ...options: string[]): Contender => ({
  name,
  requirements: 'numpy',
  command: ['run_medoid.py', process.execPath, resolve(clone, 'bin/medoid.js'), ...options],
  encryption: 'Noise',
})
const flower = (name: string, script: string): Contender => ({
  name,
  requirements: 'flwr',
  command: [script],
  encryption: 'none',
  hasServer: true,
})
const nvflare = (name: string, ...quantisations: string[]): Contender => ({
  name,
  requirements: 'nvflare',
  command: ['run_nvflare.py', 'tcp', 'clear', 'pytorch', ...quantisations],
  encryption: 'none',
  hasServer: true,
})
const hivemind = (name: string, compression: string): Contender => ({
  name,
  requirements: 'hivemind',
  command: ['run_hivemind.py', compression],
  encryption: 'TLS',
})

/** medoid from another built clone. */
export const earlier = (clone: string) => medoid(`medoid, earlier (${basename(clone)})`, clone)

export const onLoopback: readonly Contender[] = [
  medoid('medoid', here),
  flower('Flower, SuperLink', 'run_flower.py'),
  flower('Flower, start_server', 'run_flower_legacy.py'),
  nvflare('NVFlare'),
  hivemind('hivemind, float32', 'NoCompression'),
  hivemind('hivemind, float16', 'Float16Compression'),
]

/** On a line, everybody compresses. */
export const onLines: readonly Contender[] = [
  medoid('medoid, 4 bits', here),
  { ...medoid('medoid, 1 bit', here, '--set=agreement.protocol=local-steps:bits=1'), allowedError: 2 },
  // Among many sites, a round can end without one part of the average. The column of errors shows that.
  { ...hivemind('hivemind, uniform 8 bits', 'Uniform8BitQuantization'), allowedError: 0.5 },
  hivemind('hivemind, quantile 8 bits', 'Quantile8BitQuantization'),
  hivemind('hivemind, float16', 'Float16Compression'),
  { ...flower('Flower, start_server, float16', 'run_flower_legacy.py'), dtype: 'float16' },
  { ...flower('Flower, SuperLink, float16', 'run_flower.py'), dtype: 'float16' },
  nvflare('NVFlare, float16', 'float16', 'float16'),
  { ...nvflare('NVFlare, adaquant up, float16 down', 'float16', 'adaquant'), allowedError: 0.5 },
  { ...nvflare('NVFlare, adaquant both ways', 'adaquant', 'adaquant'), allowedError: 5 },
]
