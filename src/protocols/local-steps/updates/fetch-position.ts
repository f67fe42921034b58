/** Downloads a member's whole position, for a peer that has missed some of its updates. */
import { f32 } from '../../../messaging/codec.ts'
import type { Mesh, PeerId, Step, TagPattern } from '../../../messaging/mesh.ts'
import { withChildSignal } from '../../../util/signal.ts'
import type { StoredBytes } from '../../../util/stored-data.ts'

/**
 * Matches the messages that carry a whole position instead of an update.
 *
 * A complete tag has two more fields: `step`, and `origin` for the member whose position the message carries.
 */
export const positionTags = { phase: 'gradient', kind: 'position', round: 0 } as const satisfies TagPattern

/**
 * Returns how long to wait for a requested position of `bytes` bytes: 1 s per MB, and at least 1 s.
 *
 * Any member may hold a copy of the position, so this peer asks the members one after another. If no copy has arrived
 * after this time, the peer asks one more member.
 */
const headStartMs = (bytes: number) => Math.max(1000, bytes / 1000)

type AskingMesh = Pick<Mesh, 'self' | 'members' | 'clock' | 'ask'>

interface PositionRequest {
  readonly origin: PeerId
  /** Whether the other members may lack the position too. */
  readonly asksOriginFirst: boolean
  readonly step: Step
  readonly dimension: number
  readonly signal: AbortSignal
}

/** @param take is called with each copy that arrives, and resolves once it knows that this copy is genuine */
export function fetchPosition(
  mesh: AskingMesh,
  request: PositionRequest,
  take: (copy: Float32Array | StoredBytes, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const peers = mesh.members.map((member) => member.peer)
  const own = peers.indexOf(mesh.self)
  // Each member first asks the member after itself in the list. So not all members ask the same one.
  const others = [...peers.slice(own + 1), ...peers.slice(0, own)]
  const isFirst = (peer: PeerId) => request.asksOriginFirst && peer === request.origin
  const holders = [...others.filter(isFirst), ...others.filter((peer) => !isFirst(peer))]
  return withChildSignal(request.signal, (signal) =>
    Promise.any(
      holders.map(async (holder, i) => {
        await mesh.clock.sleep(i * headStartMs(4 * request.dimension), { signal })
        signal.throwIfAborted()
        await take(await askForCopy(mesh, holder, { ...request, signal }), signal)
      }),
    ),
  )
}

async function askForCopy(
  mesh: AskingMesh,
  holder: PeerId,
  { origin, step, dimension, signal }: PositionRequest,
): Promise<Float32Array | StoredBytes> {
  const files: StoredBytes[] = []
  const payload = await mesh.ask(
    holder,
    { ...positionTags, step, origin },
    { signal, onStored: (file) => files.push(file) },
  )
  const [file] = files
  if (file !== undefined) {
    if (file.byteLength !== 4 * dimension || !file.isFinite) throw new RangeError('the position is invalid')
    return file
  }
  const decoded = f32(dimension).decode(payload)
  if ('fault' in decoded) throw new RangeError(decoded.fault)
  return decoded.value.slice()
}
