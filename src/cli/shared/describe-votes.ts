/** Goes beside a line such as "2 of 4 members want this", whose second number readers take for the swarm's size. */
export const describeNeededVotes = (needed: number): string =>
  `this change needs the votes of ${needed} members`
