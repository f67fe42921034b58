import { totalmem } from 'node:os'

/** Returns how many bytes of memory this process may use: those of the machine, or the limit of its container. */
export const memoryLimit = (): number =>
  // Without a limit, `constrainedMemory` returns 0 or more than the machine has.
  Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
