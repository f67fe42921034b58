/** Packets of mDNS, answers of UPnP, and the binary addresses of hole punching and dial-backs. Nothing is sent beyond loopback. */
import assert from 'node:assert/strict'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import {
  dialableAddresses,
  endpointOf,
  transportFor,
  withEndpoint,
} from '../../../../src/peer/network/addresses.ts'
import {
  decodeMapping,
  decodeRouterDescription,
  decodeSearchAnswer,
} from '../../../../src/peer/network/upnp.ts'
import { loopbackMdns } from '../../../unit/peer/network/loopback-mdns.ts'
import { oneOf } from '../target.ts'

const mdns = await loopbackMdns(1e6)
export const { close } = mdns

/** Whatever a stranger names, a dial-back goes to its own IP address. Any error ends only the stream. */
function dialBack(bytes: Buffer): boolean {
  let dialled: Multiaddr
  try {
    const asked = multiaddr(bytes)
    if (transportFor(asked) === undefined) return false
    dialled = withEndpoint(asked, '127.0.0.1', endpointOf(asked).port)
  } catch {
    return false
  }
  assert.equal(endpointOf(dialled).host, '127.0.0.1')
  return true
}

const router = new URL('http://127.0.0.9:5000/description.xml')

/** Whatever a device answers, requests go only to this device. */
function isAtRouter(url: URL | undefined): boolean {
  assert.match((url ?? router).origin, /^http:\/\/127\.0\.0\.9(?::\d+)?$/)
  return url !== undefined
}

/** An accepted mapping must be a valid address. */
function mapping(bytes: Buffer): boolean {
  const mapped = decodeMapping(bytes.toString('latin1'))
  if (mapped !== undefined) multiaddr(`/ip4/${mapped.host}/tcp/${mapped.port}`)
  return mapped !== undefined
}

export const fuzz = oneOf(
  (bytes) => {
    const found = mdns.receive(bytes)
    return (
      found !== undefined && dialableAddresses(`${found.id}`, found.multiaddrs.map(String), false).length > 0
    )
  },
  dialBack,
  (bytes) => isAtRouter(decodeSearchAnswer(bytes.toString('latin1'), router.hostname)),
  (bytes) => isAtRouter(decodeRouterDescription(bytes.toString('latin1'), router)),
  mapping,
)
