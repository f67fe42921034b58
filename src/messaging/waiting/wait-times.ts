/**
 * The times of a round that waits by round-wait.ts. They are upper bounds: if all members answer, nobody waits for any.
 * src/messaging/waiting/README.md calls them delta, X, Y and L.
 */

import { maxStretch, tolerance } from '../deadlines/patience.ts'
import type { Milliseconds } from '../mesh.ts'

/** The settings of the section `synchrony` from which the times follow. */
export interface WaitSettings {
  readonly deadlineMs: Milliseconds | 'auto'
  readonly waitForSlow?: boolean | undefined
  /** Whether LEARN has a timetable even without `roundLimitMs`. */
  readonly timetable?: boolean | undefined
  /** The agreed limit on a member's training in one round. */
  readonly roundLimitMs?: Milliseconds | undefined
  /** The slowest link that a member may have, in Mbit/s. @default 1 */
  readonly minMbitPerSecond?: number | undefined
}

export interface SwarmSize {
  /** The number of members, evaluators included. */
  readonly n: number
  readonly updateBytes: number
  readonly modelBytes: number
}

/** These times are equal at all members. */
export interface WaitTimes {
  /** delta: the longest delay of a small message. */
  readonly messageMs: Milliseconds
  /** X: the time for all updates of a round. */
  readonly updatesMs: Milliseconds
  /** Y: the time for one exchange of whole models. */
  readonly modelsMs: Milliseconds
  /** Under LEARN: the longest delay of a step's first vector, which may be quantised. @default `messageMs` */
  readonly firstVectorMs?: Milliseconds
  /** A member may be disconnected or idle for this long without being given up. */
  readonly graceMs: Milliseconds
}

/** It covers the three heartbeats within which gossip relays a withheld message (relay-times.ts). */
const usualMessageMs: Milliseconds = 4_000

/** Every member verifies the messages of all others, so delta grows with each further group of this size. */
const membersPerDelay = 10

/** Honest timetables start within three delays. The default protocol needs two more to request a closing's list. */
const delaysPerTransfer = 5

export function waitTimes(settings: WaitSettings, { n, updateBytes, modelBytes }: SwarmSize): WaitTimes {
  const { deadlineMs, minMbitPerSecond = 1 } = settings
  const messageMs = usualMessageMs * Math.ceil(n / membersPerDelay)
  const graceMs = 2 * messageMs
  if (deadlineMs !== 'auto')
    return {
      messageMs: Math.min(messageMs, deadlineMs / 8),
      updatesMs: deadlineMs,
      modelsMs: deadlineMs,
      graceMs,
    }
  const bytesPerMs = 125 * minMbitPerSecond
  const transferMs = (bytes: number) => delaysPerTransfer * messageMs + ((n - 1) * bytes) / bytesPerMs
  return { messageMs, updatesMs: transferMs(updateBytes), modelsMs: transferMs(modelBytes), graceMs }
}

/** Where every message is a vector, honest members lag by up to three delays, and the next vector takes a fourth. */
const lagDelays = 4

/** Returns how long the first exchange of a step of LEARN may outlast the limit on training. */
export function firstLagMs({ messageMs, firstVectorMs = messageMs }: WaitTimes): Milliseconds {
  return (lagDelays - 1) * messageMs + firstVectorMs
}

/**
 * Returns how long the rule waits for a proof against a member on probation (messaging/standing.ts). A proof is a small
 * message, and the wait is part of the work between two exchanges, which delta must cover.
 */
export function probationMs({ messageMs }: WaitTimes): Milliseconds {
  return Math.min(messageMs, usualMessageMs) / 4
}

/**
 * Returns the times for timed-exchanges.ts. Every message is a whole vector there, so delta includes the downloads.
 * It allows for float32 models even if gradients are quantised, because an attacker can make the models differ.
 */
