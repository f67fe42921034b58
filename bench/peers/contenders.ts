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

/** medoid from another built clone. */
export const earlier = (clone: string) => medoid(`medoid, ${basename(clone)}`, clone)

export const onLines = [medoid('medoid', here)]

export const onLoopback: readonly Contender[] = [
  medoid('medoid', here),
  { name: 'Flower, SuperLink', requirements: 'flwr', command: ['run_flower.py'], encryption: 'none' },
  {
    name: 'Flower, start_server',
    requirements: 'flwr',
    command: ['run_flower_legacy.py'],
    encryption: 'none',
  },
  {
    name: 'NVFlare',
    requirements: 'nvflare',
    command: ['run_nvflare.py', 'tcp', 'clear', 'pytorch'],
    encryption: 'none',
  },
  {
    name: 'hivemind, float32',
    requirements: 'hivemind',
    command: ['run_hivemind.py', 'NoCompression'],
    encryption: 'TLS',
  },
  {
    name: 'hivemind, float16',
    requirements: 'hivemind',
    command: ['run_hivemind.py', 'Float16Compression'],
    encryption: 'TLS',
  },
]
