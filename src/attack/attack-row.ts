/** Types and helpers for defining the built-in attacks (attack-table.ts). Each kind of attack has its own helper. */
import type { Mesh } from '../mesh/mesh.ts'
import type { ParameterSet, ParameterValues } from '../util/parameter.ts'
import type { IdleReason } from './attack-conditions.ts'
import type { AttackContext } from './attack-context.ts'
import { forgingMesh, perRecipientForgingMesh } from './forging.ts'
import type { PerRecipientAttack, VectorAttack } from './vector-attack.ts'

/** What an attacker does to its own training data. */
export type Poison = 'label-flip' | 'backdoor'

export interface AttackRow {
  readonly about: string
  /** The attack's parameters, in the order in which they are printed in a text such as `ipm:tau=0.5`. */
  readonly parameters: ParameterSet
  readonly poison?: Poison
  /** Whether the attack changes messages. Only such attacks can be limited to some steps, as in `ipm:from=10`. */
  readonly changesMessages: boolean
  /**
   * Whether one forged vector serves all attackers. If so, the simulator forges the vector once, and the attackers run
   * neither protocol nor model.
   */
  readonly isForgedOnce: boolean
  /** Creates the attack from the values of all its parameters, such as `{ tau: 0.5 }`. */
  make(values: Readonly<Record<string, unknown>>): ConfiguredAttack
}

/** An attack with values for its parameters. */
export interface ConfiguredAttack {
  /**
   * Creates a function that forges one vector for all recipients. Each created function has its own state. Absent if
   * recipients get different vectors, or if the attack changes only how messages are sent.
   */
  readonly forge?: () => VectorAttack
  /**
   * Creates a function that forges the attacker's gradient before the protocol sees it. Used where the sent messages
   * are not plain vectors, such as secret shares.
   * @default `forge`
   */
  readonly forgeForOne?: () => VectorAttack
  /**
   * Returns why the attack has no effect under a given protocol, or undefined if it has an effect. Omit this function
   * for an attack that works under every protocol.
   */
  readonly idleReason?: IdleReason
  /** Returns the mesh that the attacker's protocol code gets. @default the honest mesh */
  readonly wrapMesh?: (mesh: Mesh, context: AttackContext) => Mesh
}

type ForgingRow = <P extends ParameterSet>(
  about: string,
  parameters: P,
  make: (values: ParameterValues<P>) => VectorAttack,
  poison?: Poison,
) => AttackRow

/**
 * Defines a built-in attack in which all attackers send the same vector. That vector depends only on the honest
 * vectors.
 */
export const commonVector: ForgingRow = (...row) => forging(true, ...row)

/**
 * Creates a table entry for an attack in which each attacker forges its own vector. That vector can depend on the
 * attacker's honest vector, its index among the attackers, or random numbers.
 */
export const individualVector: ForgingRow = (...row) => forging(false, ...row)

function forging<P extends ParameterSet>(
  isForgedOnce: boolean,
  about: string,
  parameters: P,
  make: (values: ParameterValues<P>) => VectorAttack,
  poison?: Poison,
): AttackRow {
  const configure = (values: ParameterValues<P>): ConfiguredAttack => ({
    forge: () => make(values),
    wrapMesh: (mesh, context) => forgingMesh(mesh, () => make(values), context),
  })
  return {
    about,
    parameters,
    changesMessages: true,
    isForgedOnce,
    ...(poison === undefined ? {} : { poison }),
    make: (values) => configure(values as ParameterValues<P>),
  }
}

/** Returns the attack table's entry for an attack that forges a different vector for each recipient. */
export function vectorPerRecipient<P extends ParameterSet>(
  about: string,
  parameters: P,
  make: (values: ParameterValues<P>) => PerRecipientAttack,
): AttackRow {
  const idleReason: IdleReason = ({ receivesFromRecipients }) =>
    receivesFromRecipients
      ? undefined
      : 'the recipients of the attacker send no vectors that it could receive; choose an attack that sends one vector to all, such as ipm'
  return sending(
    about,
    parameters,
    (mesh, values, context) => perRecipientForgingMesh(mesh, make(values), context),
    { idleReason: () => idleReason },
  )
}

interface OptionalProperties<P extends ParameterSet> {
  readonly forgeForOne?: (values: ParameterValues<P>) => VectorAttack
  readonly idleReason?: (values: ParameterValues<P>) => IdleReason
}

/** Creates a table entry for an attack that changes how a message is sent: to whom, when, or whether at all. */
export function sending<P extends ParameterSet>(
  about: string,
  parameters: P,
  wrapMesh: (mesh: Mesh, values: ParameterValues<P>, context: AttackContext) => Mesh,
  { forgeForOne, idleReason }: OptionalProperties<P> = {},
): AttackRow {
  const configure = (values: ParameterValues<P>): ConfiguredAttack => ({
    wrapMesh: (mesh, context) => wrapMesh(mesh, values, context),
    ...(forgeForOne && { forgeForOne: () => forgeForOne(values) }),
    ...(idleReason && { idleReason: idleReason(values) }),
  })
  return {
    about,
    parameters,
    changesMessages: true,
    isForgedOnce: false,
    make: (values) => configure(values as ParameterValues<P>),
  }
}

/** Creates a table entry for an attack that trains on poisoned data and otherwise follows the protocol. */
export function poisoning(about: string, poison: Poison): AttackRow {
  return { about, parameters: {}, poison, changesMessages: false, isForgedOnce: false, make: () => ({}) }
}
