/** Checks the proxy for WebSockets. Node.js ignores some wrong values in silence, and quotes others with their password. */
import type { CodedError } from '../../util/coded-error.ts'
import { type PeerProblem, peerError } from '../errors.ts'

export interface ProxyProblem {
  /** Whether Node.js dials directly. Otherwise no dial through the proxy can succeed. */
  readonly isIgnored: boolean
  readonly error: CodedError<PeerProblem>
}

export function findProxyProblem(env = process.env): ProxyProblem | undefined {
  const variable = env.https_proxy ? 'https_proxy' : 'HTTPS_PROXY'
  const value = env[variable]
  if (!value) return undefined
  const hasLines = /[\r\n]/.test(value)
  const isIgnored = !hasLines && !/^https?:\/\//.test(value)
  if (!hasLines && !isIgnored && isProxyUrl(value)) return undefined
  return { isIgnored, error: peerError({ code: 'PEER_BAD_PROXY', variable, isIgnored }) }
}

function isProxyUrl(text: string): boolean {
  try {
    const { username, password, pathname, search, hash } = new URL(text)
    decodeURIComponent(`${username}:${password}`)
    // http://ann:12#34@proxy is a valid URL, but of the host "ann".
    return !(pathname + search + hash).includes('@')
  } catch {
    return false
  }
}
