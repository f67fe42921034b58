/** Chooses between the short form of a test, which CI runs, and the full form of `npm run test:recovery`. */
export const shortOrFull = <T>(short: T, full: T): T => (process.env.FULL ? full : short)
