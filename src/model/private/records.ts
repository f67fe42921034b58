/** A record is what privacy protects: a sample, or all samples of one unit, such as a patient or a text file. */
import type { UnitOf } from '../../data/samples.ts'
import type { Random } from '../../util/prng.ts'

export interface Records {
  readonly count: number
  /** Returns the index of a random sample of this record. */
  sampleOf(record: number, random: Random): number
}

/** Groups `samples` samples into records. Without `unitOf`, each sample is a record. */
export function recordsOf(samples: number, unitOf?: UnitOf): Records {
  if (unitOf === undefined) return { count: samples, sampleOf: (record) => record }
  const units = new Map<string | number, number[]>()
  for (let index = 0; index < samples; index++) {
    const unit = unitOf(index)
    if (unit === null) continue
    const indices = units.get(unit ?? index)
    if (indices === undefined) units.set(unit ?? index, [index])
    else indices.push(index)
  }
  const lists = Array.from(units.values(), (indices) => Uint32Array.from(indices))
  return {
    count: lists.length,
    sampleOf(record, random) {
      const indices = lists[record] as Uint32Array
      return indices[random.below(indices.length)] as number
    },
  }
}

/** Takes each record independently with the probability `sampling`, and returns one sample of each. */
export function poissonSample(records: Records, sampling: number, random: Random): Uint32Array {
  const drawn: number[] = []
  for (let record = 0; record < records.count; record++)
    if (random.uniform() < sampling) drawn.push(records.sampleOf(record, random))
  return Uint32Array.from(drawn)
}
