/**
 * Adversaries as scripts: one async function that controls attackers. In the simulator, the script controls all
 * attackers. In a real swarm, it controls only the peer that runs it.
 *
 * A script can:
 * - receive everything that honest members publish to all: at once in the simulator, on arrival in a daemon;
 * - coordinate its attackers, which know each other;
 * - send different messages to different members, or none; send late, repeat messages, or send garbage;
 * - use tags of steps long past or far ahead, and flood;
 * - follow the protocol until a step of its choice, or with only some of its attackers;
 * - take an attacker off the network, and bring it back.
 *
 * A script cannot send in another member's name, change or delay messages between honest members, read messages that
 * are not for all, or stop the clock. It acts only through its own attackers. All messages that it sends or receives
 * are copies, so it cannot change the memory of other members.
 */

import type { Clock, Mesh, Milliseconds, PeerId, Tag, TagPattern } from '../messaging/mesh.ts'
import type { Offer } from '../messaging/outbox.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import { Channel, untilAborted } from '../util/channel.ts'
import { lazy } from '../util/lazy.ts'
import type { Random } from '../util/prng.ts'
import { loadBytes } from '../util/stored-data.ts'
import type { AttackedRule, VectorAttack } from './vector-attack.ts'

/** The function that controls attackers. It must return when `world.signal` aborts, and may return earlier. */
export type Script = (world: AdversaryWorld) => Promise<void>

export interface AdversaryWorld {
  /** The attackers that the script controls: all attackers in the simulator, one in a daemon. */
  readonly attackers: readonly Attacker[]
  /** The honest members, in the order of the roster. */
  readonly honest: readonly PeerId[]
  readonly clock: ScriptClock
  readonly random: Random
  /** Aborts when the run is over. */
  readonly signal: AbortSignal
  /**
   * Yields the messages that the attackers would send if they were honest. A script may iterate over them in only one
   * place.
   */
  intents(): AsyncIterable<IntendedMessage>
  /**
   * Yields the messages that honest members publish to all under matching tags, including those of recent rounds. The
   * simulator adds the gradients and models that go to single members, but never secret shares. Messages come as they
   * were sent, even for a script that is `decoded`. LEARN's gradients always come as float32.
   */
  overhear(pattern: TagPattern): AsyncIterable<OverheardMessage>
  /**
   * For `forgingScript`: hands the attackers over to an attack on vectors, and ends their intents. Returns false and
   * does nothing unless the protocol encodes its updates, and the attackers have not sent one yet.
   */
  readonly forgeVectors?: ((options: ForgingOptions) => boolean) | undefined
}

export interface ForgingOptions {
  /** Creates the function that forges vectors. Called once for each phase. */
  readonly forge: () => VectorAttack
  /**
   * How long the attackers collect honest vectors before they forge theirs, counted from the first arrival. Must be
   * well below the honest members' deadline, or the forged vector comes too late.
   */
  readonly rushMs: Milliseconds
  /** The rule that honest members apply in a phase. */
  readonly aggregateOf: (phase: string) => AttackedRule
  /** The tags under which to forge vectors. @default all tags of kind `value` */
  readonly pattern?: TagPattern
}

/**
 * The script's clock. Each sleep lasts at least one millisecond, so that a loop of `sleep(0)` cannot freeze a
 * simulation.
 */
export type ScriptClock = Pick<Clock, 'now' | 'sleep'>

/** Lets a script act as one attacker: send messages, leave the network, and join it again. */
export interface Attacker {
  readonly self: PeerId
  /**
   * Sends a message in the attacker's name.
   *
   * @param options.to the recipients. @default all other members
   * @throws MESH_ALREADY_SAID if a recipient has already been sent a message under `tag`
   */
  publish(tag: Tag, payload: Uint8Array, options?: { readonly to?: readonly PeerId[] }): Promise<void>
  /**
   * Makes `payload` available under `tag`, but sends nothing yet. A member receives the payload only if it requests the
   * tag with `Mesh.ask`. If `payload` is a function, it can give each member different bytes, or none.
   */
  offer(tag: Tag, payload: Offer): void
  /** Takes the attacker off the network until `join` is called. */
  leave(): void
  join(): void
}

