/** Tags, meshes and exchanges in their old shape. A tag's `round` was `hop`. */
import { reliableBroadcast } from '../agreement/reliable-broadcast.ts'
import { type WitnessedOptions, witnessedExchange } from '../agreement/witnessed-exchange.ts'
import { mapIterable } from '../attack/map-iterable.ts'
import { type ExchangeOptions, type ExchangeResult, exchange } from '../messaging/exchange.ts'
import type {
  Delivery,
  DescribeTag,
  Fault,
  Mesh,
  PeerId,
  PublishOptions,
  Tag,
  TagDescription,
  TagPattern,
} from '../messaging/mesh.ts'
import { formatTag, parseTag } from '../messaging/tag.ts'
import { loadBytes } from '../util/stored-data.ts'
import { type Changed, changed, type Renamed, renamed, twoWay } from './adapt.ts'

export type OldTag = Renamed<Tag, { round: 'hop' }>
export type OldTagPattern = Partial<OldTag>
export type OldDelivery = Changed<Delivery, { readonly tag: OldTag }>
export type OldFault = Changed<Fault, { readonly tag?: OldTag }>
export type OldDescription = Renamed<TagDescription, { isPublic: 'isOpen' }>
export type OldDescribe = (tag: OldTag) => OldDescription | undefined
export type OldOffer = Uint8Array | ((asker: PeerId) => Uint8Array | undefined)

export interface OldMesh extends Omit<Mesh, 'publish' | 'offer' | 'listen' | 'ask' | 'blame'> {
  publish(tag: OldTag, payload: Uint8Array, options?: PublishOptions): Promise<void>
  offer(tag: OldTag, payload: OldOffer): void
  listen(pattern: OldTagPattern, options: { readonly signal: AbortSignal }): AsyncIterable<OldDelivery>
  ask(peer: PeerId, tag: OldTag, options: { readonly signal: AbortSignal }): Promise<Uint8Array>
  blame(fault: OldFault): void
}

export const oldTag = (tag: Tag): OldTag => renamed(tag, { round: 'hop' })
export const currentTag = (tag: OldTag): Tag => renamed(tag, { hop: 'round' })
export const oldPattern = (pattern: TagPattern): OldTagPattern => renamed(pattern, { round: 'hop' })
export const currentPattern = (pattern: OldTagPattern): TagPattern => renamed(pattern, { hop: 'round' })

export const withOldTags = <M extends { readonly tag: Tag }>(messages: AsyncIterable<M>) =>
  mapIterable(messages, (message) => changed(message, { tag: oldTag(message.tag) }))
export const withCurrentTags = <M extends { readonly tag: OldTag }>(messages: AsyncIterable<M>) =>
  mapIterable(messages, (message) => changed(message, { tag: currentTag(message.tag) }))

export function oldFault<F extends Fault>({ tag, ...fault }: F): Changed<F, { readonly tag?: OldTag }> {
  return { ...fault, ...(tag && { tag: oldTag(tag) }) }
}

export function oldOffer(offer: Parameters<Mesh['offer']>[1]): OldOffer {
  if (typeof offer !== 'function') return offer
  return (asker) => {
    const answer = offer(asker)
    return answer && loadBytes(answer)
  }
}

function unchangedPart(mesh: Mesh | OldMesh): Omit<Mesh, 'publish' | 'offer' | 'listen' | 'ask' | 'blame'> {
  const { self, members, clock, random } = mesh
  return {
    self,
    members,
    clock,
    random,
    presence: (options) => mesh.presence(options),
    advance: (step) => mesh.advance(step),
  }
}

export const meshAdapter = twoWay<Mesh, OldMesh>({
  toOld: (mesh) => ({
    ...unchangedPart(mesh),
    publish: (tag, payload, options) => mesh.publish(currentTag(tag), payload, options),
    offer: (tag, payload) => mesh.offer(currentTag(tag), payload),
    listen: (pattern, options) => withOldTags(mesh.listen(currentPattern(pattern), options)),
    ask: (peer, tag, options) => mesh.ask(peer, currentTag(tag), options),
    blame: ({ tag, ...fault }) => mesh.blame({ ...fault, ...(tag && { tag: currentTag(tag) }) }),
  }),
  toCurrent: (mesh) => ({
    ...unchangedPart(mesh),
    publish: (tag, payload, options) => mesh.publish(oldTag(tag), payload, options),
    offer: (tag, payload) => mesh.offer(oldTag(tag), oldOffer(payload)),
    listen: (pattern, options) => withCurrentTags(mesh.listen(oldPattern(pattern), options)),
    ask: (peer, tag, options) => mesh.ask(peer, oldTag(tag), options),
    blame: (fault) => mesh.blame(oldFault(fault)),
  }),
})

export const describeAdapter = twoWay<DescribeTag, OldDescribe>({
  toOld: (describe) => (tag) => {
    const description = describe(currentTag(tag))
    return description && renamed(description, { isPublic: 'isOpen' })
  },
  toCurrent: (describe) => (tag) => {
    const description = describe(oldTag(tag))
    return description && renamed(description, { isOpen: 'isPublic' })
  },
})

export const oldFormatTag = (tag: OldTag): string => formatTag(currentTag(tag))

export function oldParseTag(text: string): OldTag | undefined {
  const tag = parseTag(text)
  return tag && oldTag(tag)
}

const resultNames = { received: 'heard', invalid: 'refused' } as const
export type OldExchangeResult<T> = Renamed<ExchangeResult<T>, typeof resultNames>
export type OldExchangeOptions<T> = Renamed<ExchangeOptions<T>, { quorum: 'least' }>

export async function oldExchange<T>(
  mesh: OldMesh,
  tag: OldTag,
  own: T,
  { least, ...options }: OldExchangeOptions<T>,
): Promise<OldExchangeResult<T>> {
  const result = await exchange(meshAdapter.toCurrent(mesh), currentTag(tag), own, {
    ...options,
    quorum: least,
  })
  return renamed(result, resultNames)
}

export async function oldWitnessedExchange<T>(
  mesh: OldMesh,
  tag: OldTag,
  own: T,
  { helping, ...options }: Renamed<WitnessedOptions<T>, { helpSignal: 'helping' }>,
): Promise<OldExchangeResult<T>> {
  const current = { ...options, helpSignal: helping }
  return renamed(
    await witnessedExchange(meshAdapter.toCurrent(mesh), currentTag(tag), own, current),
    resultNames,
  )
}

export function oldReliableBroadcast<T>(
  mesh: OldMesh,
  tag: OldTag,
  own: T,
  options: Parameters<typeof reliableBroadcast<T>>[3],
): Promise<void> {
  return reliableBroadcast(meshAdapter.toCurrent(mesh), currentTag(tag), own, options)
}
