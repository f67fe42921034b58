/**
 * A script file does not say for which release it was written. So its world also has the names of the release 8ddb182:
 * `liars`, `liar`, `say` and `hop`.
 */
import type { Tag, TagPattern } from '../messaging/mesh.ts'
import { mapIterable } from './map-iterable.ts'
import type { AdversaryWorld, Attacker, Script } from './script.ts'

/** Returns a tag whose `hop` has become `round`. A tag with both comes from `{ ...tag, hop }`, so `hop` counts. */
function withRound<T extends TagPattern>(tag: T & { readonly hop?: number }): T {
  const { hop, ...rest } = tag
  return (hop === undefined ? tag : { ...rest, round: hop }) as T
}

/** Adds `hop` to a tag that belongs to the script. It is not enumerable, so `{ ...tag, round }` leaves it behind. */
function addHop(tag: Tag): void {
  Object.defineProperty(tag, 'hop', { get: () => tag.round, configurable: true })
}

function withSay(attacker: Attacker): Attacker {
  const publish: Attacker['publish'] = (tag, ...rest) => attacker.publish(withRound(tag), ...rest)
  const offer: Attacker['offer'] = (tag, payload) => attacker.offer(withRound(tag), payload)
  return Object.assign({ say: publish }, attacker, { publish, offer })
}

function worldWithFormerNames(world: AdversaryWorld, hasFormerMeans: boolean): AdversaryWorld {
  const attackers = world.attackers.map(withSay)
  const changes: Partial<AdversaryWorld> = {
    attackers,
    intents: () =>
      mapIterable(world.intents(), (intent) => {
        const attacker = attackers.find(({ self }) => self === intent.attacker.self) ?? intent.attacker
        addHop(intent.tag)
        const former = hasFormerMeans && { means: intent.means === 'published' ? 'said' : 'kept' }
        return Object.assign(intent, { attacker, liar: attacker }, former)
      }),
    overhear: (pattern) =>
      mapIterable(world.overhear(withRound(pattern)), (message) => {
        addHop(message.tag)
        return message
      }),
  }
  return Object.assign({ liars: attackers }, world, changes)
}

/** @param source the script's text. `means` has its former values if the text names only those */
export function withFormerNames(script: Script, source: string): Script {
  const hasFormerMeans =
    /['"`](?:said|kept)['"`]/.test(source) && !/['"`](?:published|offered)['"`]/.test(source)
  return (world) => script(worldWithFormerNames(world, hasFormerMeans))
}
