/** Example values for the times of src/messaging/waiting/README.md, under their names there. */
import { type LimitWishes, noWishes, type WaitTimes } from '../../../../src/messaging/waiting/wait-times.ts'

export const delta = 4_000
export const grace = 8_000
export const X = 30_000
export const Y = 70_000
export const L = 600_000
export const never = Number.POSITIVE_INFINITY

export const times: WaitTimes = { messageMs: delta, updatesMs: X, modelsMs: Y, graceMs: grace }

/** The settings that `medoid init` writes, without and with a limit. */
export const unlimited = { deadlineMs: 'auto', waitForSlow: true } as const
export const limited = { ...unlimited, roundLimitMs: L }

/** Returns the wishes of a swarm with f = 1. */
export const wishing = (wishes: Partial<LimitWishes> = {}): LimitWishes => ({ ...noWishes, f: 1, ...wishes })
