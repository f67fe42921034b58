/**
 * Downloads one large file from all members that have it, each sending another part.
 *
 * The first member to answer gets the whole file as its part. A member without work takes the second half of the largest
 * remaining part, or the rest of a part that has nearly stopped. So the parts follow the members' speeds, and a member
 * that receives the file meanwhile helps from then on. Nothing is checked here: the caller must check the whole file.
 */
import type { Clock, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import type { FetchFile, FilePart, FileRequest } from './member-files.ts'

/** No part is split into halves below this size, because each request costs a round trip and some bytes in flight. */
export const minPartBytes = 4 * 2 ** 20

/** The parts that one member is asked for. It must stay below `fileAllowance`, or the member throttles this peer. */
const maxRequests = 6

/** For how long a member without work watches a part before it judges the part's speed. */
const watchMs: Milliseconds = 2_000

export interface SentPart extends FilePart {
  readonly peer: PeerId
  readonly start: number
  readonly stop: AbortController
}

/**
 * Returns the file, and who has sent each part. Rejects only when the signal aborts.
 *
 * @param peers the first takes over stopped parts even after `maxRequests`, so that the others cannot use up its requests
 */
export function fetchInParts(
  peers: readonly PeerId[],
  { maxBytes: bytes, signal: parent, ...request }: FileRequest,
  { fetchFile, clock }: { readonly fetchFile: FetchFile; readonly clock: Clock },
): Promise<{ readonly file: Uint8Array; readonly parts: readonly SentPart[] }> {
  const file = new Uint8Array(bytes)
  const parts: SentPart[] = []
  const left = ({ length, end }: FilePart) => end - length
  const largest = () => parts.reduce((a, b) => (left(b) > left(a) ? b : a))

  const assign = (peer: PeerId, start: number, end: number) => {
    const part = { peer, bytes: file, start, length: start, end, stop: new AbortController() }
    parts.push(part)
    return part
  }

  /** Returns a part for a member that has last sent `speed` bytes a millisecond; undefined if it must look again. */
  const takePart = async (peer: PeerId, speed: number, maySplit: boolean, signal: AbortSignal) => {
    if (parts.length === 0) return assign(peer, 0, bytes)
    const part = largest()
    const { length, end } = part
    if (maySplit && left(part) >= Math.max(2 * minPartBytes, bytes / (4 * peers.length)))
      part.end -= Math.floor(left(part) / 2)
    else {
      await clock.sleep(watchMs, { signal })
      if (part.end !== end || left(part) === 0 || part.length - length > (speed * watchMs) / 4)
        return undefined
      part.stop.abort(new Error('another member sends this part'))
      part.end = part.length
    }
    return assign(peer, part.end, end)
  }

  return withChildSignal(parent, async (signal) => {
    const complete = Promise.withResolvers<void>()
    const work = async (peer: PeerId) => {
      const fetchPart = (part: FilePart, signal: AbortSignal) =>
        fetchFile(peer, { ...request, maxBytes: bytes, part, signal })
      // An empty part arrives once the member has the file.
      await fetchPart({ bytes: file, length: bytes, end: bytes }, signal)
      for (let requests = 0, speed = 0; (requests < maxRequests || peer === peers[0]) && !signal.aborted; ) {
        const part = await takePart(peer, speed, requests < maxRequests, signal)
        if (part === undefined) continue
        requests += 1
        const startedAt = clock.now()
        await fetchPart(part, AbortSignal.any([signal, part.stop.signal])).catch(() => {})
        speed = (part.length - part.start) / Math.max(1, clock.now() - startedAt)
        if (parts.reduce((sum, { start, length }) => sum + length - start, 0) === bytes) complete.resolve()
      }
    }
    // `work` rejects only when the signal aborts.
    for (const peer of peers) work(peer).catch(() => {})
    await abortable(complete.promise, signal)
    return { file, parts }
  })
}
