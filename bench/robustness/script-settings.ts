/** The swarm that `medoid init --script` writes for a task, with the changes of a method. */
import { newScriptSwarm } from '../fedavg/script-swarm.ts'
import { assignmentsOf, changeSettings, type Method, withExplicitOptimiser } from './methods.ts'

export interface ScriptSwarmOptions {
  /** The name of the data set's folder. */
  readonly folder: string
  readonly n: number
  /** The number of attackers, and the setting `f` unless `init` derives that. */
  readonly f: number
  readonly derivesF?: boolean
  readonly rounds: number
  /** Whether the sites train with `medoid.balanced_loss`. */
  readonly balanced?: boolean
  /** The number of rounds between two points of the curve. @default 2 */
  readonly scoredEvery?: number
}

/** Only Python knows the model's dimension. It is the same in all runs, so any number can stand for it in a digest. */
export function scriptSettings(
  { n, f, derivesF, rounds }: ScriptSwarmOptions,
  method: Method,
  dimension = 1,
) {
  if (method.hasLowAttackerIds)
    throw new Error(`The method ${method.label} needs a task with a built-in model.`)

  const set = [`n=${n}`, ...(derivesF ? [] : [`f=${f}`]), `training.steps=${rounds}`]
  const written = newScriptSwarm(assignmentsOf(method, set, true), { dimension, buffers: 0 })
  const members = { all: n, honest: n - f - (method.lacksHonestSite ? 1 : 0), pooled: 1 }[method.sites]
  return { ...changeSettings(withExplicitOptimiser(written.settings), method), n: members }
}
