/**
 * Divides samples among members. Every peer computes the whole partition from the seed and the labels, and keeps its
 * own share. So nobody has to send the partition.
 */
import { permutation, type Random, seededRandom } from '../../util/prng.ts'
import { dataError } from '../errors.ts'
import { type Dataset, readClasses } from '../samples.ts'
import { dirichletShares } from './dirichlet.ts'

/** How samples are divided among members. */
export type Split =
  /** Uniformly at random, in equal shares. */
  | { readonly kind: 'iid' }
  /**
   * The samples of each class are divided among the members in random proportions, drawn from Dirichlet(alpha). A
   * smaller alpha gives more unequal proportions.
   * Source: Yurochkin et al., "Bayesian nonparametric federated learning", ICML 2019.
   */
  | { readonly kind: 'dirichlet'; readonly alpha: number }
  /**
   * Gives each member only a few classes. The samples are sorted by class and cut into equal shards, and every member
   * gets `each` random shards.
   * McMahan et al. use two shards per member ("Communication-efficient learning of deep networks", AISTATS 2017).
   */
  | { readonly kind: 'shards'; readonly each: number }
  /** Member i gets `sizes[i]` samples, in a mix of classes drawn from Dirichlet(alpha). Samples may be left over. */
  | { readonly kind: 'sizes'; readonly sizes: readonly number[]; readonly alpha: number }
  /** Every member has all samples, for protocols in which members compute each other's batches. */
  | { readonly kind: 'whole' }

export interface PartitionOptions {
  readonly seed: number
  /** Number of shares. */
  readonly members: number
  /** Minimum number of samples in a share, usually one batch. Smaller shares are topped up from the largest share. */
  readonly atLeast: number
}

/** The class index of each sample. */
type Labels = Uint8Array | Int32Array

/**
 * Divides a data set among members, and returns the indices of each member's samples. The splits `iid` and `whole` work
 * on any data set. The other splits read the class of every sample, so the data set must have classes.
 *
 * @throws DATA_TOO_FEW_SAMPLES, DATA_BAD_SPLIT, DATA_BAD_TARGET
 */
export async function partitionDataset(
  dataset: Dataset,
  split: Split,
  options: PartitionOptions,
): Promise<Uint32Array[]> {
  const ignoresClasses = split.kind === 'iid' || split.kind === 'whole'
  return partition(ignoresClasses ? new Uint8Array(dataset.size) : await readClasses(dataset), split, options)
}

/**
 * Divides the samples with these `labels` into `members` disjoint shares, each with at least `atLeast` samples. With
 * the split `whole`, every share has all samples. The result depends only on the arguments.
 *
 * @returns for each member the indices of its samples, in no particular order
 * @throws DATA_TOO_FEW_SAMPLES, DATA_BAD_SPLIT
 */
export function partition(labels: Labels, split: Split, options: PartitionOptions): Uint32Array[] {
  const { seed, members, atLeast } = options
  if (split.kind === 'whole') {
    if (labels.length < atLeast)
      throw dataError({ code: 'DATA_TOO_FEW_SAMPLES', samples: labels.length, members: 1, atLeast })
    const all = Uint32Array.from(labels.keys())
    return Array.from({ length: members }, () => all)
  }
  if (members * atLeast > labels.length) {
    throw dataError({ code: 'DATA_TOO_FEW_SAMPLES', samples: labels.length, members, atLeast })
  }
  const random = seededRandom(seed, 'partition', split.kind)
  switch (split.kind) {
    case 'iid':
      return dealEqually(labels.length, members, random)
    case 'dirichlet':
      return dealByClass(labels, split.alpha, options, random)
    case 'sizes':
      return dealBySize(labels, split, options, random)
    case 'shards':
      return dealShards(labels, split.each, options, random)
    default:
      return split satisfies never
  }
}

function dealEqually(samples: number, members: number, random: Random): Uint32Array[] {
  const order = permutation(samples, random)
  const cut = (member: number) => Math.floor((member * samples) / members)
  return Array.from({ length: members }, (_, member) => order.slice(cut(member), cut(member + 1)))
}

