/** Lets the accidents of a consortium happen, in the simulator or among daemons. */
import type { Milliseconds, Step } from '../../../src/messaging/mesh.ts'
import { type Accident, type Consortium, maxAbsentRounds, minute } from './consortium.ts'
import type { Absence, RunLog } from './run-log.ts'

/** Takes the sites of an accident away. The returned function brings them back, and resolves when they are connected. */
export type TakeAway = (accident: Accident) => () => Promise<void> | void

/** Covers `membership.waitForAbsentMs` and `limits.readyTimeoutMs`. */
const startMs = 15 * minute

export async function playAccidents(log: RunLog, takeAway: TakeAway): Promise<void> {
  await Promise.all(log.consortium.accidents.map((accident) => playAccident(log, accident, takeAway)))
}

async function playAccident(log: RunLog, accident: Accident, takeAway: TakeAway): Promise<void> {
  const { kind, sites, round, afterMs, forMs = 0 } = accident
  const { clock, timetable } = log
  if (kind === 'hang' || kind === 'crash') return
  const due = log
    .untilRound(round)
    .then(() => Promise.race([clock.sleep(afterMs), log.untilRound(round + 1)]))
  if (kind !== 'lateStart') await due
  // A site can only restart once its previous restart is over.
  const isAway = (one: Absence) =>
    one.untilMs > clock.now() && one.kind === kind && one.sites.some((site) => sites.includes(site))
  while (kind === 'restart' && log.absences.some(isAway)) await clock.sleep(250)
  log.note(`${kind} of ${sites} begins`)
  const bringBack = takeAway(accident)
  if (kind === 'death') return
  const absence: Absence = {
    kind,
    sites,
    fromMs: clock.now(),
    backMs: Number.POSITIVE_INFINITY,
    untilMs: Number.POSITIVE_INFINITY,
  }
  log.absences.push(absence)
  // With more than f sites away, the rounds pause. So each absence also has a limit in time.
  await Promise.race(
    kind === 'lateStart'
      ? [due, clock.sleep(startMs + 2 * round * timetable.slowestMs)]
      : [log.untilRound(round + maxAbsentRounds), clock.sleep(forMs)],
  )
  absence.backMs = clock.now()
  await bringBack()
  absence.untilMs = clock.now()
  log.note(`${kind} of ${sites} is over`)
}

/** Infinite for a script that hangs, or crashes again and again. */
export function trainingMsOf({ sites, accidents }: Consortium, site: number, round: Step): Milliseconds {
  const hangs = accidents.some(
    (one) => ['hang', 'crash'].includes(one.kind) && one.sites.includes(site) && round >= one.round,
  )
  return hangs ? Number.POSITIVE_INFINITY : Number(sites[site]?.trainingMs)
}

/** Rejects once no round has begun for several times its bound, although no honest site was away. */
export async function failIfStuck(log: RunLog): Promise<never> {
  const { clock, timetable, consortium } = log
  const patienceMs = startMs + 4 * timetable.longestMs()
  for (;;) {
    await clock.sleep(patienceMs / 4)
    const sinceMs = Math.max(0, ...log.beginnings.values(), ...log.absences.map(({ untilMs }) => untilMs))
    if (clock.now() > sinceMs + patienceMs)
      throw new Error(`stuck: in round ${Math.max(0, ...log.beginnings.keys())} of ${consortium.rounds}`)
  }
}
