/** Draws a consortium with a quantised model and short rounds, to which a site returns. Only daemons can play it. */
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { type Accident, type Consortium, hour, maxAbsentRounds, minute, type Site } from './consortium.ts'
import { pickFrom } from './draw-consortium.ts'

/** A copy has 128 KiB, so a transfer has several frames. */
export const largeDimension = 32_768

/** Two rounds to train again, one that shows the optimiser state, and the last one. */
const roundsAfterReturn = 4

const plots = [
  ...(['restart', 'restart', 'restart', 'restart', 'lateStart', 'lateStart', 'outage', 'outage'] as const),
  ...(['freeze', 'pretender', 'restarter', 'flooder', 'stop'] as const),
  ...(['restarts', 'restarts', 'restarts', 'sharedOutage', 'sharedOutage', 'sharedOutage'] as const),
]

export function drawReturn(seed: number): Consortium {
  const random = seededRandom(seed, 'return')
  const pick = <T>(list: readonly T[]) => pickFrom(random, list)
  const plot = pick(plots)
  const count = random.below(32) === 0 ? 8 : pick([4, 4, 4, 4, 4, 4, 4, 5])
  const slowestMs = pick([1_000, 1_500])
  const sitesEndingWith = (role: Site['role']) =>
    Array.from(
      { length: count },
      (_, site): Site => ({
        role: site === count - 1 ? role : 'trainer',
        trainingMs: site === 0 ? slowestMs : slowestMs / pick([1, 2]),
        size: pick([100, 100, 300, 3_000]),
        streams: random.below(3) === 0,
      }),
    )
  const common = {
    seed,
    f: Math.floor((count - 1) / 3),
    dimension: largeDimension,
    isLarge: true,
    isListed: plot === 'lateStart' || random.below(2) === 0,
    serverOptimiser: pick([undefined, undefined, undefined, undefined, 'none', 'adam'] as const),
    mbitPerSecond: pick(count > 5 ? [undefined] : [undefined, 1, 1, 0.25]),
    saveEverySteps: pick([undefined, 1, 1]),
    exact: pickFrom(seededRandom(seed, 'exact'), [undefined, undefined, 100]),
  }
  if (plot === 'pretender' || plot === 'restarter')
    return { ...common, sites: sitesEndingWith('attacker'), attackers: plot, accidents: [], rounds: 8 }
  // On an unlimited link, a flood would only use up the CPU.
  if (plot === 'flooder')
    return {
      ...common,
      sites: sitesEndingWith('attacker'),
      attackers: plot,
      accidents: [],
      rounds: 6,
      mbitPerSecond: 1,
    }
  if (plot === 'stop')
    return {
      ...common,
      sites: sitesEndingWith('trainer'),
      accidents: [],
      stopsAt: 2 + random.below(3),
      rounds: 8,
    }
  if (plot === 'restarts' || plot === 'sharedOutage') {
    const accidents =
      plot === 'restarts'
        ? drawRestarts(random, count, slowestMs)
        : [drawSharedOutage(random, count, slowestMs)]
    return {
      ...common,
      f: pick([0, common.f, common.f, common.f]),
      sites: sitesEndingWith('trainer'),
      accidents,
      rounds: Math.max(...accidents.map(({ round }) => round)) + 1 + roundsAfterReturn,
    }
  }
  const accident = drawAbsence(random, plot, count - 1, slowestMs)
  const crashes = random.below(6) === 0
  const crash: Accident = {
    kind: 'crash',
    sites: [count - 1],
    round: accident.round + random.below(3),
    afterMs: 0,
  }
  return {
    ...common,
    f: crashes ? common.f : pick([0, common.f, common.f, common.f]),
    sites: sitesEndingWith(crashes ? 'casualty' : 'trainer'),
    accidents: crashes ? [accident, crash] : [accident],
    rounds: accident.round + (accident.forMs ? maxAbsentRounds : 1) + roundsAfterReturn,
  }
}

/** Returns `wanted` neighbours among `count` sites. */
function drawSites(random: Random, count: number, wanted: number): number[] {
  const first = random.below(count)
  return Array.from({ length: wanted }, (_, i) => (first + i) % count)
}

/** One site restarts again and again, as in a batch queue. Sometimes one or two others do so instead. */
function drawRestarts(random: Random, count: number, slowestMs: number): Accident[] {
  const queued = drawSites(random, count, 1)
  const gap = 1 + random.below(2)
  return Array.from({ length: pickFrom(random, [2, 2, 3, 3, 4, 8]) }, (_, i) => ({
    kind: 'restart',
    sites: random.below(3) === 0 ? drawSites(random, count, 1 + random.below(2)) : queued,
    round: 2 + i * gap,
    afterMs: Math.round(slowestMs * 1.5 * random.uniform()),
    forMs: pickFrom(random, [0, 500]),
  }))
}

/** Half of the sites or all of them lose their network, so the rounds pause. */
function drawSharedOutage(random: Random, count: number, slowestMs: number): Accident {
  const sites = drawSites(random, count, pickFrom(random, [Math.ceil(count / 2), count]))
  return {
    kind: 'outage',
    sites,
    isTotal: sites.length === count || random.below(2) === 0,
    round: 2,
    afterMs: Math.round(slowestMs * 1.5 * random.uniform()),
    forMs: pickFrom(random, [15_000, 40_000, 2 * minute]),
  }
}

function drawAbsence(
  random: Random,
  kind: Accident['kind'],
  candidates: number,
  slowestMs: number,
): Accident {
  const pick = <T>(list: readonly T[]) => pickFrom(random, list)
  const usual = {
    kind,
    sites: [random.below(candidates)],
    round: 2 + random.below(2),
    afterMs: Math.round(slowestMs * 1.5 * random.uniform()),
    dropsAt: pick([undefined, undefined, 0.3, 0.8]),
  }
  if (kind === 'lateStart') return { ...usual, sites: [1 + random.below(candidates - 1)] }
  if (kind !== 'restart') return { ...usual, forMs: pick([40_000, hour]) }
  return { ...usual, forMs: pick([0, 0, 15_000]), damage: pick([undefined, 'flip', 'cut'] as const) }
}
