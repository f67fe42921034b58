/** The proxy through which engines are downloaded. */

export const httpsProxy = (): string | undefined => process.env.HTTPS_PROXY ?? process.env.https_proxy

/** Returns the hosts that are reached without the proxy. */
export const unproxiedHosts = (): string | undefined => process.env.NO_PROXY ?? process.env.no_proxy

/** Whether Node.js itself can open a tunnel through `proxy`. It would ignore another value, or print it with its password. */
export function canTunnel(proxy: string | undefined): boolean {
  if (proxy === undefined || !proxy.startsWith('http://') || !URL.canParse(proxy)) return false
  return process.allowedNodeEnvironmentFlags.has('--use-env-proxy')
}
