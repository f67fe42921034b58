import type { Machine } from '../virtual/machine.ts'
import type { VirtualSwarm } from '../virtual/swarm.ts'

/** Chooses between the short form of a test, which `npm test` runs, and the full form of `npm run test:recovery`. */
export const shortOrFull = <T>(short: T, full: T): T => (process.env.FULL ? full : short)

/** In the full form of a test, waits until `machines` have ended their run with a model. */
export async function finishIfFull(swarm: VirtualSwarm, machines?: readonly Machine[]): Promise<void> {
  if (shortOrFull(false, true)) await swarm.finish(machines, 1_000_000)
}
