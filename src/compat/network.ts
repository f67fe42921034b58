/** The simulator's network and clock. They take and give the fields of 8ddb182, and today's too. */
import type { PeerId, Tag } from '../messaging/mesh.ts'
import type { SimPublication } from '../research/simulator/publications.ts'
import type { SimMesh } from '../research/simulator/sim-mesh.ts'
import type { EventSeries, ProcessState } from '../research/simulator/virtual-clock.ts'
import type { SimWorld } from '../research/simulator/world.ts'
import { type Changed, changed, type Renamed, twoWay } from './adapt.ts'
import { currentTag, meshAdapter, type OldMesh, type OldTag } from './mesh.ts'

/** Returns a view of `target` with other members. The simulator itself goes on using `target`. */
function withMembers<T extends object, M extends object>(target: T, members: M): M & T {
  const get = (_: T, key: string | symbol) => {
    const value = Reflect.get(Object.hasOwn(members, key) ? members : target, key)
    return typeof value === 'function' ? value.bind(target) : value
  }
  return new Proxy(target, { get }) as M & T
}

type OldPublication = Changed<
  SimPublication,
  {
    readonly tag: Tag & OldTag
    readonly reach: SimPublication['reached']
    readonly inTrace: SimPublication['traceEntry']
    readonly isForAll: boolean
  }
>

/** @param isForAll whether the sender addresses a message with this tag to all members */
export function oldNetwork(network: SimWorld['network'], isForAll: (sender: number, tag: Tag) => boolean) {
  const { toOld, toCurrent } = twoWay<SimPublication, OldPublication>({
    toOld: (publication) =>
      changed(publication, {
        tag: { ...publication.tag, hop: publication.tag.round },
        reach: publication.reached,
        inTrace: publication.traceEntry,
        isForAll: isForAll(publication.origin, publication.tag),
      }),
    toCurrent: (publication) => publication,
  })
  const { publications } = network
  const meshOf = (mesh: OldMesh) => meshAdapter.toCurrent(mesh) as SimMesh
  type Content = Changed<
    Parameters<typeof publications.record>[0],
    { readonly tag: OldTag; readonly isForAll?: boolean }
  >
  type Asker = Parameters<typeof network.ask>[0]
  return withMembers(network, {
    join: (position: number, mesh: OldMesh) => network.attach(position, meshOf(mesh)),
    deafen: network.excludeRecipient,
    say: (publication: SimPublication, to?: readonly PeerId[]) =>
      network.publish(toCurrent(publication as OldPublication), to),
    passOn: network.forward,
    advanced: network.advance,
    tap: (observer: (publication: OldPublication) => void) => network.tap((one) => observer(toOld(one))),
    ask: async (asking: OldMesh | Asker, peer: PeerId, tag: OldTag | Tag, signal: AbortSignal) =>
      toOld(
        await network.ask(
          'passesOn' in asking ? meshOf(asking as OldMesh) : (asking as Asker),
          peer,
          currentTag(tag as OldTag),
          signal,
        ),
      ),
    publications: withMembers(publications, {
      of: (content: Content) => toOld(publications.record({ ...content, tag: currentTag(content.tag) })),
      [Symbol.iterator]: () => publications[Symbol.iterator]().map(toOld),
    }),
  })
}

export function oldClock(clock: SimWorld['clock']) {
  const stateOf = (life: ProcessState | { isOver: boolean }): ProcessState =>
    'hasEnded' in life
      ? life
      : {
          get hasEnded() {
            return life.isOver
          },
        }
  return withMembers(clock, {
    get happened() {
      return clock.eventCount
    },
    series: (series: EventSeries | Renamed<EventSeries, { run: 'happen' }>) =>
      clock.series(
        'run' in series
          ? series
          : { length: series.length, delayOf: (i) => series.delayOf(i), run: (i) => series.happen(i) },
      ),
    forMember: (member: number, life?: Parameters<typeof stateOf>[0], workMs?: () => number) =>
      clock.forMember(member, life && stateOf(life), workMs),
  })
}
