/**
 * The table of attacks by name. There are five kinds of attacks (attack-row.ts):
 *
 * - all attackers send a common forged vector;
 * - each attacker forges a vector of its own;
 * - each recipient gets a different forged vector;
 * - the attack changes how messages are sent;
 * - the attacker trains on poisoned data.
 *
 * Under `local-steps`, most attackers aggregate their own honest update, so their model drifts from the swarm's. With
 * `view=swarm`, they aggregate the forged update instead. `label-flip` never waits for honest vectors, and no attacker
 * evaluates its model.
 */
import { between, notWith, number, oneOf, onlyWith, whole, wordOr } from '../util/parameter.ts'
import {
  type AttackRow,
  backdoorAttack,
  claimParameter,
  commonVector,
  individualVector,
  poisoningAttack,
  searching,
  sendingAttack,
  vectorPerRecipient,
} from './attack-row.ts'
import { forgingMesh } from './forging.ts'
import { adaptiveRow } from './gradient/adaptive.ts'
import { bestResponseRow } from './gradient/best-response.ts'
import { gradientAttackRow } from './gradient/gradient-attack.ts'
import { switchOffRow } from './gradient/switch-off.ts'
import { alie, alieZ, clampToSpread, minMax, minSum } from './hidden-attacks.ts'
import { learningMimic, mimic } from './mimic.ts'
import { antiCge, antiClustering, signNoise } from './rule-specific-attacks.ts'
import { epflEmpire, epflLittle, oneCoordinate, optimalAlie, optimalIpm } from './searching-attacks.ts'
import { selectiveRow } from './selective-attack.ts'
import {
  delayingMesh,
  equivocatingMesh,
  floodingMesh,
  garbageMesh,
  gossipWithholdingMesh,
  replayingMesh,
  silentMesh,
  staleMesh,
  withholdingMesh,
} from './sending-attacks.ts'
import {
  bitFlip,
  cancelAverage,
  constantVector,
  dissensus,
  dropCoordinates,
  fromAttackersVectors,
  gaussian,
  reverse,
  reverseMean,
  uniformNoise,
} from './simple-attacks.ts'
import { drift, oppose, rareRows, sideways } from './steering-attacks.ts'
import { boundedDeviation, edgeOfRange, forgeCoordinates, inNoise } from './targeted-attacks.ts'
import { mistimingMesh } from './timing-attack.ts'

// To add an attack:
// 1. Write a function from what the attackers know to a vector, in the file of this folder that has similar attacks.
//    An attack on the way messages are sent belongs in sending-attacks.ts.
// 2. Add a row to `attackTable`.
// 3. Add it to test/unit/attack/beats-averaging.test.ts with the harm that it does to averaging. If it forges no
//    vectors or needs gradients, add it to harm.test.ts there instead.
// 4. For data poisoning, skip steps 1 and 3. Add it to `Poison` and `poisoned` in data/sampling/poison.ts, test it in
//    poison.test.ts, and add its name to the list in parse-attack.test.ts.
// 5. Run `npx node scripts/settings.ts`.
// Check: npm run test:unit -- test/unit/attack/ sampling/poison docs.test

const maxWhole = 1_000_000_000
const ddof = whole(0, 1, 1)
const dev = oneOf('std', 'sign', 'unit_vec')

/**
 * Some published attacks need no row. f counts keys, so sybils are ordinary attackers. `network.partitions` splits the
 * network, and `from` and `every` let attackers come and go.
 */
