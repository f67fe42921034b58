/** What medoid tells a script in its environment. src/model/trainer/script-environment.ts lists the variables. */

const { env } = process

/** The member's number. The founder is 1, and a later member gets a new number, which can exceed `members`. */
export const member: number = Number(env.MEDOID_MEMBER || 1)

/** The number of members. Without medoid, it is 1. */
export const swarmSize: number = Number(env.MEDOID_MEMBERS || 1)

/** The number of the member that holds each partition. It is set only once the members may have changed. */
const partitionHolders = (env.MEDOID_SHARES ?? '').split(' ').map(Number)
const partitionIndex = partitionHolders.includes(member) ? partitionHolders.indexOf(member) : member - 1

/**
 * The member's part of a data set that the script divides among the members, from 1 to `members`. A member that
 * replaces another takes over that member's partition. If none is free, an added member repeats a partition.
 */
export const partitionOfMember: number = (partitionIndex % swarmSize) + 1

/** The member's name, or else its peer id. */
export const nameOfMember: string = env.MEDOID_NAME || `member-${member}`

/** The member's state directory. Without medoid, it is the working directory. */
export const stateDirectory: string = env.MEDOID_STATE || process.cwd()

/** The path of `--dataset`, if it was given. medoid does not read it. */
export const dataset: string | undefined = env.MEDOID_DATASET || undefined

/** Whether the swarm lists this member under `membership.evaluators`. */
export const evaluatesOnly: boolean = env.MEDOID_EVALUATES_ONLY === '1'

/** `swarm` during the run; `doctor`, `check` or `probe` before it; `alone` or `own` after it. Without medoid, `alone`. */
export const phase: string = env.MEDOID_PHASE || (env.MEDOID_SOCKET ? 'swarm' : 'alone')
