/** Where the scripts of a swarm on one machine work: in one copy of the project, in a copy each, or in the project. */
export const workdirs = ['copy', 'member-copies', 'original'] as const

export type Workdir = (typeof workdirs)[number]

export const copiesOfRun = (workdir: Workdir, members: number): number =>
  ({ copy: 1, 'member-copies': members, original: 0 })[workdir]
