/**
 * Asks a router to forward ports (UPnP IGD 2). The router is found by a multicast search, which anybody in the local
 * network can answer. So all answers are limited in size, and requests go only to the IP address that answered.
 * `@achingbrain/nat-port-mapper` is not used, because a malformed packet makes it end the process.
 */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv4 } from 'node:net'
import { setInterval } from 'node:timers/promises'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import { maxRouterAnswerBytes, maxRouterCandidates } from '../limits/network.ts'

/** An IPv4 address and a port. */
export interface Ipv4Endpoint {
  readonly host: string
  readonly port: number
}

/** A router forgets a mapping after this time, unless the mapping is renewed. */
export const leaseMs: Milliseconds = 3_600_000

const searchIntervalMs: Milliseconds = 1_000
const multicastGroup: Ipv4Endpoint = { host: '239.255.255.250', port: 1900 }
const service = 'urn:schemas-upnp-org:service:WANIPConnection:2'
const search = `M-SEARCH * HTTP/1.1
HOST: ${multicastGroup.host}:${multicastGroup.port}
MAN: "ssdp:discover"
MX: 1
ST: urn:schemas-upnp-org:device:InternetGatewayDevice:2

`.replaceAll('\n', '\r\n')

/**
 * Searches for a router, from the local address `ip`. Returns the URL at which the router accepts requests to forward
 * ports, or undefined when `signal` aborts.
 */
export async function findRouter(
  ip: string,
  signal: AbortSignal,
  group = multicastGroup,
): Promise<URL | undefined> {
  await using socket = createSocket('udp4').on('error', () => {})
  await once(socket.bind(0, ip), 'listening')
  socket.setMulticastInterface(ip)
  const found = Promise.withResolvers<URL | undefined>()
  const asked = new Set<string>()
  return await withChildSignal(signal, (signal) => {
    const ask = async (location: URL) => {
      const control = decodeRouterDescription(await fetchText(location, { signal }), location)
      if (control !== undefined) found.resolve(control)
    }
    socket.on('message', (packet, { address }) => {
      const location = decodeSearchAnswer(packet.toString('latin1'), address)
      if (location === undefined || asked.has(location.href) || asked.size >= maxRouterCandidates) return
      asked.add(location.href)
      ask(location).catch(() => {})
    })
    const repeatSearch = async () => {
      socket.send(search, group.port, group.host)
      for await (const text of setInterval(searchIntervalMs, search, { signal }))
        socket.send(text, group.port, group.host)
    }
    repeatSearch().catch(() => found.resolve(undefined))
    return found.promise
  })
}

/**
 * Asks the router to forward a public port to the local endpoint `own`, or to renew this mapping. Returns the public
 * address and port. The port may differ from `wantedPort`.
 */
export async function addMapping(
  router: URL,
  own: Ipv4Endpoint,
  wantedPort: number,
  signal: AbortSignal,
): Promise<Ipv4Endpoint> {
  const address = await call(router, 'GetExternalIPAddress', {}, signal)
  const fields = {
    ...mappingKey(wantedPort),
    NewInternalPort: own.port,
    NewInternalClient: own.host,
    NewEnabled: 1,
    NewPortMappingDescription: 'medoid',
    NewLeaseDuration: leaseMs / 1_000,
  }
  const mapped = decodeMapping(address + (await call(router, 'AddAnyPortMapping', fields, signal)))
  if (mapped === undefined) throw new Error('the router named no valid address and port')
  return mapped
}

/** Deletes the mapping of the public `port`. */
export async function deleteMapping(router: URL, port: number, signal: AbortSignal): Promise<void> {
  await call(router, 'DeletePortMapping', mappingKey(port), signal)
}

/**
 * Parses a router's answer to a UPnP search. Returns the URL at which the router describes its services.
 *
 * @param sender the IP address that answered
 */
export function decodeSearchAnswer(text: string, sender: string): URL | undefined {
  return atHost(URL.parse(/^location:(.{1,512})$/im.exec(text)?.[1] ?? ''), sender)
}

/**
 * Returns the URL at which a router accepts requests to forward ports (its control URL).
 *
 * @param xml the router's description of its services, fetched from `location`
 */
export function decodeRouterDescription(xml: string, location: URL): URL | undefined {
  const entry = xml.split('</service>').find((part) => textOf(part, 'serviceType') === service)
  const path = textOf(entry ?? '', 'controlURL')
  return path === '' ? undefined : atHost(URL.parse(path, location.href), location.hostname)
}

/** Returns the public address and port in a router's answers. */
export function decodeMapping(xml: string): Ipv4Endpoint | undefined {
  const [host, port] = [textOf(xml, 'NewExternalIPAddress'), Number(textOf(xml, 'NewReservedPort'))]
  return isIPv4(host) && Number.isInteger(port) && port > 0 && port < 2 ** 16 ? { host, port } : undefined
}

function mappingKey(port: number) {
  return { NewRemoteHost: '', NewExternalPort: port, NewProtocol: 'TCP' }
}

function atHost(url: URL | null, host: string): URL | undefined {
  return url?.protocol === 'http:' && url.hostname === host ? url : undefined
}

/** The text of the first element with this name. Empty if there is none. */
function textOf(xml: string, name: string): string {
  const [, text = ''] = new RegExp(`<${name}(?:\\s[^<>]*)?>([^<]*)<`).exec(xml) ?? []
  return text.trim().replaceAll('&amp;', '&')
}

function call(
  router: URL,
  action: string,
  fields: Readonly<Record<string, string | number>>,
  signal: AbortSignal,
): Promise<string> {
  const elements = Object.entries(fields).map(([name, value]) => `<${name}>${value}</${name}>`)
  const body = `<?xml version="1.0"?>
<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/">
<s:Body><u:${action} xmlns:u="${service}">${elements.join('')}</u:${action}></s:Body>
</s:Envelope>`
  const headers = { 'Content-Type': 'text/xml; charset="utf-8"', SOAPAction: `"${service}#${action}"` }
  return fetchText(router, { method: 'POST', headers, body, signal })
}

async function fetchText(url: URL, request: RequestInit): Promise<string> {
  const { ok, status, body } = await fetch(url, { ...request, redirect: 'error' })
  let text = ''
  for await (const piece of body ?? []) {
    text += Buffer.from(piece).toString('latin1')
    if (text.length > maxRouterAnswerBytes)
      throw new Error(`the router sent more than ${maxRouterAnswerBytes} bytes`)
  }
  if (!ok) throw new Error(`the router answered ${textOf(text, 'errorDescription') || status}`)
  return text
}
