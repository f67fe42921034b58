/** Draws a consortium from a seed. */
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { roundsToReturn } from './claims.ts'
import {
  type Accident,
  type Consortium,
  hour,
  maxAbsentRounds,
  minute,
  type Site,
  sitesWith,
} from './consortium.ts'

export type Level = 'simulator' | 'daemons'

export const pickFrom = <T>(random: Random, list: readonly T[]) => list[random.below(list.length)] as T
const times = <T>(count: number, value: T) => Array.from({ length: count }, () => value)

/** Many members, long rounds and large models cost whole daemons much CPU time, so they are rarer there. */
const draws = {
  simulator: {
    trainers: [4, 4, 4, 5, 6, 7, 7, 8, 10],
    slowestMs: [1_000, 5_000, 20_000, minute, 10 * minute, hour, 2 * hour],
    slowLinksIn: 8,
    calmRounds: 6,
    accidents: ['outage', 'outage', 'outage', 'lateStart'],
    /** Longer rounds get four trainers. With faults they also get a limit, or they could take 128 times as long. */
    maxCheapMs: 2 * hour,
  },
  daemons: {
    trainers: [...times(12, 4), 5, 5, 5, 7],
    slowestMs: [...times(3, [1_000, 5_000, 20_000, minute]).flat(), 10 * minute, 10 * minute, hour, 2 * hour],
    slowLinksIn: 10,
    calmRounds: 3,
    accidents: ['outage', 'outage', 'outage', 'lateStart', 'restart'],
    maxCheapMs: 20_000,
  },
} as const

const attackerDraws = [
  ...times(4, 'discreet' as const),
  ...(['equivocator', 'equivocator', 'splitter', 'splitter', 'staller'] as const),
]

export function drawConsortium(seed: number, level: Level): Consortium {
  const random = seededRandom(seed, 'consortium')
  const pick = <T>(list: readonly T[]) => pickFrom(random, list)
  const draw = draws[level]
  const hasSlowLinks = random.below(draw.slowLinksIn) === 0
  const wanted = hasSlowLinks ? 4 : pick(draw.trainers)
  const slowestMs = hasSlowLinks ? 1_000 : pick(draw.slowestMs)
  const trainers = slowestMs > draw.maxCheapMs ? 4 : wanted
  const f = Math.floor((trainers - 1) / 3)
  const sites = drawSites(random, trainers, f, slowestMs)
  const accidents = drawAccidents(random, sites, slowestMs, draw.accidents)
  const hasFaults = sitesWith({ sites }, 'attacker', 'casualty').length > 0
  const hasLimit = random.below(2) === 0 || (hasFaults && slowestMs > draw.maxCheapMs)
  // The least limits for claims 1 and 3, with up to ten members and a small model; and a generous one.
  const limitsMs = [slowestMs + 16_000, 2 * slowestMs + 37_000, 3 * slowestMs + minute]
  return {
    seed,
    sites,
    f,
    accidents,
    rounds: Math.max(draw.calmRounds, ...accidents.map((accident) => roundsToCover(accident, slowestMs))),
    dimension: hasSlowLinks ? 20_480 : 24,
    attackers: pick(attackerDraws),
    isListed: random.below(3) === 0 || accidents.some(({ kind }) => kind === 'lateStart'),
    roundLimitMs: hasLimit ? pick(limitsMs.slice(accidents.length > 0 ? 1 : 0)) : undefined,
    serverOptimiser: pick([...times(6, undefined), 'none', 'adam'] as const),
    every: pick([...times(8, undefined), 1, 2]),
    mbitPerSecond: hasSlowLinks ? pick([1, 1, 0.25]) : undefined,
    exact: pick([...times(4, undefined), 8, 24]),
  }
}

