/**
 * Completes a first model of which this member has most blocks already, such as a pretrained body under a new head.
 * The blocks' digests are not signed, so the caller must check the whole file.
 */
import { createReadStream } from 'node:fs'
import { access } from 'node:fs/promises'
import { setImmediate } from 'node:timers/promises'
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { sendFrame } from '../base/stream-io.ts'
import type { Host } from '../host/host.ts'
import { fileFrameBytes } from '../limits/requests.ts'
import { answerOf, call, serveRequests } from '../membership/json-call.ts'
import { fileFetcher, maxFileBlocks } from './member-files.ts'

export const blocksProtocol = {
  name: 'blocks',
  request: z.object({}),
  answer: z.array(z.string()),
  maxBytes: 32 * maxFileBlocks,
} as const

const blockBytes = (fileBytes: number) => Math.max(fileFrameBytes, Math.ceil(fileBytes / maxFileBlocks))
const digestOf = (block: Uint8Array) => toHex(sha256(block)).slice(0, 16)

/** Serves the digests of the file at `path`. Returns a reader for the concatenation of the blocks that are marked 1. */
export async function serveBlocks(host: Host, path: string, fileBytes: number) {
  const size = blockBytes(fileBytes)
  let digests: Promise<string[]> | undefined
  await serveRequests(host, blocksProtocol, async (_request, _peer, stream) => {
    // A failure for want of the file must not be kept.
    await access(path)
    digests ??= createReadStream(path, { highWaterMark: size }).map(digestOf).toArray()
    sendFrame(stream, Buffer.from(JSON.stringify(await digests)))
  })
  return async function* (blocks: string, offset: number): AsyncGenerator<Uint8Array> {
    const starts = [...blocks].flatMap((mark, i) => (mark === '1' ? i * size : []))
    for (const [i, start] of starts.entries()) {
      const sent = Math.max(0, offset - i * size)
      if (sent < size) yield* createReadStream(path, { start: start + sent, end: start + size - 1 })
    }
  }
}

/**
 * Returns a copy of `file` with the blocks of the first of `peers` to answer. Returns undefined if that member sends no
 * digests, or if most blocks differ: a download from all members is then the better way.
 */
export async function patchFile(host: Host, peers: readonly PeerId[], file: Uint8Array, signal: AbortSignal) {
  const [fetchFile, size] = [fileFetcher(host), blockBytes(file.length)]
  const request = { name: 'first-model', maxBytes: file.length, signal } as const
  // An empty part arrives once the member has the file.
  const part = { bytes: file, length: file.length, end: file.length }
  const peer = await withChildSignal(signal, (signal) =>
    Promise.any(peers.map((one) => fetchFile(one, { ...request, part, signal }).then(() => one))),
  )
  const connection = host.links.connection(peer)
  const digests = answerOf(await abortable(call(connection, blocksProtocol, {}), signal))
  if (digests?.length !== Math.ceil(file.length / size)) return undefined
  const wanted: number[] = []
  let blocks = ''
  for (const [i, digest] of digests.entries()) {
    const block = await setImmediate(file.subarray(i * size, (i + 1) * size))
    const isWanted = digestOf(block) !== digest
    if (isWanted && wanted.push(i * size) > digests.length / 2) return undefined
    blocks += Number(isWanted)
  }
  const sent = await fetchFile(peer, { ...request, blocks, maxBytes: wanted.length * size })
  const patched = new Uint8Array(file)
  for (const [i, start] of wanted.entries())
    patched.set(sent.subarray(i * size, i * size + Math.min(size, file.length - start)), start)
  return patched
}
