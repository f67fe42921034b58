/** Checks on the swarm's real model that one more record moves the sum of the clipped gradients by at most 1. */
import { type BatchTensor, copyRow, type Samples, takeRows } from '../../data/samples.ts'
import type { LearnerOptions } from '../../model/learner-options.ts'
import type { RealPrivacy } from '../../model/private/options.ts'
import { openPrivateGradients, openPrivateNetwork } from '../../model/private/private-learner.ts'
import { type OpenedSamples, openSamples } from '../../model/training/open-training.ts'
import { seededRandom } from '../../util/prng.ts'

export type PrivateLearnerOptions = LearnerOptions & { readonly privacy: RealPrivacy }

export interface SensitivityResult {
  readonly passed: boolean
  readonly finding: string
  /** The longest move of the sum. */
  readonly moved: number
}

/** The thousandth is for rounding. */
const limit = 1.001
const batchSize = 16
const triesOfEachKind = 3

/** Each kind changes a record's part of an input tensor. */
const kinds: Readonly<Record<string, (input: BatchTensor) => unknown>> = {
  'an own record': () => {},
  'a record times 100': ({ type, data }) => type === 'float32' && data.set(data.map((x) => 100 * x)),
  'a record of one repeated value': (input) => {
    // The least category of a row exists in every column.
    if (input.type === 'int64') input.data.fill(input.data.reduce((a, b) => (a < b ? a : b)))
    else input.data.fill(Float64Array.from(input.data).reduce((a, b) => Math.min(a, b)))
  },
  'a record with NaN': ({ type, data }) => type === 'float32' && data.fill(Number.NaN, 0, 1),
}

export async function testSensitivity(
  options: PrivateLearnerOptions,
  signal: AbortSignal,
): Promise<SensitivityResult> {
  const samples = await openSamples({ ...options.data, heldOutKey: options.privacy.heldOutKey })
  try {
    const moves = await measureMoves(options, samples, signal)
    const { kind, moved } = moves.reduce((worst, one) => (one.moved > worst.moved ? one : worst))
    const finding = `in ${moves.length} tries, ${kind} moved the sum of gradients most: by ${moved.toPrecision(5)}, and at most ${limit} is allowed`
    return { passed: moved <= limit, finding, moved }
  } finally {
    await samples.close()
  }
}

async function measureMoves(options: PrivateLearnerOptions, samples: OpenedSamples, signal: AbortSignal) {
  const { train } = samples
  const { network } = await openPrivateNetwork(options, samples)
  // The mechanism gets `batch`, whichever records it draws.
  let batch = await train.read([])
  const read = async () => batch
  const gradients = await openPrivateGradients(network, { ...train, read }, { ...options.privacy, noise: 0 })
  const divisor = options.privacy.sampling * gradients.mechanism.size
  const gradientOf = (records: Samples, parameters: Float32Array) => {
    signal.throwIfAborted()
    batch = records
    return gradients.gradient(parameters)
  }
  const random = seededRandom(options.seed, 'audit')
  const first = network.initialParameters()
  const moves: { readonly kind: string; readonly moved: number }[] = []
  try {
    // In a first model, a layer of zeros can hide the gradients of all layers before it.
    for (const parameters of [first, first.map((x) => x + 0.05 * random.normal())]) {
      const rows = Array.from({ length: batchSize }, () => random.below(train.size))
      const without = await gradientOf(await train.read(rows), parameters)
      for (const [kind, change] of Object.entries(kinds))
        for (let i = 0; i < triesOfEachKind; i++) {
          // In front, the record also changes the place of all others.
          const records = await train.read([random.below(train.size), ...rows])
          for (const input of records.inputs) changeFirstRow(input, change)
          const gradient = await gradientOf(records, parameters)
          const squares = gradient.reduce((sum, x, k) => sum + (x - (without[k] as number)) ** 2, 0)
          moves.push({ kind, moved: Number.isNaN(squares) ? Infinity : divisor * Math.sqrt(squares) })
        }
    }
    return moves
  } finally {
    await gradients.close()
    await network.close()
  }
}

function changeFirstRow(input: BatchTensor, change: (row: BatchTensor) => unknown): void {
  const row = takeRows(input, [0])
  if (row.data.length > 0) change(row)
  copyRow(row, 0, input, 0)
}
