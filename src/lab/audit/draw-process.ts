/** A process of `medoid audit`: draws batches and noise as a member does, and tells its parent which. */
import { createLearner } from '../../model/create/create-learner.ts'
import { Mechanism } from '../../model/private/mechanism.ts'
import { recordsOf } from '../../model/private/records.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { bytesOf } from '../../util/typed-array.ts'
import type { Draws } from './randomness.ts'
import type { PrivateLearnerOptions } from './sensitivity.ts'

const length = 20_000
/** The least mean size of a batch. */
const batchSize = 200

async function draw(options: PrivateLearnerOptions): Promise<Draws> {
  const records = Math.max(length, Math.ceil(batchSize / options.privacy.sampling))
  const mechanism = new Mechanism(options.privacy, { records: recordsOf(records) })
  const batches = [new Uint8Array(records), new Uint8Array(records)]
  const noise: Float32Array[] = []
  for (const batch of batches) {
    const sumOfNothing = async (indices: Uint32Array) => {
      for (const index of indices) batch[index] = 1
      return new Float64Array(length)
    }
    noise.push(await mechanism.gradient(sumOfNothing))
  }
  // With all but equal counts, only the batch and the noise can make the gradients of two processes differ.
  const learner = await createLearner({ ...options, privacy: { ...options.privacy, countNoise: 1e-30 } })
  try {
    return { batches, noise, gradient: toHex(sha256(bytesOf(await learner.gradient({ step: 1 })))) }
  } finally {
    await learner.close()
  }
}

process.once('message', async (options: PrivateLearnerOptions) => process.send?.(await draw(options)))
process.on('disconnect', () => process.exit())
