/** Formats an epsilon that has been spent. It is rounded up, so that it never looks smaller than it is. */
export const formatEpsilon = (epsilon: number): string => (Math.ceil(100 * epsilon) / 100).toFixed(2)