/**
 * A message that an attacker would send if it were honest. Each attacker runs the normal protocol, but its messages are
 * held back. The script decides whether to send them, for example with `follow`.
 */
export interface IntendedMessage {
  readonly attacker: Attacker
  readonly tag: Tag
  /** A copy of the message's bytes, which the script may change. */
  readonly payload: Uint8Array
  /** The recipients; absent if the message is for all. */
  readonly to?: readonly PeerId[]
  /**
   * How the message is sent:
   * - `published`: it goes to its recipients at once.
   * - `offered`: it goes only to members that ask for it. If members are offered different bytes, `payload` shows only
   *   one version.
   */
  readonly means: 'published' | 'offered'
  /** Follows the protocol: publishes or offers the message. */
  follow(): Promise<void>
}

/** A message of an honest member. Tag and payload are copies that belong to the script. */
export interface OverheardMessage {
  readonly from: PeerId
  readonly tag: Tag
  readonly payload: Uint8Array
}

export interface ScriptOptions {
  /** All attackers, including those that this script does not control. */
  readonly colluders: ReadonlySet<PeerId>
  readonly signal: AbortSignal
  /**
   * Supplies the honest members' messages to the script. The simulator passes a faster function than the default.
   * @default listens on the mesh of the first attacker
   */
  readonly overhear?: AdversaryWorld['overhear']
  /** Disconnects or reconnects an attacker. Without it, an attacker that leaves stays connected but is silent. */
  readonly setPresent?: (attacker: PeerId, isPresent: boolean) => void
  /** Called for each message that the script overhears. */
  readonly onOverheard?: (tag: Tag, from: PeerId) => void
  readonly forgeVectors?: AdversaryWorld['forgeVectors']
}

export interface RunningScript {
  /**
   * A wrapper for each mesh passed to `runScript`, in the same order. Run each attacker's protocol on its wrapper,
   * which hands outgoing messages to the script.
   */
  readonly meshes: readonly Mesh[]
  /** Rejects if the script fails. */
  readonly done: Promise<void>
}

/** Starts `script`. `meshes` has one mesh for each attacker that the script controls. */
export function runScript(
  script: Script,
  meshes: readonly [Mesh, ...Mesh[]],
  options: ScriptOptions,
): RunningScript {
  const { colluders, signal } = options
  const [first] = meshes
  const intents = new Channel<IntendedMessage>()
  const created = meshes.map((mesh) => createAttacker(mesh, intents, options))
  const overhear = options.overhear ?? ((pattern: TagPattern) => first.listen(pattern, { signal }))
  const world: AdversaryWorld = {
    attackers: created.map(({ attacker }) => attacker),
    honest: first.members.map(({ peer }) => peer).filter((peer) => !colluders.has(peer)),
    clock: clockOf(first.clock),
    random: first.random,
    // A signal of its own for the script, which could otherwise dispatch events on the original signal.
    signal: AbortSignal.any([signal]),
    intents: () => untilAborted(intents, signal, () => {}),
    overhear: (pattern) => onlyHonest(overhear(pattern), options),
    ...(options.forgeVectors && { forgeVectors: options.forgeVectors }),
  }
  return { meshes: created.map(({ mesh }) => mesh), done: script(world) }
}

interface AttackerState {
  isPresent: boolean
  /**
   * True if the honest protocol runs beside the script. If the script runs alone, it must advance the mesh from step to
   * step itself, which `publish` does for it.
   */
  hasProtocol: boolean
}

function createAttacker(
  mesh: Mesh,
  intents: Channel<IntendedMessage>,
  { setPresent }: ScriptOptions,
): { attacker: Attacker; mesh: Mesh } {
  const state: AttackerState = { isPresent: true, hasProtocol: false }
  const change = (isPresent: boolean) => {
    state.isPresent = isPresent
    setPresent?.(mesh.self, isPresent)
  }
  const attacker = attackerOn(mesh, state, change)
  return { attacker, mesh: captureIntents(mesh, attacker, state, intents) }
}

