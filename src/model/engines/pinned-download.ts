/** Downloads a file whose digest is known. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, get } from 'node:https'
import { pipeline } from 'node:stream/promises'
import { canTunnel, httpsProxy, unproxiedHosts } from './proxy.ts'

export interface PinnedFile {
  readonly url: string
  /** In hexadecimal digits. */
  readonly sha256: string
  /** Keeps a server from filling the disk. */
  readonly maxBytes: number
}

/** A server that has been silent for so long has hung. */
const silenceMs = 120_000

/** Writes `file` to `path`. Throws unless it has its digest, and the caller must then delete `path`. */
export async function downloadPinned(file: PinnedFile, path: string, signal: AbortSignal): Promise<void> {
  const response = await request(file.url, signal)
  const hash = createHash('sha256')
  async function* hashed(chunks: AsyncIterable<Buffer>) {
    let bytes = 0
    for await (const chunk of chunks) {
      bytes += chunk.length
      if (bytes > file.maxBytes) throw new Error(`the download has more than ${file.maxBytes} bytes`)
      hash.update(chunk)
      yield chunk
    }
  }
  await pipeline(response, hashed, createWriteStream(path), { signal })

  const found = hash.digest('hex')
  if (found !== file.sha256)
    throw new Error(`the download is damaged or was changed: its SHA-256 is ${found}, not ${file.sha256}`)
}

async function request(url: string, signal: AbortSignal): Promise<IncomingMessage> {
  const proxy = httpsProxy()
  if (proxy && !canTunnel(proxy))
    throw new Error(
      'HTTPS_PROXY must be a URL that begins with http://, and needs Node.js 22.21, 24.5 or later',
    )

  const agent = new Agent({ proxyEnv: { HTTPS_PROXY: proxy, NO_PROXY: unproxiedHosts() } })
  const sent = get(url, { agent, signal, timeout: silenceMs })
  sent.on('timeout', () => sent.destroy(new Error('the server does not answer')))
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  // Later failures end the response too.
  sent.on('error', (error) => response.destroy(error))
  if (response.statusCode === 200) return response

  response.destroy()
  throw new Error(`the server has answered with status ${response.statusCode}`)
}
