/** Names the second number, because readers take "2 of 4" for the size of the swarm. */
export const describeVotes = (given: number, needed: number): string => `${given} of ${needed} needed votes`
