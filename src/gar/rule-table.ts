/** The table of all rules and pre-aggregators by name. */

import { between, oneOf, whole, wordOr } from '../util/parameter.ts'
import { atLeast, boundOfGroups, honestMajority, noAttackers, oneHonestVector } from './bound.ts'
import { count, neighbors } from './count.ts'
import { preAggregator, type RuleRow, rule } from './rule-row.ts'
import { bulyan, bulyanMultikrum } from './rules/bulyan.ts'
import { caf } from './rules/caf.ts'
import { average, averageNan, meamed, median, medianNan, phocas, trmean } from './rules/coordinate-wise.ts'
import { fillIdle } from './rules/fill.ts'
import { history } from './rules/history.ts'
import { centeredclipping, geomed } from './rules/iterative.ts'
import { krum, krumBound, multikrum, multikrumBound } from './rules/krum.ts'
import { checkMva, checkSmea, mva, smea, smeaPower1 } from './rules/least-variance.ts'
import { lenient } from './rules/lenient.ts'
import { mda } from './rules/mda.ts'
import { aksel, cge, monnaRule } from './rules/nearest-mean.ts'
import { arc, bucketing, clipping, nnm, normalise } from './rules/pre-aggregators.ts'

const even = oneOf('mean-of-middles', 'lower', 'upper')
const krumParameters = { neighbors: neighbors(), distance: oneOf('squared', 'euclidean') }
/** Declares a rule parameter that limits the number of iterations, such as `T` of `geomed`. */
const passes = (byDefault: number) => whole(1, 1_000_000, byDefault)
/** Declares a rule parameter x that is a real number. With the default `min`, both x and 1/x fit into a float32. */
const real = (byDefault: number, min = 1e-38) => ({
  ...between(min, 1e38, byDefault),
  allowed: `a number from ${min} to 1e38`,
})
const position = { ...whole(0, 999_999, 0), allowed: 'a position, counted from 0' }

/**
 * Each row has the parameters of a rule, its bound on n and f, its proofs, and the function that runs it.
 *
 * docs/reference/RULES.md shows the first paragraph of each row's comment, and its parameters. A test compares the
 * rules with recorded runs of the other implementations that the comments name (test/fixtures/vectors).
 */
