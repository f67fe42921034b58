/**
 * DP-SGD (Abadi et al., "Deep learning with differential privacy", 2016), apart from any model. Records reach a
 * private model in only two ways, and the accountant charges for both:
 *
 *     m_c = records of class c + s z                             once in a run
 *     g   = (sum of g_i / max(C, |g_i|) + sigma z) / (q M)       in each step, over a Poisson sample
 *
 * M is the sum of the m_c. The true number of records and the true size of a batch divide nothing.
 */
import type { Random } from '../../util/prng.ts'
import type { PrivateTraining } from './options.ts'
import { poissonSample, type Records } from './records.ts'
import { secureRandom } from './secure-random.ts'

export interface MechanismData {
  readonly records: Records
  /** The number of classes, and the class of each sample. Absent for numbers and text. */
  readonly classes?: { readonly count: number; readonly labels: ArrayLike<number> } | undefined
}

/** Returns the sum of g_i / max(C, |g_i|) over the samples at `indices`, which may be none. */
export type SumClipped = (indices: Uint32Array) => Promise<Float64Array>

export class Mechanism {
  /** m_c: the noised number of records in each class; one number if there are no classes. */
  readonly counts: readonly number[]
  /** M: the noised number of records. */
  readonly size: number
  /** The counts, raised to s: a smaller one is mostly noise. */
  readonly histogram: readonly number[]
  /** The logarithms of the classes' relative frequencies. Added to the logits, they replace balanced batches. */
  readonly offsets: Float32Array
  /** A batch size that is exceeded about once in 30,000 steps. */
  readonly largeBatch: number
  readonly #settings: PrivateTraining
  readonly #records: Records
  readonly #random: Random

  constructor(settings: PrivateTraining, data: MechanismData) {
    const { sampling, countNoise } = settings
    const randomFor = 'randomFor' in settings ? settings.randomFor : secureRandom
    this.#settings = settings
    this.#records = data.records
    this.#random = randomFor('steps')
    this.counts = settings.counts ?? noisedCounts(data, countNoise, randomFor('counts'))
    const total = this.counts.reduce((sum, count) => sum + count, 0)
    this.size = Math.max(total, countNoise * Math.sqrt(this.counts.length))
    this.histogram = this.counts.map((count) => Math.max(count, countNoise))
    const largest = this.histogram.reduce((most, count) => Math.max(most, count))
    this.offsets = Float32Array.from(this.histogram, (count) => Math.log(count / largest))
    this.largeBatch = Math.ceil(sampling * this.size + 4 * Math.sqrt(sampling * this.size))
  }

  /** Draws a batch and new noise, and returns g. Each call costs one step of the budget. */
  async gradient(sumClipped: SumClipped): Promise<Float32Array> {
    const { sampling, noise } = this.#settings
    const random = this.#random
    const sum = await sumClipped(poissonSample(this.#records, sampling, random))
    const divisor = sampling * this.size
    const gradient = new Float32Array(sum.length)
    for (let i = 0; i < sum.length; i++)
      gradient[i] = ((sum[i] as number) + noise * random.normal()) / divisor
    return gradient
  }
}

/** A record with several samples counts once, under the class of a random one. */
function noisedCounts({ records, classes }: MechanismData, deviation: number, random: Random): number[] {
  const counts = new Array<number>(classes?.count ?? 1).fill(0)
  for (let record = 0; record < records.count; record++) {
    const label = classes?.labels[records.sampleOf(record, random)] ?? 0
    counts[label] = (counts[label] as number) + 1
  }
  return counts.map((count) => count + deviation * random.normal())
}