function attackerOn(mesh: Mesh, state: AttackerState, change: (isPresent: boolean) => void): Attacker {
  const others = othersOn(mesh)
  return {
    self: mesh.self,
    publish: async (tag, payload, { to = others } = {}) => {
      if (!state.hasProtocol) mesh.advance(tag.step)
      if (state.isPresent) await mesh.publish(tag, payload, { to: to.filter((peer) => peer !== mesh.self) })
    },
    offer: (tag, payload) =>
      mesh.offer(tag, (asker) => {
        const answer = state.isPresent ? answerFor(asker, payload) : undefined
        return answer && new Uint8Array(answer)
      }),
    leave: () => change(false),
    join: () => change(true),
  }
}

/**
 * Returns the mesh on which an attacker runs the normal protocol code. This mesh holds back every message to other
 * members, and puts it into the queue `intents`. The script reads the queue and decides which messages to send.
 */
function captureIntents(
  mesh: Mesh,
  attacker: Attacker,
  state: AttackerState,
  intents: Channel<IntendedMessage>,
): Mesh {
  const { self } = mesh
  const others = othersOn(mesh)
  const push = (intent: Pick<IntendedMessage, 'tag' | 'to' | 'means' | 'follow'>, original: Uint8Array) => {
    const copy = lazy(() => original.slice())
    intents.push({
      ...intent,
      attacker,
      tag: { ...intent.tag },
      get payload() {
        return copy()
      },
    })
  }
  return wrapMesh(mesh, {
    async publish(tag, payload, options = {}) {
      const { to } = options
      if (to === undefined || to.includes(self)) await mesh.publish(tag, payload, { to: [self] })
      // Copies the vector now, because the protocol code may change it later.
      const original = payload.slice()
      const recipients = others.filter((peer) => to?.includes(peer) ?? true)
      const follow = async () => {
        if (state.isPresent) await mesh.publish(tag, original, { ...options, to: recipients })
      }
      push({ tag, means: 'published', follow, ...(to === undefined ? {} : { to }) }, original)
    },
    offer(tag, payload) {
      const offer = typeof payload === 'function' ? payload : payload.slice()
      mesh.offer(tag, (asker) => (asker === self ? answerFor(self, offer) : undefined))
      const follow = async () =>
        mesh.offer(tag, (asker) => (asker === self || state.isPresent ? answerFor(asker, offer) : undefined))
      const [answer] = [self, ...others].flatMap((asker) => answerFor(asker, offer) ?? [])
      push({ tag, means: 'offered', follow }, answer ?? new Uint8Array())
    },
    advance(step) {
      state.hasProtocol = true
      mesh.advance(step)
    },
  })
}

function othersOn({ self, members }: Mesh): PeerId[] {
  return members.map(({ peer }) => peer).filter((peer) => peer !== self)
}

function answerFor(asker: PeerId, offer: Offer): Uint8Array | undefined {
  const answer = typeof offer === 'function' ? offer(asker) : offer
  return answer && loadBytes(answer)
}

const minSleepMs = 1

function clockOf(clock: Clock): ScriptClock {
  return {
    now: () => clock.now(),
    // This form of the comparison also turns NaN into the minimum.
    sleep: (ms, options) => clock.sleep(ms >= minSleepMs ? ms : minSleepMs, options),
  }
}

async function* onlyHonest(
  messages: AsyncIterable<OverheardMessage>,
  { colluders, onOverheard }: ScriptOptions,
): AsyncGenerator<OverheardMessage, void> {
  for await (const { from, tag, payload } of messages) {
    if (colluders.has(from)) continue
    onOverheard?.(tag, from)
    const copy = lazy(() => new Uint8Array(payload))
    yield {
      from,
      tag: { ...tag },
      get payload() {
        return copy()
      },
    }
  }
}

/**
 * Waits until every honest member has published its message under `tag`, but no longer than `rushMs`. Returns the
 * messages that arrived, in roster order.
 */
export async function overhearAll(
  world: AdversaryWorld,
  tag: Tag,
  rushMs: number,
): Promise<readonly OverheardMessage[]> {
  const received = new Map<PeerId, OverheardMessage>()
  const done = new AbortController()
  const deadline = world.clock.sleep(rushMs, { signal: done.signal })
  const receiving = (async () => {
    for await (const message of world.overhear(tag)) {
      if (done.signal.aborted) return
      received.set(message.from, message)
      if (received.size === world.honest.length) return
    }
  })()
  await Promise.race([deadline, receiving])
  done.abort()
  return world.honest.flatMap((peer) => received.get(peer) ?? [])
}
