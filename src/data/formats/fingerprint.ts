/** Fingerprints of samples, to find duplicates. */
import { createHash } from 'node:crypto'

/**
 * Returns a 53-bit hash of a sample. Among a million different samples, the chance that any two have the same hash is 1
 * in 20,000. This is good enough to warn of duplicates, but not to delete them.
 */
export function fingerprintOf(content: string | Uint8Array): number {
  const digest = createHash('sha1').update(content).digest()
  return digest.readUIntBE(0, 6) * 32 + ((digest[6] ?? 0) >> 3)
}

/**
 * Counts the samples that also occur in `others`. Without `others`, counts the samples that repeat an earlier sample.
 */
export function countDuplicates(samples: Float64Array, others?: Float64Array): number {
  const known = new Set<number>(others)
  let duplicates = 0
  for (const sample of samples) {
    if (known.has(sample)) duplicates += 1
    else if (others === undefined) known.add(sample)
  }
  return duplicates
}