function drawSites(random: Random, trainers: number, f: number, slowestMs: number): Site[] {
  const ratio = pickFrom(random, [1, 3, 6, 30, 100])
  const siteOf = (role: Site['role'], trainingMs: number): Site => ({
    role,
    trainingMs: Math.ceil(trainingMs),
    // A site is slow because it has much data, or a slow machine.
    size: pickFrom(random, [100, Math.ceil((100 * ratio * trainingMs) / slowestMs)]),
  })
  const faulty = pickFrom(random, [0, f, f, f, 1 + random.below(f)])
  const sites = [siteOf('trainer', slowestMs / ratio)]
  const insert = (site: Site, first: number) =>
    sites.splice(first + random.below(sites.length + 1 - first), 0, site)
  insert(siteOf('trainer', slowestMs), 0)
  while (sites.length < trainers - faulty)
    insert(siteOf('trainer', slowestMs / ratio ** pickFrom(random, [1, random.uniform()])), 0)
  while (sites.length < trainers) {
    const attacker: Site = { role: 'attacker', trainingMs: 1, size: pickFrom(random, [100, 2 ** 31]) }
    insert(random.below(7) === 0 ? siteOf('casualty', slowestMs) : attacker, 1)
  }
  const evaluators = Math.min(10 - trainers, pickFrom(random, [...times(9, 0), 1, 1, 2]))
  return [...sites, ...times<Site>(evaluators, { role: 'evaluator', trainingMs: 0, size: 100 })]
}

function drawAccidents(
  random: Random,
  sites: readonly Site[],
  slowestMs: number,
  kinds: readonly Accident['kind'][],
): Accident[] {
  const pick = <T>(list: readonly T[]) => pickFrom(random, list)
  // Messages are sent at the end of the slowest training.
  const drawOffset = () =>
    Math.round(pick([slowestMs * random.uniform(), slowestMs - 50 + random.below(200)]))
  const accidents = sitesWith({ sites }, 'casualty').map(
    (site): Accident => ({
      kind: pick(['death', 'hang'] as const),
      sites: [site],
      round: 1 + random.below(3),
      afterMs: drawOffset(),
    }),
  )
  const honest = sitesWith({ sites }, 'trainer', 'evaluator')
  const count = pick([0, 0, 0, 0, 1, 1, 1, 2])
  for (let i = 0; i < count; i++) {
    const kind = i === 0 ? pick(kinds) : 'outage'
    const victim = pick(kind === 'lateStart' ? honest.slice(1) : honest)
    accidents.push({
      kind,
      sites: honest.filter((site) => site === victim || (kind === 'outage' && random.below(5) === 0)),
      round: 1 + random.below(kind === 'lateStart' ? 8 : 3),
      afterMs: drawOffset(),
      forMs: pick([1_000, 15_000, 40_000, 6 * minute, 4 * slowestMs]),
    })
  }
  return accidents
}

/** Returns a length of the run that leaves a round or two in which the claims hold again. */
function roundsToCover({ kind, round, forMs = 0 }: Accident, slowestMs: number): number {
  if (kind === 'death' || kind === 'hang' || kind === 'crash') return round + 1
  const absent = kind === 'lateStart' ? 1 : Math.min(maxAbsentRounds, Math.ceil(forMs / slowestMs))
  return round + absent + roundsToReturn + 2
}

/** Names what has been drawn, for the totals of a search. */
export function featuresOf(consortium: Consortium): string[] {
  const { sites, accidents, attackers, serverOptimiser = 'nesterov' } = consortium
  const speeds = sites.flatMap(({ role, trainingMs }) => (role === 'trainer' ? trainingMs : []))
  const attackerCount = sitesWith(consortium, 'attacker').length
  const features = {
    consortium: true,
    [`optimiser ${serverOptimiser}`]: true,
    [`attacker ${attackers}`]: attackerCount > 0,
    'f = 0': consortium.f === 0,
    'several attackers': attackerCount > 1,
    evaluators: sitesWith(consortium, 'evaluator').length > 0,
    'listed members': consortium.isListed,
    'round limit': consortium.roundLimitMs,
    every: consortium.every,
    'exact tensors': consortium.exact,
    'slow links': consortium.mbitPerSecond,
    'large model': consortium.isLarge,
    streaming: sites.some(({ streams }) => streams),
    'broken transfer': accidents.some(({ dropsAt }) => dropsAt),
    'repeated restarts': accidents.filter(({ kind }) => kind === 'restart').length > 1,
    'shared outage': accidents.some(({ kind, sites }) => kind === 'outage' && sites.length > 1),
    'all scripts stop': consortium.stopsAt,
    'rounds of hours': Math.max(...speeds) >= hour,
    'hundredfold speeds': Math.max(...speeds) >= 100 * Math.min(...speeds),
  }
  const names = Object.entries(features).flatMap(([name, value]) => (value ? name : []))
  return [...names, ...accidents.map(({ kind }) => kind)].map((name) => `drawn: ${name}`)
}
