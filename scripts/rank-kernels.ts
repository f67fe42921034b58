/**
 * Writes the AssemblyScript of the kernels that sort in registers: one function for each (n, ranks), no branch inside.
 *
 * A register holds what one vector has at four coordinates. Minimum and maximum of a comparator are `pmin(a, b)` and
 * `pmax(b, a)`: both are `b < a ? one : the other`, so that of -0 and +0 neither is lost.
 */
import { type PrunedNetwork, prunedNetwork } from './rank-networks.ts'

/** Up to this n there is a kernel for each f, and one for each middle of an even n. */
const mostPruned = 24
/** Up to this n there is one that sorts. */
const mostSorted = 64

/** The source of all of them. */
export function rankKernels(): string {
  const kernels = [
    `import { addDistancesOfFour, addPartialSums, blockBytes, clearSums, partBytes } from './gram'`,
    `import { allFinite, greater, narrow, widenLower, widenUpper } from './lanes'\n`,
  ]
  for (let n = 1; n <= mostPruned; n++) {
    for (const [from, to] of wantedRanks(n)) kernels.push(rankMeanKernel(n, from, to))
    kernels.push(clampedSumKernel(n))
  }
  for (let n = 1; n <= mostSorted; n++) kernels.push(sortKernel(n))
  return kernels.join('\n')
}

/** The ranks f..n-f-1 for each f, and where they are two the lower and the upper one. */
function* wantedRanks(n: number): Generator<[from: number, to: number]> {
  for (let f = 0; 2 * f < n; f++) yield [f, n - f]
  if (n % 2 === 0) {
    yield [n / 2 - 1, n / 2]
    yield [n / 2, n / 2 + 1]
  }
}

/** `share` is 1 / (to - from). Returns whether all values are finite. */
function rankMeanKernel(n: number, from: number, to: number): string {
  const network = prunedNetwork(n, from, to)
  return `
export function rankMean_${n}_${from}_${to}(rows: usize, bytes: usize, share: f64, out: usize): bool {
  const shares = f64x2.splat(share), zero = i32x4.splat(0)
  let seen = zero, seenToo = zero
  ${each(n, (i) => `const row${i} = load<usize>(rows, ${4 * i})`)}
  for (let k: usize = 0; k < bytes; k += 16) {
    ${each(n, (i) => `const x${i} = v128.load(row${i} + k)`)}
    ${each(n, (i) => (i % 2 === 0 ? `seen = greater(seen, x${i})` : `seenToo = greater(seenToo, x${i})`))}
    ${stepsOf(network)}
    ${to - from === 1 ? single(network) : meanOf(network)}
  }
  return allFinite(i32x4.max_u(seen, seenToo))
}`
}

/** Writes the sorted columns as n rows, `stride` bytes apart. Returns whether all values are finite. */
function sortKernel(n: number): string {
  const network = prunedNetwork(n, 0, n)
  return `
export function sort_${n}(rows: usize, at: usize, bytes: usize, out: usize, stride: usize): bool {
  let seen = i32x4.splat(0)
  for (let k: usize = 0; k < bytes; k += 16) {
    ${each(n, (i) => `const x${i} = v128.load(load<usize>(rows, ${4 * i}) + at + k)`)}
    ${each(n, (i) => `seen = greater(seen, x${i})`)}
    ${stepsOf(network)}
    let sorted = out + k
    ${network.ranks.map((register) => `v128.store(sorted, x${register}); sorted += stride`).join('\n    ')}
  }
  return allFinite(seen)
}`
}

/**
 * Takes the differences `minuend - row` through the whole last pass of a rule: their weighted sum, its clamp, and their
 * squared distances from the result. `ClampedSum` in binary.ts describes the arguments.
 */
function clampedSumKernel(n: number): string {
  const network = prunedNetwork(n, 0, n)
  // `work` holds the sorted values, then the partial sums of the distances, and then the differences of one part.
  const padded = 4 * Math.ceil(n / 4)
  // A sum starts with its first term. That can only turn 0 into -0, and adding `zero` to the result undoes it.
  const add = (i: number, sum: string, term: string) =>
    `${sum} = ${i === 0 ? term : `f64x2.add(${sum}, ${term})`}`
  const addRow = (i: number) => `const x${i} = f32x4.sub(origin, v128.load(row${i} + k))
      v128.store(out, x${i}, partBytes * ${i - (i % 4)} + ${16 * (i % 4)})
      ${add(i, 'lower', `f64x2.mul(weight${i}, widenLower(x${i}))`)}
      ${add(i, 'upper', `f64x2.mul(weight${i}, widenUpper(x${i}))`)}`
  return `
export function clampedSum_${n}(
  rows: usize, minuend: usize, weights: usize, f: i32, at: usize, work: usize, sums: usize,
): void {
  const zero = i32x4.splat(0)
  const low = work + 16 * f, high = work + 16 * (${n - 1} - f)
  const partials = work + ${16 * padded}, differences = partials + ${32 * padded}
  clearSums(partials, ${32 * padded})
  for (const end = at + blockBytes; at < end; at += partBytes) {
    ${each(n, (i) => `const row${i} = load<usize>(rows, ${4 * i}), weight${i} = v128.load64_splat(weights, ${8 * i})`)}
    for (let k = at, out = differences; k < at + partBytes; k += 16, out += 64) {
      const origin = v128.load(minuend + k)
      let lower = zero, upper = zero
      ${each(n, addRow)}
      ${stepsOf(network)}
      ${each(n, (rank) => `v128.store(work, x${network.ranks[rank]}, ${16 * rank})`)}
      const raised = f32x4.pmax(v128.load(low), narrow(lower, upper))
      v128.store(minuend + k, f32x4.add(f32x4.pmin(raised, v128.load(high)), zero))
    }
    for (let i = 0; i < ${n}; i += 4) addDistancesOfFour(differences + partBytes * i, minuend + at, partials + 32 * i)
  }
  for (let i = 0; i < ${n}; i++) addPartialSums(sums + 8 * i, partials + 32 * i, partials + 32 * i + 16)
}`
}

function stepsOf({ steps }: PrunedNetwork): string {
  return steps
    .map(({ value, operation, a, b }) => `const x${value} = f32x4.${operation}(x${a}, x${b})`)
    .join('\n    ')
}

/** A mean of one is the value, and never -0. */
function single({ ranks }: PrunedNetwork): string {
  return `v128.store(out + k, f32x4.add(x${ranks[0]}, zero))`
}

function meanOf({ ranks }: PrunedNetwork): string {
  return `let lower = zero, upper = zero
    ${ranks
      .flatMap((register) => [
        `lower = f64x2.add(lower, widenLower(x${register}))`,
        `upper = f64x2.add(upper, widenUpper(x${register}))`,
      ])
      .join('\n    ')}
    v128.store(out + k, narrow(f64x2.mul(lower, shares), f64x2.mul(upper, shares)))`
}

function each(n: number, line: (i: number) => string): string {
  return Array.from({ length: n }, (_, i) => line(i)).join('\n    ')
}
