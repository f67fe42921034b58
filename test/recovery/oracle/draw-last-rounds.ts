/** One schedule of the search in LEARN's last rounds: a random swarm of `medoid init --script --learn`, and an accident. */
import { seededRandom } from '../../../src/util/prng.ts'
import { pickFrom } from '../../scenarios/consortium/draw-consortium.ts'
import { crashInLastRounds, crashOnce } from './accidents.ts'
import { arriveLate, arriveLateAndStall, crashInEvaluation, stall } from './last-rounds.ts'
import { assertCostsOneRound, assertOneModel, play } from './oracle.ts'
import type { Setup } from './sites.ts'

/** Each accident, with a bound on its points in a swarm of this size. */
const accidents = {
  arriveLate: [arriveLate, (sites: number) => 2 * sites ** 2],
  stall: [stall, () => 16],
  arriveLateAndStall: [arriveLateAndStall, () => 16],
  crashInLastRounds: [crashInLastRounds, () => 40],
  crashInAnyRound: [crashOnce, () => 60],
  crashInEvaluation: [crashInEvaluation, () => 4],
} as const
type AccidentName = keyof typeof accidents

function drawSetup(seed: number, name: AccidentName): Setup {
  const random = seededRandom(seed, 'last rounds')
  const pick = <T>(list: readonly T[]) => pickFrom(random, list)
  const isCrash = name.startsWith('crash')
  const sites = pick([4, 5, 5, 5, 7])
  // Beside a member whose vectors are late, a quorum can spare a second one only among seven.
  const hasSilentAttacker = (sites === 7 || name === 'stall' || isCrash) && random.below(3) === 0
  const honest = Array.from({ length: sites - Number(hasSilentAttacker) }, (_, site) => site)
  const victim = pick(honest)
  const several = name === 'arriveLate' ? [(victim + 3) % honest.length] : honest
  const mayBeSeveral = isCrash
    ? !hasSilentAttacker
    : name === 'arriveLate' && sites === 7 && !hasSilentAttacker
  const victims = [...new Set([victim, ...(mayBeSeveral && random.below(3) === 0 ? several : [])])]
  const endsEarly = random.below(4) === 0
  const measures = random.below(4) === 0
  const shortDeadline = ['synchrony.deadlineMs=2000', `synchrony.timetable=${pick([true, false])}`]
  return {
    ...{ seed, sites, victims, hasSilentAttacker, measures, countsRounds: true },
    ...(endsEarly ? { rounds: 9, endsIn: 3 } : { rounds: measures ? 5 : 3 }),
    learn: sites === 5 ? pick(['mda', 'mda', 'median'] as const) : 'median',
    set: isCrash ? [] : shortDeadline,
    isQuantised: random.below(4) === 0,
    evaluationMs: name === 'crashInEvaluation' ? pick([4_000, 60_000]) : pick([0, 0, 10_000]),
    scriptStartMs: victims.length === 1 ? pick([undefined, 12_000, 55_000, 300_000]) : undefined,
  }
}

/** Returns what was drawn. Rejects unless the honest sites end with one model, and a restart costs at most one round. */
export async function searchLastRounds(seed: number) {
  const random = seededRandom(seed, 'accident in the last rounds')
  const name = pickFrom(random, Object.keys(accidents) as AccidentName[])
  const [accident, pointsAmong] = accidents[name]
  const setup = drawSetup(seed, name)
  const point = random.below(pointsAmong(setup.sites))
  if (process.env.LOG) console.log(name, point, JSON.stringify(setup))

  const happened: string[] = []
  let fingerprint = () => 0
  const outcome = await play(setup, (stage) => {
    fingerprint = () => stage.swarm.network.fingerprint
    accident(stage, setup, point, happened)
  })
  assertOneModel(setup, outcome)
  // The first weight counts rounds only if all are planned and train.
  if (name.startsWith('crash') && !setup.endsIn && !setup.measures) assertCostsOneRound(setup, outcome)

  const counts = {
    [`last rounds: ${name}`]: happened.length,
    'last rounds: models taken': outcome.followers.length,
  }
  return { counts, fingerprint: fingerprint() }
}
