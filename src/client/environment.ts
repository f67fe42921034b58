/** What medoid tells a script in its environment. src/model/trainer/script-environment.ts lists the variables. */

const { env } = process

/** The member's number. The founder is 1. */
export const member: number = Number(env.MEDOID_MEMBER || 1)

/** The number of members. Without medoid, it is 1. */
export const swarmSize: number = Number(env.MEDOID_MEMBERS || 1)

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
