/** Behaviours of 0.2.0 that 0.3.0 contradicts. The variable `MEDOID_COMPAT` restores those that it lists. */
export const waysBack = ['status-fails', 'break-restarts', 'after-loop-warns'] as const

export const listedWaysBack = (): string[] => process.env.MEDOID_COMPAT?.match(/[^\s,]+/g) ?? []

export const isRestored = (way: (typeof waysBack)[number]) => listedWaysBack().includes(way)