function dealBySize(
  labels: Labels,
  { sizes, alpha }: Extract<Split, { kind: 'sizes' }>,
  { members, atLeast }: PartitionOptions,
  random: Random,
): Uint32Array[] {
  const total = sizes.reduce((sum, size) => sum + size, 0)
  if (sizes.length !== members || total > labels.length || sizes.some((size) => size < atLeast)) {
    const reason = `the sizes [${sizes.join(', ')}] must be ${members} numbers of at least ${atLeast}, whose sum is at most ${labels.length}`
    throw dataError({ code: 'DATA_BAD_SPLIT', reason })
  }
  const unused = [...Map.groupBy(permutation(labels.length, random), (index) => labels[index]).values()]
  return sizes.map((size) => {
    const mix = dirichletShares(alpha, unused.length, random)
    const share = unused.flatMap((rows, k) => rows.splice(0, Math.floor(size * Number(mix[k]))))
    // Rounding and exhausted classes leave a gap. The member's most frequent classes fill it.
    for (const [, rows] of [...unused.entries()].sort(([a], [b]) => Number(mix[b]) - Number(mix[a])))
      for (const row of rows.splice(0, size - share.length)) share.push(row)
    return Uint32Array.from(share)
  })
}

function dealShards(
  labels: Labels,
  each: number,
  { members, atLeast }: PartitionOptions,
  random: Random,
): Uint32Array[] {
  const shards = members * each
  if (!Number.isInteger(each) || each < 1 || shards > labels.length) {
    const reason = `${each} shards for each of ${members} members must be whole, and no more than the ${labels.length} samples`
    throw dataError({ code: 'DATA_BAD_SPLIT', reason })
  }
  // The samples are shuffled before they are sorted by class, so that samples of a class are in no particular order.
  const order = permutation(labels.length, random).sort((a, b) => Number(labels[a]) - Number(labels[b]))
  const cut = (shard: number) => Math.floor((shard * labels.length) / shards)
  const dealt = permutation(shards, random)
  const shares = Array.from({ length: members }, (_, member) => {
    const mine = [...dealt.subarray(member * each, (member + 1) * each)]
    return mine.flatMap((shard) => [...order.subarray(cut(shard), cut(shard + 1))])
  })
  // Shards differ in length by one, so a share may have slightly fewer samples than `atLeast`.
  fillUp(shares, atLeast, random)
  return shares.map((share) => Uint32Array.from(share))
}

function dealByClass(
  labels: Labels,
  alpha: number,
  { members, atLeast }: PartitionOptions,
  random: Random,
): Uint32Array[] {
  if (!(alpha > 0)) {
    throw dataError({ code: 'DATA_BAD_SPLIT', reason: `alpha is ${alpha} and must be above 0` })
  }
  const order = permutation(labels.length, random)
  const shares: number[][] = Array.from({ length: members }, () => [])
  const byClass = Map.groupBy(order, (index) => labels[index] as number)
  const largest = [...byClass.keys()].reduce((a, b) => Math.max(a, b), 0)
  for (let label = 0; label <= largest; label++) {
    const ofClass = byClass.get(label) ?? []
    const weights = dirichletShares(alpha, members, random)
    let cumulated = 0
    let start = 0
    shares.forEach((share, member) => {
      cumulated += Number(weights[member])
      const end = member === members - 1 ? ofClass.length : Math.round(cumulated * ofClass.length)
      for (const index of ofClass.slice(start, end)) share.push(index)
      start = Math.max(start, end)
    })
  }
  fillUp(shares, atLeast, random)
  return shares.map((share) => Uint32Array.from(share))
}

/** Moves random samples from the largest share to smaller shares, until every share has `atLeast` samples. */
function fillUp(shares: number[][], atLeast: number, random: Random): void {
  for (const share of shares) {
    while (share.length < atLeast) {
      const largest = shares.reduce((a, b) => (b.length > a.length ? b : a))
      share.push(...largest.splice(random.below(largest.length), 1))
    }
  }
}
