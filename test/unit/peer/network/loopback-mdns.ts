import { type PeerInfo, stop } from '@libp2p/interface'
import { mdns } from '@libp2p/mdns'
import { componentsOf } from '../../../../src/peer/base/internals.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { startMdnsWithCpuLimit } from '../../../../src/peer/network/local-discovery.ts'
import { newKey } from '../loopback.ts'

/** An mDNS service whose group address is 127.0.0.1, so it uses no multicast. */
export async function loopbackMdns(workPerSecondMs: number) {
  const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  const service = mdns({ ip: '127.0.0.1', port: 15_353 })(componentsOf(host.node))
  const socket = await startMdnsWithCpuLimit(service, workPerSecondMs)
  const found: PeerInfo[] = []
  service.addEventListener('peer', ({ detail }) => found.push(detail))
  return {
    /** Returns the peer that the service finds in `packet`. */
    receive(packet: Buffer): PeerInfo | undefined {
      found.length = 0
      socket.emit('message', packet, {
        address: '127.0.0.1',
        family: 'IPv4',
        port: 15_353,
        size: packet.length,
      })
      return found[0]
    },
    close: () => stop(service).then(() => host.close()),
  }
}