export function exchangeTimes(
  settings: WaitSettings,
  { n, modelBytes, updateBytes = modelBytes }: Omit<SwarmSize, 'updateBytes'> & Partial<SwarmSize>,
): WaitTimes {
  const timesOf = (bytes: number) => waitTimes(settings, { n, updateBytes: 0, modelBytes: bytes })
  const delayOf = ({ messageMs, updatesMs, modelsMs }: WaitTimes) =>
    settings.deadlineMs === 'auto' ? messageMs + (modelsMs - updatesMs) : settings.deadlineMs / lagDelays

  const usual = timesOf(modelBytes)
  const messageMs = delayOf(usual)
  return {
    messageMs,
    firstVectorMs: delayOf(timesOf(updateBytes)),
    // Two delays after f + 1 members have closed, all honest ones are known to have closed.
    updatesMs: 2 * messageMs,
    modelsMs: lagDelays * messageMs,
    graceMs: usual.graceMs,
  }
}

/**
 * Under LEARN without an agreed limit, the limit stands still while a restarted member loads. Each member gets this much
 * of that time in all, because attackers can claim it too.
 */
export const maxLoadingMs: Milliseconds = 30 * 60_000

/** What the members' votes and sizes add to the settings. */
export interface LimitWishes {
  /** The extra time that the votes on patience allow at least and at most. */
  readonly patience: { readonly leastMs: Milliseconds; readonly mostMs: Milliseconds }
  /** How many training times the largest member gets in addition, because of its size. */
  readonly sizeStretch: number
  /** Each member's vote on the limit; undefined if it has cast none. */
  readonly votes: readonly (Milliseconds | undefined)[]
  readonly f: number
}

export const noWishes: LimitWishes = {
  patience: { leastMs: 0, mostMs: Number.POSITIVE_INFINITY },
  sizeStretch: 0,
  votes: [],
  f: 0,
}

/**
 * Returns L, the limit on training.
 *
 * @param trainingMs the training time of an honest member. It does not matter if the members have agreed on a limit
 */
export function trainingLimitMs(
  settings: WaitSettings,
  times: WaitTimes,
  trainingMs: Milliseconds,
  wishes: LimitWishes = noWishes,
): Milliseconds {
  const { deadlineMs, roundLimitMs } = settings
  const { patience } = wishes
  const usualMs = deadlineMs === 'auto' ? tolerance * trainingMs : trainingMs + deadlineMs
  const unvotedMs = roundLimitMs ?? defaultLimitMs(settings, times, trainingMs, wishes)
  const limitMs = votedMs(wishes, unvotedMs)
  if (patience.leastMs > 0) return Math.max(limitMs, usualMs + patience.leastMs)
  return Math.min(limitMs, usualMs + patience.mostMs)
}

/** Returns the limit that the swarm file and the votes guarantee, whatever the training time; undefined without one. */
export function agreedLimitMs(
  { roundLimitMs = 0 }: WaitSettings,
  wishes = noWishes,
): Milliseconds | undefined {
  return votedMs(wishes, roundLimitMs) || undefined
}

/** The (f+1)-th longest wish holds, so attackers alone move the limit neither up nor down. */
function votedMs({ votes, f }: LimitWishes, unvotedMs: Milliseconds): Milliseconds {
  return votes.map((ms) => ms ?? unvotedMs).sort((a, b) => b - a)[f] ?? unvotedMs
}

function defaultLimitMs(
  { deadlineMs, waitForSlow }: WaitSettings,
  { messageMs, modelsMs }: WaitTimes,
  trainingMs: Milliseconds,
  { sizeStretch }: LimitWishes,
): Milliseconds {
  if (deadlineMs !== 'auto') return trainingMs + deadlineMs
  // This is 4 r T, and at most 132 T, where r is the largest data set's size divided by the (f+1)-th smallest.
  if (!waitForSlow) return (tolerance + sizeStretch) * trainingMs
  // However short the training is, a member that returns has the time to download the others' models.
  return maxStretch * trainingMs + modelsMs + 4 * messageMs
}
