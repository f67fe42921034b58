/** Checks that two processes with the same settings, and two successive steps, draw unrelated batches and noise. */
import { once } from 'node:events'
import { privacyError } from '../../privacy/errors.ts'
import { forkModule, siblingModule } from '../../util/module-file.ts'
import type { PrivateLearnerOptions } from './sensitivity.ts'
import { correlation } from './statistics.ts'

/** What a process has drawn. Each list has an entry for each of two steps. */
export interface Draws {
  /** For each made-up record, 1 if it was in the batch. */
  readonly batches: readonly Uint8Array[]
  readonly noise: readonly Float32Array[]
  /** The SHA-256 digest of the first gradient of a learner with the real model and data. */
  readonly gradient: string
}

export interface RandomnessResult {
  readonly passed: boolean
  readonly finding: string
  /** The strongest correlation of two batches; 0 if nearly every record is in every batch. */
  readonly batches: number
  /** The strongest correlation of the noise of two steps. */
  readonly noise: number
}

/** Seven standard errors of a correlation of 20,000 pairs. */
const limit = 0.05

/** Above this rate, too few records are left out to compare batches. */
const maxSampling = 0.99

export async function testRandomness(
  options: PrivateLearnerOptions,
  signal: AbortSignal,
): Promise<RandomnessResult> {
  const [one, other] = [await drawInProcess(options, signal), await drawInProcess(options, signal)]
  const batches = options.privacy.sampling > maxSampling ? 0 : strongest([...one.batches, ...other.batches])
  const noise = strongest([...one.noise, ...other.noise])
  const isRepeated = one.gradient === other.gradient
  return {
    passed: batches <= limit && noise <= limit && !isRepeated,
    finding: isRepeated
      ? 'two processes computed the same gradient'
      : `in two steps of two processes, batches correlate by up to ${batches.toFixed(3)} and noise by ${noise.toFixed(3)}, and at most ${limit} is allowed`,
    batches,
    noise,
  }
}

const strongest = (draws: readonly ArrayLike<number>[]) =>
  Math.max(...draws.flatMap((a, i) => draws.slice(0, i).map((b) => Math.abs(correlation(a, b)))))

async function drawInProcess(options: PrivateLearnerOptions, signal: AbortSignal): Promise<Draws> {
  const child = forkModule(siblingModule(import.meta.url, 'draw-process'), {
    serialization: 'advanced',
    signal,
  })
  let draws: Draws | undefined
  child.once('message', (message: Draws) => {
    draws = message
    child.kill('SIGKILL')
  })
  child.send(options)
  const [code, killedBy] = await once(child, 'exit').finally(() => signal.throwIfAborted())
  if (draws !== undefined) return draws
  const reason = `a process that computes its gradient ended with ${killedBy ?? `exit code ${code}`}`
  throw privacyError({ code: 'PRIVACY_NOT_AUDITABLE', reason })
}
