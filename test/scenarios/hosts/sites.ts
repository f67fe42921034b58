/** Sites of a small internet in network namespaces: public hosts, and hosts behind routers. */
import { Medoid } from '../../harness/medoid-process.ts'
import type { Host, TestNetwork } from './namespaces.ts'

/** A host on the bridge `internet`. */
export async function publicHost(network: TestNetwork, ...addresses: readonly string[]): Promise<Host> {
  const host = await network.addHost()
  await network.connect(host, { bridge: 'internet', addresses })
  // With a default route, packets to private addresses get no answer, as in the internet. Multicast needs it too.
  if (addresses.some((address) => address.includes('.'))) await host.run('ip route add default dev eth0')
  return host
}

export interface RouterRules {
  /** Whether the NAT chooses a random port for each connection, which defeats hole punching. */
  readonly hasRandomPorts?: boolean
  /** The only port to which connections may go out. */
  readonly onlyPort?: number
}

/** The host 10.0.`site`.2 behind a router at `outside`, which drops everything that is not an answer. */
export async function hostBehindNat(
  network: TestNetwork,
  site: number,
  outside: string,
  { hasRandomPorts = false, onlyPort }: RouterRules = {},
): Promise<{ readonly host: Host; readonly router: Host }> {
  const [router, host] = [await publicHost(network, outside), await network.addHost()]
  const bridge = `site${site}`
  await network.connect(router, { bridge, addresses: [`10.0.${site}.1/24`], device: 'lan' })
  await network.connect(host, { bridge, addresses: [`10.0.${site}.2/24`] })
  await host.run(`ip route add default via 10.0.${site}.1`)
  await router.run('echo 1 > /proc/sys/net/ipv4/ip_forward')
  await router.setTable(
    'ip router',
    `chain input { type filter hook input priority 0; iifname eth0 drop; }
     chain forward {
       type filter hook forward priority 0; policy drop
       ct state established accept
       ct status dnat accept
       iifname lan ${onlyPort === undefined ? '' : `tcp dport ${onlyPort}`} accept
     }
     chain translate {
       type nat hook postrouting priority 100
       oifname eth0 masquerade ${hasRandomPorts ? 'fully-random' : ''}
     }`,
  )
  return { host, router }
}

export const medoidOn = (host: Host, cwd: string, args: readonly string[]): Medoid =>
  new Medoid(args, { host, cwd, env: { ...process.env, no_proxy: '*' } })