const rows = {
  /**
   * The mean.
   *
   * Equals byzfl's `Average`.
   */
  average: rule({}, () => ({
    bound: noAttackers,
    sameForAll: 'always',
    // The average accepts only f = 0. Then it equals the trimmed mean, which trims nothing.
    proofs: { contraction: 'trimmed-mean', boundedInfluence: true, resilience: 'weak' },
    isInHonestRange: true,
    run: average,
  })),
  /**
   * Per coordinate, the median.
   *
   * Equals byzfl's `Median` and Flower's `FedMedian`. Garfield's `median` has `even=lower` in PyTorch. In its C++ code
   * and AggregaThor's native code it has `even=upper`, for finite inputs.
   *
   * @param even The median of an even number of values
   */
  median: rule({ even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    isInHonestRange: true,
    run: median(values.even),
  })),
  /**
   * Per coordinate, the mean without the f smallest and the f largest values.
   *
   * Equals byzfl's `TrMean`, and Flower's `FedTrimmedAvg` with f = floor(beta n).
   */
  trmean: rule({}, () => ({
    bound: honestMajority,
    sameForAll: 'always',
    proofs: { contraction: 'trimmed-mean', boundedInfluence: true },
    proofsAfter: { nnm: { boundedInfluence: true } },
    isInHonestRange: true,
    run: trmean,
  })),
  /**
   * Per coordinate, the mean of the n-f values nearest to the median.
   *
   * Equals byzfl's `Meamed`. AggregaThor's `averaged-median` has `even=upper`, and the `meamed` of
   * robust-collaborative-learning has `even=lower`.
   */
  meamed: rule({ even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    run: meamed(values.even),
  })),
  /**
   * Per coordinate, the mean of the n-f values nearest to the trimmed mean.
   *
   * Equals the `phocas` of robust-collaborative-learning.
   */
  phocas: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: phocas })),
  /**
   * The input with the smallest score, which sums the distances to its nearest neighbours.
   *
   * With `neighbors=n-f-1`, the bound is n >= 2f+1, and only the weaker (f, kappa)-robustness holds. With a number k,
   * the bound is n >= 2f+1 and n >= k+1, and nothing is proven.
   *
   * Equals Flower's `Krum` with `num_clients_to_keep` 0. byzfl's `Krum` has `neighbors=n-f-1`. Krum over fourth powers
   * (Blades, epfml) is an error in the originals, and is not offered.
   *
   * @param neighbors How many neighbours count
   * @param distance The distance that a score sums
   */
  krum: rule(krumParameters, (values) => ({
    bound: krumBound(values),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'weak' },
    run: krum(values),
  })),
  /**
   * The mean of the m inputs with the smallest Krum scores.
   *
   * m may be at most n-f, so `m=4` adds n >= f+4 to the bound.
   *
   * Equals the `krum` of AggregaThor and of Garfield in TensorFlow. Other implementations need parameters:
   * - byzfl's `MultiKrum`: `neighbors=n-f-1,m=n-f`
   * - Garfield's `krum` in PyTorch: `neighbors=n-f-1,distance=euclidean`
   * - the `multikrum` of robust-collaborative-learning: `neighbors=n-f-1,distance=euclidean,m=n-f`
   * - Flower's `Krum` with `num_clients_to_keep` k: `m=k`
   *
   * @param m How many inputs are averaged
   */
  multikrum: rule({ ...krumParameters, m: count('n-f-2') }, (values) => ({
    bound: multikrumBound(values),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'weak' },
    run: multikrum(values),
  })),
  /**
   * The mean of the n-f inputs with the smallest diameter.
   *
   * Equals byzfl's `MDA`, and Garfield's `brute` in PyTorch.
   */
  mda: rule({}, () => ({
    bound: honestMajority,
    sameForAll: 'always',
    proofs: { contraction: 'minimum-diameter', boundedInfluence: true },
    run: mda,
  })),
  /**
   * The mean of the n-f inputs with the smallest variance.
   *
   * Equals the `mva` of robust-collaborative-learning.
   */
  mva: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: mva, check: checkMva })),
  /**
   * The mean of the n-f inputs whose covariance has the smallest maximum eigenvalue.
   *
   * Equals the `mea` of robust-collaborative-learning.
   */
  smea: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: smea, check: checkSmea })),
  /**
   * `smea`, with eigenvalues estimated by one power step from a random direction.
   *
   * Equals byzfl's `SMEA`, given the same random directions.
   */
  'smea-power1': rule({}, () => ({
    bound: honestMajority,
    sameForAll: 'never',
    run: smeaPower1,
    check: checkSmea,
  })),
  /**
   * A weighted mean that repeatedly lowers the weights of outliers along the direction of largest variance.
   *
   * It stops once the total weight has fallen by 2f, and takes the iteration with the smallest variance. byzfl's `CAF`
   * equals `powerIters=1`, given the same random directions.
   *
   * @param powerIters An exact eigenvector, or one power step
   */
  caf: rule({ powerIters: oneOf('exact', '1') }, (values) => ({
    bound: honestMajority,
    sameForAll: values.powerIters === 'exact' ? 'always' : 'never',
    run: caf(values),
  })),
  /**
   * `caf`, with weights from each member's past updates. It is made for [private swarms](src/gar/README.md#history).
   *
   * `medoid aggregate` treats its inputs as a first round.
   */
  history: rule({}, () => history()),
  /**
   * The [default rule](src/gar/README.md#lenient) without its clamp.
   *
   * @param sizes Whether members count by data set size
   */
  lenient: rule({ sizes: oneOf('claimed', 'equal') }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    weighsSizes: values.sizes === 'claimed',
    isReplacedInOutage: true,
    measuredAs: 'lenient',
    run: lenient,
  })),
  /**
   * Krum selects n-2f inputs. Then, per coordinate, the mean of the n-4f values nearest to their median.
   *
   * Equals Flower's `Bulyan`, the strategy before 2025. Garfield's version in PyTorch never updates its scores, which
   * is an error, and is not offered.
   */
  bulyan: rule({ even }, (values) => ({
    bound: atLeast(4, 3),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'strong' },
    run: bulyan(values.even),
  })),
  /**
   * Like `bulyan`, over n-2f-2 results of Multi-Krum.
   *
   * It averages the n-4f-2 values nearest to their median, and equals the `bulyan` of Garfield in C++ and of
   * AggregaThor's native code.
   */
  'bulyan-multikrum': rule({ even: oneOf('upper', 'lower', 'mean-of-middles') }, (values) => ({
    bound: atLeast(4, 3),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'strong' },
    run: bulyanMultikrum(values.even),
  })),
  /**
   * The geometric median, by smoothed Weiszfeld iteration.
   *
   * byzfl's `GeometricMedian` equals `init=zero,nu=0.1,T=3,ftol=0`. Blades' `GeoMed` is `init=mean,T=100`, and the code
   * of RFA's authors is `init=mean,nu=0.00001,T=4`, but these two stop by the change of the summed distance.
   *
   * @param init The starting point
   * @param nu Shorter distances count as this
   * @param T The most iterations
   * @param ftol Stop once no weight changes by more than this fraction
   */
  geomed: rule(
    {
      init: oneOf('median', 'mean', 'zero'),
      nu: real(1e-6),
      T: passes(100),
      ftol: real(1e-9, 0),
    },
    (values) => ({ bound: honestMajority, sameForAll: 'always', run: geomed(values) }),
  ),
  /**
   * The mean of the inputs nearest to the coordinate-wise median.
   *
   * Garfield's `aksel` in PyTorch has `even=lower`.
   *
   * @param mode Whether to average floor((n+1)/2) or n-f inputs
   */
  aksel: rule({ mode: oneOf('mid', 'n-f'), even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    run: aksel(values),
  })),
  /**
   * Moves a centre by the mean of the inputs' clipped differences from it.
   *
   * It keeps no state between calls, so pass the last result as `start`. It then equals byzfl's `CenteredClipping`.
   * That of Blades has `L=5,tau=5`.
   *
   * @param m0 The first centre. `start` is the caller's starting vector, or else zero
   * @param L The number of iterations
   * @param tau The clipping radius
   */
  centeredclipping: rule({ m0: oneOf('start', 'zero', 'own'), L: passes(1), tau: real(100) }, (values) => ({
    bound: honestMajority,
    sameForAll: values.m0 === 'zero' ? 'always' : 'never',
    run: centeredclipping(values),
    takes: 'start',
  })),
  /**
   * The mean of the n-f inputs with the smallest norm.
   *
   * Equals the `cge` of robust-collaborative-learning.
   */
  cge: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: cge })),
  /**
   * The mean of the n-f inputs nearest to the caller's own.
   *
   * Equals byzfl's `MoNNA(f, idx)`.
   *
   * @param idx The trusted vector
   */
  monna: rule({ idx: wordOr('own', ['own'], position) }, (values) => ({
    bound: honestMajority,
    sameForAll: values.idx === 'own' ? 'without-attackers' : 'always',
    run: monnaRule(values.idx),
  })),
  /**
   * Per coordinate, the mean of the present values, or 0.
   *
   * Equals AggregaThor's `average-nan`, given a bitmap of the finite values.
   */
  'average-nan': rule({}, () => ({
    bound: noAttackers,
    sameForAll: 'always',
    run: averageNan,
    takes: 'holes',
  })),
  /** Per coordinate, the median of the present values, or 0. */
  'median-nan': rule({ even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    run: medianNan(values.even),
    takes: 'holes',
  })),
  /**
   * Replaces each input by the mean of its n-f nearest inputs, itself included.
   *
   * Equals byzfl's `NNM`, and the `cenna` of robust-collaborative-learning.
   */
  nnm: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: nnm })),
  /**
   * Replaces the inputs by the means of random groups.
   *
   * In a swarm, each member draws its own permutation, whatever `seed` is. Members with the same vectors may therefore
   * get different results, so such a rule cannot reach agreement on models, even with f = 0. It equals byzfl's
   * `Bucketing(s)`, given the same permutation.
   *
   * @param s The size of a group
   * @param seed Seeds the groups, unless the caller supplies random numbers
   */
  bucketing: preAggregator({ s: whole(1, 999_999, 2), seed: whole(0, 4_294_967_295, 0) }, (values) => ({
    bound: oneHonestVector,
    sameForAll: 'never',
    run: bucketing(values),
    rowsOf: (n) => Math.ceil(n / values.s),
    inputBound: (bound) => boundOfGroups(bound, values.s),
  })),
  /**
   * Clips each input to a fixed norm.
   *
   * Equals byzfl's `Clipping(c)`, except that the original overwrites its input.
   *
   * @param c The largest norm
   */
  clipping: preAggregator({ c: real(2) }, (values) => ({
    bound: oneHonestVector,
    sameForAll: 'always',
    run: clipping(values.c),
  })),
  /**
   * Clips the floor((2f/n)(n-f)) largest inputs to the next largest norm.
   *
   * Equals byzfl's `ARC`.
   */
  arc: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: arc })),
  /**
   * Scales every input to the median norm.
   *
   * Of two middle norms, the lower counts. A zero vector stays zero. A rule keeps its bound after this stage, with a
   * larger constant (src/agreement/PROOFS.md 16).
   */
  normalise: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: normalise })),
  /**
   * Replaces each input below a fifth of the median norm by the mean of the others.
   *
   * rules/fill.ts describes an exception for groups with different models.
   */
  fill: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: fillIdle })),
}

export type RuleTable = typeof rows

export const ruleTable: ReadonlyMap<string, RuleRow> = new Map<string, RuleRow>(Object.entries(rows))
