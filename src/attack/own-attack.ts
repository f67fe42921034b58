/** User-defined attacks: a function that forges vectors, or a script that controls the attackers. */
import type { Poison } from '../data/sampling/poison.ts'
import { isCodedError } from '../util/coded-error.ts'
import { reasonWithLine } from '../util/module-file.ts'
import { type AttackRow, individualVector, shareParameter } from './attack-row.ts'
import { checkScriptResult, requireFunction, requireVector } from './attack-shape.ts'
import { attackError } from './errors.ts'
import { catchingFailure, forgingMesh } from './forging.ts'
import { type Attack, attackOfRow } from './parse-attack.ts'
import type { AdversaryWorld, Script } from './script.ts'
import type {
  AsyncAttackFactory,
  AsyncVectorAttack,
  AttackFactory,
  AttackView,
  ModelAccess,
  RoundFacts,
  VectorAttack,
} from './vector-attack.ts'

export interface OwnAttack {
  /** The name in tables, pictures and reports. */
  readonly name: string
  readonly create: AttackFactory
  /** The parameters that all attacks take, such as `claim=huge,from=10`, and a backdoor's `share`. @default none */
  readonly parameters?: string
  /** Makes the attacker train on poisoned data, so that `view.own` is a poisoned update. @default none */
  readonly poison?: Poison
}

export interface OwnAsyncAttack extends Omit<OwnAttack, 'create'> {
  readonly create: AsyncAttackFactory
}

/**
 * Returns the attack that a factory defines. It can be used like a result of `parseAttack`.
 *
 * @throws ATTACK_NOT_A_FUNCTION, ATTACK_BAD_PARAMETER, ATTACK_BAD_VALUE
 */
export function ownAttack(options: OwnAsyncAttack): Attack
/** Returns an attack without state: all runs and attackers share `forge`. Its view has no model. */
export function ownAttack(name: string, forge: VectorAttack): Attack
export function ownAttack(...given: [OwnAsyncAttack] | [string, VectorAttack]): Attack {
  if (given.length === 1) return factoryAttack(given[0])
  const [name, forge] = given
  requireFunction(forge, 'ownAttack(name, forge)')
  const row = individualVector(
    name,
    {},
    namingFailures(name, () => forge),
  )
  return { ...attackOfRow(name, row, ''), isOwn: true }
}

function factoryAttack({ name, create, parameters = '', poison }: OwnAsyncAttack): Attack {
  requireFunction(create, 'ownAttack({ name, create })')
  const make = namingFailures(name, () => createChecked(create))
  const row: AttackRow = {
    about: name,
    parameters: poison === 'backdoor' ? { share: shareParameter } : {},
    printedIfGiven: ['share'],
    changesMessages: true,
    isForgedOnce: false,
    // As with `view=swarm`, the attacker starts each round from the same model as the honest members.
    sharesView: 'always',
    ...(poison && { poison }),
    // There is no `forge`: its callers try an attack outside a run, where there is no round and no model.
    make: () => ({ forgeAtLearner: make, wrapMesh: (mesh, context) => forgingMesh(mesh, make, context) }),
  }
  return { ...attackOfRow(name, row, parameters), readsModel: true, isOwn: true }
}

const factoryForm = 'an attack must be a factory: () => (view) => vector'

function createChecked(create: AsyncAttackFactory): AsyncVectorAttack {
  if (create.length > 0) throw new TypeError(factoryForm)
  const forge = create()
  if (typeof forge !== 'function') throw new TypeError(factoryForm)
  return (view) => {
    const checked = (forged: unknown) => {
      const demand = `it must return a Float32Array of ${view.own.length} values`
      if (!(forged instanceof Float32Array)) throw new TypeError(demand)
      if (forged.length !== view.own.length) throw new RangeError(`${demand}, not ${forged.length}`)
      return forged
    }
    const forged = forge(view as AttackView & RoundFacts & ModelAccess)
    return forged instanceof Promise ? forged.then(checked) : checked(forged)
  }
}

/** Wraps a user's factory. Its errors, and those of its attacks, become ATTACK_SCRIPT_FAILED when a vector is forged. */
export function namingFailures(name: string, create: () => VectorAttack): () => VectorAttack
export function namingFailures(name: string, create: () => AsyncVectorAttack): () => AsyncVectorAttack
export function namingFailures(name: string, create: () => AsyncVectorAttack): () => AsyncVectorAttack {
  return () => {
    let forge: AsyncVectorAttack | undefined
    const attack: AsyncVectorAttack = (view) => {
      forge ??= create()
      const forged = forge(view)
      return forged instanceof Promise ? forged.then(requireVector) : requireVector(forged)
    }
    return (view) =>
      catchingFailure(attack, view, (cause) => {
        // The rule refuses a trial if honest vectors are missing. That costs the attacker one round.
        throw isCodedError(cause, 'GAR_TOO_FEW_VECTORS') ? cause : failureOf(name, cause)
      })
  }
}

function failureOf(name: string, cause: unknown): Error {
  const reason = reasonWithLine(cause)
  // A function of another shape fails one of our checks, or uses a property that its argument lacks.
  const mayHaveWrongShape = cause instanceof TypeError
  return attackError({ code: 'ATTACK_SCRIPT_FAILED', name, reason, mayHaveWrongShape }, { cause })
}

/**
 * Returns the attack that `script` defines. The attack can be used like a result of `parseAttack`. In the simulator one
 * run of the script controls all attackers. In a daemon the script controls only this daemon.
 *
 * @param name the name in tables, pictures and reports
 * @param script
 * @param options
 * @param options.decoded whether the script's intents hold float32 vectors of the kind `value` also under local steps,
 *   instead of quantised messages of the kind `update`. medoid then encodes the vectors that the script publishes
 * @throws ATTACK_NOT_A_FUNCTION
 */
export function ownAdversary(name: string, script: Script, { decoded = false } = {}): Attack {
  requireFunction(script, 'ownAdversary(name, script)')
  return {
    name,
    text: name,
    isDecoded: decoded,
    isOwn: true,
    script: (world) => runNamedScript(name, script, world),
    wrapMesh: (mesh) => mesh,
  }
}

/**
 * Runs a user's attack script. `name` identifies the script in error messages.
 *
 * The end of the run aborts `world.signal`, which can make the script's pending calls reject. So errors after the end
 * of the run are ignored.
 *
 * @throws ATTACK_SCRIPT_FAILED if the script fails during the run
 */
async function runNamedScript(name: string, script: Script, world: AdversaryWorld): Promise<void> {
  try {
    checkScriptResult(await script(world))
  } catch (cause) {
    if (world.signal.aborted) return
    throw failureOf(name, cause)
  }
}