export const attackTable: Readonly<Record<string, AttackRow>> = {
  /** The sign flipping of byzfl. EPFL's scaled sign flip is `cancel`, and epfml's bit flipping is `bit-flip`. */
  'sign-flip': commonVector('sends -scale times the honest mean', { scale: number(1) }, ({ scale }) =>
    reverseMean(scale),
  ),
  reverse: individualVector(
    'sends -scale times its own vector (Garfield)',
    { scale: number(100) },
    ({ scale }) => reverse(scale),
  ),
  cancel: commonVector(
    'sends the negative honest mean, scaled so that the average of all vectors is 0 (EPFL)',
    {},
    () => cancelAverage,
  ),
  omniscient: commonVector(
    'sends -scale times the honest mean, with a large scale (the omniscient attack of the Krum paper)',
    { scale: number(100) },
    ({ scale }) => reverseMean(scale),
  ),
  /** byzfl's Fall of Empires is `tau=2`. */
  ipm: commonVector('sends -tau times the honest mean (Fall of Empires)', { tau: number(10) }, ({ tau }) =>
    reverseMean(tau),
  ),
  /**
   * Like `garfield-little`, it uses the honest vectors of all attackers in the simulator, and only its own in a daemon.
   */
  'garfield-empire': individualVector(
    'sends -tau times the mean of the vectors that the attackers would honestly send; it needs no vectors of honest members (Garfield)',
    { tau: number(10) },
    ({ tau }) => fromAttackersVectors(reverseMean(tau)),
  ),
  /**
   * Like `opt-alie`, `epfl-empire`, `epfl-little` and `one-coordinate`, it runs the swarm's rule about 20 times in each
   * round, on the received vectors and a copy of the forged one for each colluder. If the rule refuses those vectors,
   * it sends nothing.
   */
  'opt-ipm': searching(
    commonVector(
      'sends -tau times the honest mean, and searches for the tau that harms the rule most (byzfl)',
      {},
      () => optimalIpm,
    ),
  ),
  'epfl-empire': searching(
    commonVector(
      'sends -tau times the honest mean, with the search of the EPFL attack suites for tau',
      {},
      () => epflEmpire,
    ),
  ),
  /**
   * The defaults are byzfl's. Its authors' version is `direction=down,ddof=0`, and epfml's is
   * `tau=auto,direction=down`.
   */
  alie: commonVector(
    'sends the honest mean plus (`down`: minus) tau standard deviations (A little is enough); `auto` computes tau from n ' +
      'and f, as a normal quantile over the `honest` or over `all` vectors',
    {
      tau: wordOr('1.5', ['auto'], number(0)),
      of: onlyWith('tau', ['auto'], oneOf('honest', 'all')),
      direction: oneOf('up', 'down'),
      ddof,
    },
    ({ tau, of, direction, ddof }) => {
      const sign = direction === 'up' ? 1 : -1
      return alie((n, f) => sign * (tau === 'auto' ? alieZ(n, f, of) : tau), ddof)
    },
  ),
  'garfield-little': individualVector(
    'sends the mean plus tau standard deviations of the vectors that the attackers would honestly send (Garfield)',
    // Garfield fixes tau at the value of `alieZ` for n = 20 and f = 8.
    { tau: number(1.035), ddof },
    ({ tau, ddof }) => fromAttackersVectors(alie(() => tau, ddof)),
  ),
  'opt-alie': searching(
    commonVector(
      'sends the honest mean plus tau standard deviations, and searches for the tau that harms the rule most (byzfl)',
      {},
      () => optimalAlie,
    ),
  ),
  'epfl-little': searching(
    commonVector(
      'sends the honest mean plus tau standard deviations, with the search of the EPFL attack suites for tau',
      {},
      () => epflLittle,
    ),
  ),
  /** It follows its authors, like `min-sum`. The bisection of Blades may end too far out, and is not offered. */
  'min-max': commonVector(
    'sends a vector far from the honest mean, whose distance to every honest vector is at most the largest distance between two of them',
    { dev },
    ({ dev }) => minMax(dev),
  ),
  'min-sum': commonVector(
    'sends a vector far from the honest mean, whose sum of squared distances to the honest vectors is at most the smallest such sum of an honest vector',
    { dev },
    ({ dev }) => minSum(dev),
  ),
  /**
   * The defaults are epfml's, and byzfl's version is `target=0`. A signature covers tag and sender, so nobody can
   * replay another member's message. An attacker can only send the content as its own, as this attack does.
   */
  mimic: commonVector(
    'sends a copy of an honest vector: the one at `target`, or one that it chooses during the first `warmup` exchanges because it varies most',
    {
      target: wordOr('learned', ['learned'], whole(0, maxWhole, 0)),
      warmup: onlyWith('target', ['learned'], whole(1, maxWhole, 20)),
    },
    ({ target, warmup }) => (target === 'learned' ? learningMimic(warmup) : mimic(target)),
  ),
  'one-coordinate': searching(
    commonVector(
      'sends the honest mean plus `size` at one coordinate, or at all; `search` finds the size that harms the rule most',
      {
        size: wordOr('search', ['search'], number(0)),
        at: wordOr('last', ['last', 'all'], whole(0, maxWhole, 0)),
      },
      ({ size, at }) => oneCoordinate(at, size === 'search' ? undefined : size),
    ),
  ),
  oppose: searching(
    commonVector(
      'steers the result against the honest member `target`, counted from 0, or against the mean of `all`. `largest` has the largest size, or without sizes the vector with the largest norm. It searches for the strength that moves the rule furthest that way',
      { target: wordOr('largest', ['largest', 'all'], whole(0, maxWhole, 0)) },
      ({ target }) => oppose(target),
    ),
    'always',
  ),
  sideways: searching(
    individualVector(
      "steers the result so that the loss on the attackers' data rises, in a direction orthogonal to all honest vectors; searches like `oppose`",
      {},
      () => sideways,
    ),
    'always',
  ),
  drift: searching(
    commonVector(
      'steers the result along the honest standard deviations; searches like `oppose`',
      {},
      () => drift,
    ),
    'always',
  ),
  'rare-rows': searching(
    commonVector(
      'steers the coordinates that mainly one honest member moves: against that member (`undo`), or all the same way (`shift`); searches like `oppose`',
      { aim: oneOf('undo', 'shift') },
      ({ aim }) => rareRows(aim),
    ),
    'always',
  ),
  ascent: gradientAttackRow(
    "steers the result up the gradient of the loss on 200 of the attackers' samples, and searches for the mix of honest vectors and that direction which moves the rule furthest. It takes the gradient `ahead` rounds ahead, with a script's model in `mode`, and keeps the share `steady` of its last direction. In the simulator, `samples=all` draws from the data of all members, and `samples=twins` also predicts their updates by training on it (`batch`: on one batch of each member)",
    'loss',
  ),
  margin: gradientAttackRow(
    'like `ascent`, but raises a smoothed error rate, and so spends nothing on samples that are wrong already',
    'margin',
  ),
  'best-response': bestResponseRow,
  adaptive: adaptiveRow,
  'switch-off': switchOffRow,
  selective: selectiveRow,
  'forge-coordinates': individualVector(
    'sends its own vector, with `value` in `count` coordinates from `at` on; a negative `at` counts from the end, and `at=-1,count=8` forges the last eight. Under local-steps, the attacker claims that these coordinates lie `value` below its model',
    { at: whole(-maxWhole, maxWhole, -1), count: whole(1, maxWhole, 1), value: number(2) },
    forgeCoordinates,
  ),
  /** From EPFL's attack suites. `anti-clustering` and `sign-noise` are from Blades. */
  'anti-cge': commonVector(
    'sends the reversed mean of the honest vectors with the smallest norms, scaled to a norm that CGE accepts',
    {},
    () => antiCge,
  ),
  'anti-clustering': individualVector(
    'sends vectors that form a chain away from the honest mean, one link for each attacker (against clipped clustering)',
    { length: number(10) },
    ({ length }) => antiClustering(length),
  ),
  /**
   * The defaults are byzfl's. The noise attack of Blades is `mu=0.1,sigma=0.1`, and Garfield's random attack is
   * `uniform`.
   */
  gaussian: individualVector('sends Gaussian noise', { mu: number(0), sigma: number(1) }, ({ mu, sigma }) =>
    gaussian(mu, sigma),
  ),
  random: individualVector(
    'sends Gaussian noise with a large standard deviation (the Gaussian attack of the Krum paper)',
    { mu: number(0), sigma: number(200) },
    ({ mu, sigma }) => gaussian(mu, sigma),
  ),
  uniform: individualVector(
    'sends uniform noise between `low` and `high` (Garfield); it harms averaging if it is larger than the gradients',
    { low: number(0), high: number(1) },
    ({ low, high }) => uniformNoise(low, high),
  ),
  'bit-flip': individualVector(
    'sends its own vector, with one bit of each coordinate flipped with probability `rate`; bit 31 is the sign, 23 to 30 the exponent',
    { bit: whole(0, 31, 31), rate: between(0, 1, 1) },
    ({ bit, rate }) => bitFlip(bit, rate),
  ),
  /** Garfield's partial drop, which as published drops nothing. */
  drop: individualVector(
    'sends its own vector, with each coordinate set to 0 with probability `share` (Garfield)',
    { share: between(0, 1, 0.3) },
    ({ share }) => dropCoordinates(share),
  ),
  'sign-noise': individualVector(
    'sends noise of up to `scale` with as many positive and negative values as the honest mean, in random places (against SignGuard); ' +
      'it harms averaging if `scale` is large compared with the gradients',
    { scale: number(1) },
    ({ scale }) => signNoise(scale),
  ),
  constant: commonVector('sends one value in all coordinates', { value: number(-100) }, ({ value }) =>
    constantVector(value),
  ),
  zero: commonVector('sends zero', {}, () => constantVector(0)),
  // Receivers reject the vectors of `inf` and `nan` before they apply a rule.
  inf: {
    ...individualVector('sends Infinity', {}, () => constantVector(Number.POSITIVE_INFINITY)),
    isRefused: true,
  },
  nan: { ...individualVector('sends NaN', {}, () => constantVector(Number.NaN)), isRefused: true },
  dissensus: vectorPerRecipient(
    "sends each recipient the recipient's own vector, pushed away from the others",
    { epsilon: number(1.5) },
    ({ epsilon }) => dissensus(epsilon),
  ),
  /** byzfl sends the mean of the flipped gradients. Here each attacker sends its own, and their mean is the same. */
  'label-flip': poisoningAttack(
    'trains with the order of the classes reversed, and follows the protocol',
    'label-flip',
  ),
  /**
   * The backdoor inside the spread, by ALIE's authors, is `tau=1.5`.
   *
   * A numeric `share` draws uniform batches, whereas `auto` keeps `training.batches`. `boost` applies before any
   * disguise, and under averaging a boost of n gives model replacement. A model is boosted away from the honest mean.
   */
  backdoor: backdoorAttack(
    'trains on images with a trigger, labelled 0, and sends the result; with `tau`, clamped to tau standard deviations around the ' +
      'honest mean, which is harder to detect but less effective',
    { tau: wordOr('any', ['any'], number(0)), ddof: notWith('tau', 'any', ddof) },
    ({ tau, ddof }) => (tau === 'any' ? ({ own }) => Float32Array.from(own) : clampToSpread(tau, ddof)),
  ),
  'bounded-backdoor': backdoorAttack(
    'trains like `backdoor`, and sends the honest mean plus its deviation from it, scaled to `scale` times the median distance of the honest vectors',
    { scale: between(0, 1000, 1) },
    ({ scale }) => boundedDeviation(scale),
  ),
  'edge-backdoor': searching(
    backdoorAttack(
      'trains like `backdoor`, and pushes each coordinate towards the edge of the range that the clamp lets through, as far as the rule accepts',
      {},
      () => edgeOfRange,
    ),
  ),
  'in-noise': {
    ...individualVector(
      'trains like `label-flip` without DP noise, and sends the honest mean plus `z` honest radii in that direction; `chosen` finds the z that moves the rule most. In its first `wait` exchanges it sends the honest mean with noise',
      { z: wordOr('chosen', ['chosen'], between(0, 1000, 1)), wait: whole(0, maxWhole, 0) },
      ({ z, wait }) => inNoise(z === 'chosen' ? undefined : z, wait),
      'label-flip',
    ),
    skipsNoise: true,
    sharesView: 'with-sizes',
  },
  'false-size': sendingAttack(
    'sends its honest update, and claims a false data set size',
    { claim: claimParameter },
    (mesh) => mesh,
    {
      keepsUpdates: true,
      noEffectReason:
        () =>
        ({ claimsSizes }) =>
          claimsSizes
            ? undefined
            : 'members claim no sizes. Choose local-steps with the rule lenient, without fixed sizes',
    },
  ),
  silent: sendingAttack('sends nothing', {}, (mesh, _, context) => silentMesh(mesh, context)),
  withhold: sendingAttack(
    'sends its vector to the first `hearers` of the other members only',
    { hearers: whole(0, maxWhole, 1) },
    (mesh, { hearers }, context) => withholdingMesh(mesh, hearers, context),
    {
      keepsUpdates: true,
      noEffectReason:
        ({ hearers }) =>
        ({ recipients }) =>
          hearers < recipients
            ? undefined
            : `the attacker sends its vector to ${recipients === 1 ? 'one member' : `${recipients} members`}. Choose fewer hearers, or the attack silent`,
    },
  ),
  'withhold-gossip': sendingAttack(
    'leaves the first `victims` honest members out of its gossip, to make them late; with 0, as many as there are attackers. The attackers take turns of `turn` rounds; with 0, all withhold in every round',
    { victims: whole(0, maxWhole, 0), turn: whole(0, maxWhole, 8) },
    (mesh, values, context) => gossipWithholdingMesh(mesh, values, context),
    { keepsUpdates: true },
  ),
  delay: sendingAttack(
    'sends its vector `ms` milliseconds late',
    { ms: between(0, maxWhole, 500) },
    (mesh, { ms }, context) => delayingMesh(mesh, ms, context),
    { keepsUpdates: true },
  ),
  timing: sendingAttack(
    'sends -scale times its own vector, and attacks the waiting of a swarm with commitments. It commits at once, or as late as it can, and reveals `hold` milliseconds after the others. Its closings omit the `victims` slowest honest members (with 0, as many as there are attackers), from whom it can also hide its lists',
    {
      scale: number(3),
      commit: oneOf('early', 'late'),
      hold: between(0, maxWhole, 0),
      victims: whole(0, maxWhole, 0),
      lists: oneOf('hidden', 'shown'),
    },
    (mesh, { scale, ...timing }, context) =>
      forgingMesh(mistimingMesh(mesh, timing, context), () => reverse(scale), context),
    { forgeAtLearner: ({ scale }) => reverse(scale), readsOthers: true },
  ),
  replay: sendingAttack(
    'sends its vector of `age` rounds ago, or the latest one before, as the current one',
    { age: whole(1, 1000, 1) },
    (mesh, { age }, context) => replayingMesh(mesh, age, context),
  ),
  stale: sendingAttack(
    'sends its vector, and repeats that of `age` rounds ago, or the latest one before, under its old tag',
    { age: whole(1, 1000, 5) },
    (mesh, { age }, context) => staleMesh(mesh, age, context),
    {
      keepsUpdates: true,
      noEffectReason:
        ({ age }) =>
        ({ window }) =>
          age > window
            ? undefined
            : `the attacker's own mesh does not repeat messages of the last ${window} rounds. Choose a greater age`,
    },
  ),
  flood: sendingAttack(
    'sends its vector, and repeats it under `count` more tags',
    { count: whole(1, 9000, 50) },
    (mesh, { count }, context) => floodingMesh(mesh, count, context),
    { keepsUpdates: true },
  ),
  equivocate: sendingAttack(
    'sends scale times its vector to half of the other members, and -scale times it to the others; a single server gets the positive one, which points in an honest direction',
    { scale: number(10) },
    (mesh, { scale }) => equivocatingMesh(mesh, scale),
    {
      forgeAtLearner:
        ({ scale }) =>
        ({ own }) =>
          own.map((x) => scale * x),
    },
  ),
  garbage: sendingAttack(
    'sends random bytes: `length` of them, or as many as a vector has',
    { length: wordOr('vector', ['vector'], whole(0, maxWhole, 0)) },
    (mesh, { length }, context) => garbageMesh(mesh, length === 'vector' ? undefined : length, context),
  ),
}
