/** Attacks in their old shape. They keep today's shape too, because `medoid simulate` finds them in scenario files. */

import type { AttackConditions } from '../attack/attack-conditions.ts'
import type { AttackContext, SharedVectors } from '../attack/attack-context.ts'
import { forgingScript } from '../attack/forging-script.ts'
import { ownAdversary, ownAttack } from '../attack/own-attack.ts'
import { type Attack, parseAttack } from '../attack/parse-attack.ts'
import type { ForgingOptions } from '../attack/script.ts'
import type { AttackView, VectorAttack } from '../attack/vector-attack.ts'
import type { PeerId } from '../messaging/mesh.ts'
import { type Changed, type Renamed, renamed, twoWay } from './adapt.ts'
import {
  currentPattern,
  currentTag,
  meshAdapter,
  type OldMesh,
  type OldTag,
  type OldTagPattern,
  oldPattern,
  oldTag,
  withCurrentTags,
  withOldTags,
} from './mesh.ts'
import { currentScript, type OldScript, oldScript } from './scripts.ts'

export type OldView = Renamed<AttackView, { attackers: 'liars' }>
export type OldVectorAttack = (view: OldView) => Float32Array
export type OldPerRecipientAttack = (view: OldView, recipientVector: Float32Array) => Float32Array

const currentForge =
  (forge: OldVectorAttack): VectorAttack =>
  (view) =>
    forge(renamed(view, { attackers: 'liars' }))

/** The result takes a view of either shape. */
const oldForge = (forge: VectorAttack) => (view: AttackView | OldView) =>
  forge('liars' in view ? renamed(view, { liars: 'attackers' }) : view)

interface OldSharedVectors {
  tell(tag: OldTag, from: PeerId, own: Float32Array): void
  under(tag: OldTag): readonly Float32Array[]
}

const sharedAdapter = twoWay<SharedVectors, OldSharedVectors>({
  toOld: (shared) => ({
    tell: (tag, from, own) => shared.add(currentTag(tag), from, own),
    under: (tag) => shared.of(currentTag(tag)),
  }),
  toCurrent: (shared) =>
    ({
      add: (tag, from, own) => shared.tell(oldTag(tag), from, own),
      of: (tag) => shared.under(oldTag(tag)),
    }) as SharedVectors,
})

export interface OldAttackContext extends Pick<AttackContext, 'colluders' | 'rushMs' | 'aggregateOf'> {
  readonly ear?: OldMesh['listen']
  readonly confidences?: OldSharedVectors
  readonly isLiedAbout?: (tag: OldTag) => boolean
}

const contextAdapter = twoWay<AttackContext, OldAttackContext>({
  toOld: ({ eavesdrop, sharedVectors, isAttacked, ...context }) => ({
    ...context,
    ...(eavesdrop && { ear: (pattern, options) => withOldTags(eavesdrop(currentPattern(pattern), options)) }),
    ...(sharedVectors && { confidences: sharedAdapter.toOld(sharedVectors) }),
    ...(isAttacked && { isLiedAbout: (tag) => isAttacked(currentTag(tag)) }),
  }),
  toCurrent: ({ ear, confidences, isLiedAbout, ...context }) => ({
    ...context,
    ...(ear && { eavesdrop: (pattern, options) => withCurrentTags(ear(oldPattern(pattern), options)) }),
    ...(confidences && { sharedVectors: sharedAdapter.toCurrent(confidences) }),
    ...(isLiedAbout && { isAttacked: (tag) => isLiedAbout(oldTag(tag)) }),
  }),
})

const conditionNames = {
  recipients: 'hearers',
  receivesFromRecipients: 'hearsItsHearers',
  knowsHonestVectors: 'knowsHonest',
} as const
const groundNames = {
  hearers: 'recipients',
  hearsItsHearers: 'receivesFromRecipients',
  knowsHonest: 'knowsHonestVectors',
} as const

export interface OldAttack extends Pick<Attack, 'name' | 'text' | 'poison'> {
  readonly forge?: () => OldVectorAttack
  readonly forgeAlone?: () => OldVectorAttack
  readonly whyIdle?: (ground: Renamed<AttackConditions, typeof conditionNames>) => string | undefined
  readonly script?: OldScript
  misbehave(mesh: OldMesh, context: OldAttackContext): OldMesh
}

/** The results of `withOldNames`. A changed copy of one is not among them, and only its old fields count. */
const complete = new WeakSet<object>()

function withOldNames(attack: Attack): Attack & OldAttack {
  const { forge, forgeAtLearner, noEffectReason, script, ...rest } = attack
  const both: Attack & OldAttack = {
    ...rest,
    ...(forge && { forge: () => oldForge(forge()) }),
    ...(forgeAtLearner && { forgeAtLearner, forgeAlone: () => oldForge(forgeAtLearner()) }),
    ...(noEffectReason && {
      noEffectReason,
      whyIdle: (ground) => noEffectReason(renamed(ground, groundNames)),
    }),
    ...(script && { script: oldScript(script) }),
    misbehave: (mesh, context) =>
      meshAdapter.toOld(attack.wrapMesh(meshAdapter.toCurrent(mesh), contextAdapter.toCurrent(context))),
  }
  complete.add(both)
  return both
}

/** Returns an attack that today's code can run. */
export function runnableAttack(attack: Attack | OldAttack): Attack {
  if (complete.has(attack) || !('misbehave' in attack)) return attack as Attack
  const { name, text, poison, forge, forgeAlone, whyIdle, script } = attack
  return withOldNames({
    name,
    text,
    ...(poison && { poison }),
    ...(forge && { forge: () => currentForge(forge()) }),
    ...(forgeAlone && { forgeAtLearner: () => currentForge(forgeAlone()) }),
    ...(whyIdle && { noEffectReason: (conditions) => whyIdle(renamed(conditions, conditionNames)) }),
    ...(script && { script: currentScript(script) }),
    wrapMesh: (mesh, context) =>
      meshAdapter.toCurrent(attack.misbehave(meshAdapter.toOld(mesh), contextAdapter.toOld(context))),
  })
}

export const oldParseAttack = (text: string): OldAttack => withOldNames(parseAttack(text))

export function oldOwnAttack(name: string, forge: OldVectorAttack): OldAttack {
  return withOldNames(ownAttack(name, currentForge(forge)))
}

export function oldOwnAdversary(name: string, script: OldScript): OldAttack {
  return withOldNames(ownAdversary(name, currentScript(script)))
}

export type OldForgingOptions = Changed<
  ForgingOptions,
  { readonly forge: () => OldVectorAttack; readonly pattern?: OldTagPattern }
>

export function oldForgingScript({ forge, pattern, ...options }: OldForgingOptions): OldScript {
  return oldScript(
    forgingScript({
      ...options,
      forge: () => currentForge(forge()),
      ...(pattern && { pattern: currentPattern(pattern) }),
    }),
  )
}
