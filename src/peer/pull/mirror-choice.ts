/**
 * Chooses the mirrors for a payload of a member that only dials out. A *mirror* is a reachable member that passes on
 * the payload, which it downloads anyway. So the origin uploads it only once:
 *
 * 1. The reachable members rank themselves by a hash of the origin and the step. The first pulls from the origin. The
 *    others pull from those before them, so they never wait for each other in a circle.
 * 2. Each member with a relayed connection to the origin ranks the reachable members by a hash that includes its own id.
 *
 * A mirror that fails is avoided for some steps, at first only for that origin: it may have been let down by the origin
 * or by another mirror. If it fails for over a third of the origins, it is avoided for all. Otherwise some pair of
 * members would run into it in nearly every round.
 */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import type { Attachment } from '../host/reachability.ts'
import { rankRelays } from '../network/relay-choice.ts'

/**
 * How a mirror has done:
 * - `punctual`: the payload came before the mirror was overdue;
 * - `late`: it was overdue, or another mirror sent the payload in its place;
 * - `replaced`: the origin or another member had to send the payload.
 */
export type MirrorResult = 'punctual' | 'late' | 'replaced'

interface Standing {
  /** Rises by 1 with each failure, and falls slowly with successes. */
  readonly level: number
  readonly avoidedUntil: Step
  readonly wasReplaced: boolean
}

/** The steps for which a mirror is avoided after its first failure. They double with each further one. */
export const firstAvoidedSteps = 8
const maxLevel = 6
const successesPerLevel = 8

function afterFailure(before: Standing | undefined, step: Step, wasReplaced: boolean): Standing {
  const level = Math.min(maxLevel, (before?.level ?? 0) + 1)
  return { level, avoidedUntil: step + firstAvoidedSteps * 2 ** (level - 1), wasReplaced }
}

function afterSuccess(before: Standing, weight: number): Standing {
  return { ...before, level: Math.max(0, before.level - weight / successesPerLevel) }
}

const isAvoided = (standing: Standing | undefined, step: Step): standing is Standing =>
  standing !== undefined && step <= standing.avoidedUntil

export class MirrorChoice {
  readonly #self: PeerId
  /** By origin, and then by mirror. */
  readonly #standings = new Map<PeerId, Map<PeerId, Standing>>()
  /** Each mirror's standing for all origins. */
  readonly #overall = new Map<PeerId, Standing>()

  constructor(self: PeerId) {
    this.#self = self
  }

  /**
   * The mirrors to ask before the origin, in order.
   *
   * The origin still uploads two kinds of payload once for each receiver: those of up to `limits.inlineBytes`, which
   * travel inside their announcements, and those for single members.
   */
  mirrorsFor(origin: PeerId, step: Step, attachment: Attachment, reachable: readonly PeerId[]): PeerId[] {
    const ofOrigin = this.#standingsOf(origin)
    const [trusted, lastResorts]: [PeerId[], PeerId[]] = [[], []]
    for (const mirror of this.#ranked(origin, step, attachment, reachable)) {
      const standings = [ofOrigin.get(mirror), this.#overall.get(mirror)]
      const current = standings.filter((standing) => isAvoided(standing, step))
      // Few members are reachable, so the origin can afford them. All others together would overload it.
      const isWorseThanOrigin = current.some(
        ({ wasReplaced, level }) => wasReplaced || (attachment === 'dialled-in' && level > 1),
      )
      if (current.length === 0) trusted.push(mirror)
      else if (!isWorseThanOrigin) lastResorts.push(mirror)
    }
    return [...trusted, ...lastResorts]
  }

  record(origin: PeerId, mirror: PeerId, step: Step, result: MirrorResult): void {
    const standings = this.#standingsOf(origin)
    const [before, overall] = [standings.get(mirror), this.#overall.get(mirror)]
    if (result === 'punctual') {
      if (before) standings.set(mirror, afterSuccess(before, 1))
      if (overall) this.#overall.set(mirror, afterSuccess(overall, 1 / this.#standings.size))
      return
    }
    standings.set(mirror, afterFailure(before, step, result === 'replaced'))
    if (step <= (overall?.avoidedUntil ?? -1)) return
    const failures = Array.from(this.#standings.values(), (all) => all.get(mirror)).filter((standing) =>
      isAvoided(standing, step),
    )
    const areMany = (count: number) => count > Math.max(1, this.#standings.size / 3)
    const wasReplaced = areMany(failures.filter((one) => one.wasReplaced).length)
    if (areMany(failures.length)) this.#overall.set(mirror, afterFailure(overall, step, wasReplaced))
  }

  #standingsOf(origin: PeerId): Map<PeerId, Standing> {
    const standings = this.#standings.get(origin) ?? new Map<PeerId, Standing>()
    this.#standings.set(origin, standings)
    return standings
  }

  /** The step changes the order, so that no faulty mirror is on the way of all payloads of one origin. */
  #ranked(origin: PeerId, step: Step, attachment: Attachment, reachable: readonly PeerId[]): PeerId[] {
    if (attachment === 'relayed') return rankRelays(origin, `${step} ${this.#self}`, reachable)
    if (attachment !== 'dialled-in') return []
    const all = rankRelays(origin, `${step}`, [this.#self, ...reachable])
    return all.slice(0, all.indexOf(this.#self))
  }
}
