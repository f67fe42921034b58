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
  if (others === undefined)
    return samples.toSorted().filter((sample, i, sorted) => i > 0 && sample === sorted[i - 1]).length
  const known = new Set<number>(others)
  return samples.filter((sample) => known.has(sample)).length
}
