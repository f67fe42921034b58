/** Adversary scripts in their old shape. An attacker was a `liar`, and `publish` was `say`. */

import { mapIterable } from '../attack/map-iterable.ts'
import {
  type AdversaryWorld,
  type Attacker,
  type IntendedMessage,
  type OverheardMessage,
  overhearAll,
  type RunningScript,
  runScript,
  type Script,
  type ScriptOptions,
} from '../attack/script.ts'
import type { PeerId } from '../messaging/mesh.ts'
import { type Changed, changed, renamed, twoWay } from './adapt.ts'
import {
  currentPattern,
  currentTag,
  meshAdapter,
  type OldMesh,
  type OldOffer,
  type OldTag,
  type OldTagPattern,
  oldOffer,
  oldPattern,
  oldTag,
  withCurrentTags,
  withOldTags,
} from './mesh.ts'

export interface OldAttacker extends Pick<Attacker, 'self' | 'leave' | 'join'> {
  say(tag: OldTag, payload: Uint8Array, options?: { readonly to?: readonly PeerId[] }): Promise<void>
  offer(tag: OldTag, payload: OldOffer): void
}

export type OldIntent = Changed<
  IntendedMessage,
  { readonly liar: OldAttacker; readonly tag: OldTag; readonly means: 'said' | 'kept' },
  'attacker'
>
export type OldOverheard = Changed<OverheardMessage, { readonly tag: OldTag }>

export interface OldWorld extends Pick<AdversaryWorld, 'honest' | 'clock' | 'random' | 'signal'> {
  readonly liars: readonly OldAttacker[]
  intents(): AsyncIterable<OldIntent>
  overhear(pattern: OldTagPattern): AsyncIterable<OldOverheard>
}

export type OldScript = (world: OldWorld) => Promise<void>

const attackerAdapter = twoWay<Attacker, OldAttacker>({
  toOld: (attacker) => ({
    self: attacker.self,
    say: (tag, payload, options) => attacker.publish(currentTag(tag), payload, options),
    offer: (tag, payload) => attacker.offer(currentTag(tag), payload),
    leave: () => attacker.leave(),
    join: () => attacker.join(),
  }),
  toCurrent: (liar) => ({
    self: liar.self,
    publish: (tag, payload, options) => liar.say(oldTag(tag), payload, options),
    offer: (tag, payload) => liar.offer(oldTag(tag), oldOffer(payload)),
    leave: () => liar.leave(),
    join: () => liar.join(),
  }),
})

const oldIntent = (intent: IntendedMessage): OldIntent =>
  changed(renamed(intent, { attacker: 'liar' }), {
    liar: attackerAdapter.toOld(intent.attacker),
    tag: oldTag(intent.tag),
    means: intent.means === 'published' ? ('said' as const) : ('kept' as const),
  })

const currentIntent = (intent: OldIntent): IntendedMessage =>
  changed(renamed(intent, { liar: 'attacker' }), {
    attacker: attackerAdapter.toCurrent(intent.liar),
    tag: currentTag(intent.tag),
    means: intent.means === 'said' ? ('published' as const) : ('offered' as const),
  })

const worldAdapter = twoWay<AdversaryWorld, OldWorld>({
  toOld: ({ attackers, ...world }) => ({
    ...world,
    liars: attackers.map(attackerAdapter.toOld),
    intents: () => mapIterable(world.intents(), oldIntent),
    overhear: (pattern) => withOldTags(world.overhear(currentPattern(pattern))),
  }),
  toCurrent: ({ liars, ...world }) => ({
    ...world,
    attackers: liars.map(attackerAdapter.toCurrent),
    intents: () => mapIterable(world.intents(), currentIntent),
    overhear: (pattern) => withCurrentTags(world.overhear(oldPattern(pattern))),
  }),
})

/** A script file can receive a world of today, and pass it on to these functions. */
const currentWorld = (world: AdversaryWorld | OldWorld) =>
  'attackers' in world ? world : worldAdapter.toCurrent(world)

export const currentScript =
  (script: OldScript): Script =>
  (world) =>
    script(worldAdapter.toOld(world))

/** The result takes a world of either shape. */
export const oldScript = (script: Script) => (world: AdversaryWorld | OldWorld) => script(currentWorld(world))

export async function oldOverhearAll(
  world: OldWorld,
  tag: OldTag,
  rushMs: number,
): Promise<readonly OldOverheard[]> {
  const messages = await overhearAll(currentWorld(world), currentTag(tag), rushMs)
  return messages.map((message) => changed(message, { tag: oldTag(message.tag) }))
}

export type OldScriptOptions = Changed<ScriptOptions, { readonly overhear?: OldWorld['overhear'] }>
export type OldRunningScript = Changed<RunningScript, { readonly meshes: readonly OldMesh[] }>

export function oldRunScript(
  script: OldScript,
  [first, ...others]: readonly [OldMesh, ...OldMesh[]],
  { overhear, ...options }: OldScriptOptions,
): OldRunningScript {
  const { toCurrent, toOld } = meshAdapter
  const { meshes, done } = runScript(currentScript(script), [toCurrent(first), ...others.map(toCurrent)], {
    ...options,
    ...(overhear && { overhear: (pattern) => withCurrentTags(overhear(oldPattern(pattern))) }),
  })
  return { meshes: meshes.map(toOld), done }
}
