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

/** Each row has the parameters of a rule, its bound on n and f, its proofs, and the function that runs it. */
const rows = {
  average: rule({}, () => ({
    bound: noAttackers,
    sameForAll: 'always',
    // The average accepts only f = 0. Then it equals the trimmed mean, which trims nothing.
    proofs: { contraction: 'trimmed-mean', boundedInfluence: true, resilience: 'weak' },
    isInHonestRange: true,
    run: average,
  })),
  median: rule({ even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    isInHonestRange: true,
    run: median(values.even),
  })),
  trmean: rule({}, () => ({
    bound: honestMajority,
    sameForAll: 'always',
    proofs: { contraction: 'trimmed-mean', boundedInfluence: true },
    proofsAfter: { nnm: { boundedInfluence: true } },
    isInHonestRange: true,
    run: trmean,
  })),
  meamed: rule({ even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    run: meamed(values.even),
  })),
  phocas: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: phocas })),
  krum: rule(krumParameters, (values) => ({
    bound: krumBound(values),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'weak' },
    run: krum(values),
  })),
  multikrum: rule({ ...krumParameters, m: count('n-f-2') }, (values) => ({
    bound: multikrumBound(values),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'weak' },
    run: multikrum(values),
  })),
  mda: rule({}, () => ({
    bound: honestMajority,
    sameForAll: 'always',
    proofs: { contraction: 'minimum-diameter', boundedInfluence: true },
    run: mda,
  })),
  mva: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: mva, check: checkMva })),
  smea: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: smea, check: checkSmea })),
  'smea-power1': rule({}, () => ({
    bound: honestMajority,
    sameForAll: 'never',
    run: smeaPower1,
    check: checkSmea,
  })),
  caf: rule({ powerIters: oneOf('exact', '1') }, (values) => ({
    bound: honestMajority,
    sameForAll: values.powerIters === 'exact' ? 'always' : 'never',
    run: caf(values),
  })),
  history: rule({}, () => history()),
  lenient: rule({ sizes: oneOf('claimed', 'equal') }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    weighsSizes: values.sizes === 'claimed',
    isReplacedInOutage: true,
    measuredAs: 'lenient',
    run: lenient,
  })),
  bulyan: rule({ even }, (values) => ({
    bound: atLeast(4, 3),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'strong' },
    run: bulyan(values.even),
  })),
  'bulyan-multikrum': rule({ even: oneOf('upper', 'lower', 'mean-of-middles') }, (values) => ({
    bound: atLeast(4, 3),
    sameForAll: 'always',
    proofs: { boundedInfluence: true, resilience: 'strong' },
    run: bulyanMultikrum(values.even),
  })),
  geomed: rule(
    {
      init: oneOf('median', 'mean', 'zero'),
      nu: real(1e-6),
      T: passes(100),
      ftol: real(1e-9, 0),
    },
    (values) => ({ bound: honestMajority, sameForAll: 'always', run: geomed(values) }),
  ),
  aksel: rule({ mode: oneOf('mid', 'n-f'), even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    run: aksel(values),
  })),
  centeredclipping: rule({ m0: oneOf('start', 'zero', 'own'), L: passes(1), tau: real(100) }, (values) => ({
    bound: honestMajority,
    sameForAll: values.m0 === 'zero' ? 'always' : 'never',
    run: centeredclipping(values),
    takes: 'start',
  })),
  cge: rule({}, () => ({ bound: honestMajority, sameForAll: 'always', run: cge })),
  monna: rule({ idx: wordOr('own', ['own'], position) }, (values) => ({
    bound: honestMajority,
    sameForAll: values.idx === 'own' ? 'without-attackers' : 'always',
    run: monnaRule(values.idx),
  })),
  'average-nan': rule({}, () => ({
    bound: noAttackers,
    sameForAll: 'always',
    run: averageNan,
    takes: 'holes',
  })),
  'median-nan': rule({ even }, (values) => ({
    bound: honestMajority,
    sameForAll: 'always',
    run: medianNan(values.even),
    takes: 'holes',
  })),
  nnm: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: nnm })),
  bucketing: preAggregator({ s: whole(1, 999_999, 2), seed: whole(0, 4_294_967_295, 0) }, (values) => ({
    bound: oneHonestVector,
    sameForAll: 'never',
    run: bucketing(values),
    rowsOf: (n) => Math.ceil(n / values.s),
    inputBound: (bound) => boundOfGroups(bound, values.s),
  })),
  clipping: preAggregator({ c: real(2) }, (values) => ({
    bound: oneHonestVector,
    sameForAll: 'always',
    run: clipping(values.c),
  })),
  arc: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: arc })),
  normalise: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: normalise })),
  fill: preAggregator({}, () => ({ bound: honestMajority, sameForAll: 'always', run: fillIdle })),
}

export type RuleTable = typeof rows

export const ruleTable: ReadonlyMap<string, RuleRow> = new Map<string, RuleRow>(Object.entries(rows))
